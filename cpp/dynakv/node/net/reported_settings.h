// The settings that a node reports, and warnings about those that do not fit its cluster.
#pragma once

#include <string>
#include <vector>

#include "dynakv/domain/layout/layout.h"
#include "dynakv/node/support/node_options.h"
#include "dynakv/protocol/messages/admin/node_settings.h"
#include "dynakv/protocol/messages/membership/hello_messages.h"

namespace dynakv {

/// Those that should be equal on all nodes, because a request's result would otherwise depend on
/// the node that handles it.
NodeSettings shared_settings(const NodeOptions& options);

/// The shared settings, followed by the configured default R and W.
NodeSettings settings_for_clients(const NodeOptions& options);

/// Those, followed by the configured zone and capacity.
NodeSettings reported_settings(const NodeOptions& options);
/// The same for the sender of a Hello.
NodeSettings reported_settings(const Hello& hello);

/// A warning for each shared setting that has another value on the sender of the Hello.
std::vector<std::string> setting_warnings(const NodeOptions& options, const Hello& hello);

/// A warning if the layout has another zone or capacity for this node; otherwise empty.
std::string placement_warning(const NodeOptions& options, const Member& in_layout);

}  // namespace dynakv
