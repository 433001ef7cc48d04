// The execution of commands on a connection.
#pragma once

#include <span>
#include <vector>

#include "dynakv/node/frontend/task.h"
#include "dynakv/node/resp/command_table.h"
#include "dynakv/node/resp/connection/session.h"

namespace dynakv::resp {

/// Where a command runs.
struct Execution {
  Session& session;
  Pacer& pacer;
  RespWriter& reply;
};

/// Runs or queues a command, and appends its reply, which may be an error. `command` is that of the
/// first argument.
Task<> execute(Execution execution, const Command* command, Arguments arguments);

/// Whether the command may be passed to execute_sequence() in the session's present state.
bool joins_sequence(const Session& session, const Command* command, std::size_t argument_count);
/// The same as execute() for each in turn, but with as few operations as possible.
Task<> execute_sequence(Execution execution, std::vector<QueuedCommand> commands);
/// Runs equal commands with the flag kJoins on one key of a `crdt` database, and returns their
/// replies. Returns none if nothing was applied; each must then be executed by itself.
Task<std::vector<Bytes>> execute_joined(Session& session, Pacer& pacer, const Command& command,
                                        std::span<const Arguments* const> each);
/// Checks the caller's right, and attaches the script if it has one. Returns the text of the error
/// reply, or nothing if the command can be sent.
Task<std::string> prepare(Session& session, const Database& database, QueuedCommand& queued);

/// Runs a data command on a database of either kind, and returns its reply in RESP2. Throws its
/// error.
Task<Bytes> ask(Session& session, const Database& database, ArgumentViews arguments);
/// The bulk strings of a reply in RESP2, at any depth.
ArgumentViews bulks_in(BytesView reply);

}  // namespace dynakv::resp
