// The layout after another one: the same cluster with other members, or other buckets.
//
// Joins, leaves, replacements, capacities and zones are all the same here: whoever wants a change
// says which members there are to be, and the planner finds who owns what then (planner.h).
//
// All functions are pure: whoever makes a change, and each node that is asked to agree to it, come
// to the same result.
#pragma once

#include <vector>

#include "dynakv/base/result.h"
#include "dynakv/domain/layout/assignment.h"
#include "dynakv/domain/layout/layout.h"
#include "dynakv/domain/layout/ring.h"

namespace dynakv {

/// Who owns each slot, for the largest N of any bucket. `ring`: the layout's, or null; to build it
/// anew takes some 50 ms.
Assignment assignment_of(const Layout& layout, const Ring* ring = nullptr);

/// The same cluster one version later. Nothing else is changed yet.
Layout successor_of(const Layout& parent);

/// Every slot has the same owners and fallbacks in both, also those that it moves to or from.
bool has_same_places(const Layout& a, const Layout& b);

/// What the cluster is to become: its owners are planned from the parent's, so that as little as
/// possible moves. The buckets stay as they are. Nodes come to it by a move (slot_moves.h).
/// Errors: invalid_argument, as for unplanned_layout().
Result<Layout> next_layout(const Layout& parent, std::vector<Member> members);

/// Buckets with properties of their own, in one cluster.
inline constexpr std::size_t kBucketCountMax = 1024;

/// Gives a bucket these properties. Another `n` of one that has its own already comes by
/// with_copies(). Else no data moves, and if they differ from its present ones in `n` or `kind`, it
/// must have no keys yet. A new one that `is_empty` may have any quorums.
/// Errors: invalid_argument, as for check_next().
Result<Layout> with_bucket(const Layout& parent, const Bytes& bucket,
                           const BucketProperties& properties, bool is_empty = false);

/// Gives a user these grants, or takes all away. Errors: invalid_argument, as for validate().
Result<Layout> with_user(const Layout& parent, const Bytes& user, std::vector<Grant> grants);
/// Gives a user another password (users.h). Errors: invalid_argument: there is no such user.
Result<Layout> with_password(const Layout& parent, const Bytes& user, Bytes digest);

/// Lets the owners of a strong bucket resume with the data that they have left.
/// Errors: invalid_argument.
Result<Layout> with_accepted_loss(const Layout& parent, const Bytes& bucket);

/// The same, but it means this life of a member. REQUIRES: the member is in the layout.
Layout with_life(const Layout& parent, const NodeId& member, std::uint64_t life);

/// Whether the nodes of a running cluster can go from the one layout to the other: by a step of a
/// move (slot_moves.h), or by other properties of buckets, or another life of a member.
/// Errors: invalid_argument, also when a bucket's reads could miss writes that were acknowledged
/// under its present properties. `ring`: the parent's, as for assignment_of().
Status check_next(const Layout& parent, const Layout& next, const Ring* ring = nullptr);

}  // namespace dynakv
