// Runs programs (program.h) on the keys of a strong database.
#pragma once

#include <cstddef>

#include "dynakv/node/resp/command_table.h"
#include "dynakv/node/resp/data/data_commands.h"
#include "dynakv/node/resp/execution/program.h"

namespace dynakv::resp {

/// Runs one command of a program or script. If it fails, its writes are undone and its reply is the
/// error. Throws RequestFailed if it exceeds a limit of the whole operation.
void run_or_undo(DataCall& call);

/// REQUIRES: the context has a table. Throws RequestFailed, after which no write must stay.
ProgramResult run_program(const Program& program, CallContext& context,
                          std::size_t reply_bytes_max);

}  // namespace dynakv::resp
