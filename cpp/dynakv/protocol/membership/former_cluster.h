// Decides whether a node has formed a second cluster because it lost its disk.
//
// A node whose configuration names no peer starts a new cluster on an empty directory, and so do
// initial members that have all lost their disks. Only the members that joined later can tell them,
// by dialling them. A node left over from a cluster that was deliberately rebuilt dials them too,
// so a cluster of several machines yields only to at least half of the other one's members.
#pragma once

#include <set>

#include "dynakv/domain/layout/layout.h"

namespace dynakv {

/// Whether any other cluster could make a member of `own` yield.
bool may_be_second_cluster(const Layout& own);

/// Whether `self` must give up `own` in favour of `other`. `callers`: the nodes of other clusters
/// that have recently dialled it.
bool must_yield(const Member& self, const Layout& own, const Layout& other,
                const std::set<NodeId>& callers);

}  // namespace dynakv
