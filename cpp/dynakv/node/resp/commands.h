// The table of Redis commands, and the execution of one. COMMAND and the compatibility page of the
// manual are generated from the table.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "dynakv/domain/bucket/users.h"
#include "dynakv/node/frontend/task.h"
#include "dynakv/node/resp/session.h"

namespace dynakv::resp {

/// Which arguments are keys, as COMMAND reports it: `last` counts from the end if it is negative.
struct KeyPositions {
  int first = 0;
  int last = 0;
  int step = 0;
};

struct Command {
  /// In lower case.
  std::string_view name;
  std::string_view group;
  /// The number of arguments with the name; if negative, the minimum.
  int arity = 0;
  KeyPositions keys;
  /// To the selected database.
  std::optional<Right> right;
  Task<> (*handler)(Call& call) = nullptr;
  /// How it differs from Redis, for the manual.
  std::string_view note;

  bool accepts(std::size_t argument_count) const;
  /// REQUIRES: it accepts their number.
  ShortList<BytesView> keys_in(std::span<const Bytes> arguments) const;
};

/// Commands of Redis that are refused with a reason.
struct RefusedCommands {
  /// In lower case, separated by spaces.
  std::string_view names;
  std::string_view reason;
};

std::span<const Command> commands();
std::span<const RefusedCommands> refused_commands();
/// Null if there is none. Case does not matter.
const Command* find_command(BytesView name);

/// Where a command runs.
struct Execution {
  Session& session;
  Pacer& pacer;
  RespWriter& reply;
};

/// Runs or queues a command, and appends its reply, which may be an error. `command` is that of the
/// first argument.
Task<> execute(Execution execution, const Command* command, Arguments arguments);

}  // namespace dynakv::resp
