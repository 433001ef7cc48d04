// Runs the lone commands that several connections send in one turn as one program, which saves a
// request and a receipt for each. The first connection sends it, once, and the others wait for
// that.
//
// Each keeps its own errors and retries, because a command that the program has not run goes alone.
#pragma once

#include <array>
#include <optional>
#include <vector>

#include "dynakv/base/time.h"
#include "dynakv/node/frontend/task.h"
#include "dynakv/node/resp/arguments.h"
#include "dynakv/node/resp/execution/database.h"

namespace dynakv::resp {

struct QueuedCommand;
struct Session;

class SharedPrograms {
 public:
  /// Returns the reply, or nothing if the command has not run. `deadline` is that of its further
  /// attempts then. Throws as StrongExecutor does, if there must be none.
  Task<std::optional<Bytes>> try_run(Session& session, const Database& database,
                                     const QueuedCommand& queued, Instant& deadline);

 private:
  struct Share;
  /// Of commands with the same database, version of RESP and right.
  struct Gathering {
    /// Those that wait for the end of the turn.
    std::vector<Share*>* shares = nullptr;
    /// A program that ends early, as for a blocked client, costs the others a second round.
    Instant closed_until;
  };

  static Task<> lead(Session& session, const Database& database, Gathering& gathering, Share& own);

  std::array<std::array<Gathering, 4>, kDatabaseCount> gatherings_;
};

}  // namespace dynakv::resp
