// The keys of a command as COMMAND GETKEYS reports them. Cluster clients and proxies route by them.
#pragma once

#include <span>

#include "dynakv/node/resp/command_table.h"

namespace dynakv::resp {

/// Whether its keys depend on its other arguments.
bool has_movable_keys(const Command& command);

/// The first argument is the command's name. Throws CommandError as Redis does.
ArgumentViews reported_keys(std::span<const BytesView> arguments);

}  // namespace dynakv::resp
