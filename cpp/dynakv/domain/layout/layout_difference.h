// What a cluster has other than somebody asked for, in words, for an error: who reads it must find
// the one option that was changed.
#pragma once

#include <string>

#include "dynakv/domain/layout/layout.h"

namespace dynakv {

/// Compares the members' names, the default properties and those of each bucket: "w is 2, not 3;
/// bucket 'votes' is missing". Empty when they are the same.
std::string difference(const Layout& kept, const Layout& asked);

/// The same for the initial members and properties with which a member of `kept` starts again.
/// What the cluster may have changed since is not compared. Neither is an R or W that is asked to
/// be a majority: that is the default, so the configuration leaves it to the cluster.
std::string difference_at_restart(const Layout& kept, Layout asked);

}  // namespace dynakv
