// The execution of one command on a connection.
#pragma once

#include "dynakv/node/frontend/task.h"
#include "dynakv/node/resp/command_table.h"
#include "dynakv/node/resp/session.h"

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

}  // namespace dynakv::resp
