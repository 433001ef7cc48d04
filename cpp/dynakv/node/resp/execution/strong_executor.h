// Gets data commands run on a strong database, as programs (program.h) at its proposer.
//
// A program is retried under its receipt until kStrongTimeout, so a failover only delays it. Its
// publications are sent before its replies.
//
// A script travels with each call, so the proposer needs no script cache and a failover loses none.
// A read of a database that does not exist yet first asks a majority of its future owners, since
// another node may just have created it.
#pragma once

#include <optional>
#include <span>

#include "dynakv/node/resp/command_table.h"
#include "dynakv/node/resp/connection/session.h"
#include "dynakv/node/resp/execution/program.h"

namespace dynakv::resp {

/// Longer than the detection of an unresponsive proposer.
inline constexpr Duration kStrongTimeout = seconds(10);
/// Between attempts that were refused without being applied.
inline constexpr Duration kRefusalBackoff = milliseconds(50);

class StrongExecutor {
 public:
  /// The referents must outlive the executor, and the executor its tasks.
  StrongExecutor(Session& session, const Database& database, bool is_resp3)
      : session_(session), database_(database), is_resp3_(is_resp3) {}

  void set_deadline(Instant deadline) { deadline_ = deadline; }
  /// A refusal is then thrown at once.
  void forgo_retries() { retries_ = false; }

  /// Returns the reply, which may be an error. A blocking command waits. All of these throw
  /// RequestFailed if the program as a whole fails.
  Task<Bytes> run(const Command& command, std::span<const BytesView> arguments);
  /// Returns the replies to the first few commands, at least one.
  Task<ShortList<Bytes>> run_some(std::span<const QueuedCommand* const> commands);
  /// Nothing if one of the database's watched keys has changed.
  Task<std::optional<ShortList<Bytes>>> run_all(std::span<const QueuedCommand* const> commands,
                                                const Watches& watches);

 private:
  void add(const Command& command, std::span<const BytesView> arguments);
  Task<ProgramResult> send(ProgramMode mode, strong::KeyWait wait = {});
  /// `timeout_ms`: 0 is none.
  Task<Bytes> wait_for_keys(std::int64_t timeout_ms);

  Session& session_;
  const Database& database_;
  const bool is_resp3_;
  Program program_;
  Instant deadline_ = Instant::far_future();
  bool retries_ = true;
  bool writes_ = false;
  bool runs_scripts_ = false;
  /// A proposer has run the program. It may cancel a waiting request without doing so.
  bool has_run_ = false;
};

/// Whether the command waits if its keys are empty. Throws if the options of XREAD are invalid.
bool may_block(const Command& command, std::span<const BytesView> arguments);
/// Whether the database was unreachable or too busy, as opposed to a fault of a disk or a request.
bool is_outage(const Error& error);

/// Ends the wait of the session's blocking command, if it has one. It may still return an element
/// that was popped already.
void end_wait(Session& session, WaitEnd reason);

}  // namespace dynakv::resp
