#include "dynakv/domain/layout/next_layout.h"

#include <algorithm>
#include <functional>
#include <string>
#include <utility>

#include "dynakv/domain/layout/bucket_clears.h"
#include "dynakv/domain/layout/bucket_copies.h"
#include "dynakv/domain/layout/bucket_indexes.h"
#include "dynakv/domain/layout/datacenters.h"
#include "dynakv/domain/layout/feeds.h"
#include "dynakv/domain/layout/layout_steps.h"

namespace dynakv {
namespace {

/// REQUIRES: the quorums fit N.
int resolved(const QuorumSize& size, const BucketProperties& bucket) {
  return size.resolve(bucket.n).value_or(bucket.n);
}

/// Reads that meet every write must go on to do so: also those of before, and those of nodes that
/// have not heard of the change.
Status check_quorums(const Bytes& bucket, const BucketProperties& before,
                     const BucketProperties& after) {
  if (before.n != after.n || !before.has_same_policy(after)) return {};
  const auto refuse = [&](const std::string& reason) {
    return fail(ErrorCode::invalid_argument, title_of_bucket(bucket) + ": " + reason);
  };
  const int n = before.n;
  const int w_before = resolved(before.w, before);
  const int r_before = resolved(before.r, before);
  const int w = resolved(after.w, after);
  const int r = resolved(after.r, after);
  if (w_before + r_before <= n) return {};
  if (w_before + r <= n) {
    return refuse("reads with r=" + std::to_string(r) + " could miss writes acknowledged by " +
                  std::to_string(w_before) + " nodes; raise w to " + std::to_string(n - r + 1) +
                  " first, and then lower r");
  }
  if (w + r_before <= n) {
    return refuse("nodes that still read with r=" + std::to_string(r_before) +
                  " could miss writes with w=" + std::to_string(w) + "; raise r to " +
                  std::to_string(n - w + 1) + " first, and then lower w");
  }
  return {};
}

Status check_bucket(const Layout& parent, const Bytes& bucket, const BucketProperties& after) {
  const auto refuse = [&](const std::string& reason) {
    return fail(ErrorCode::invalid_argument, title_of_bucket(bucket) + ": " + reason);
  };
  if (const Status valid = validate_listed_name(bucket); !valid) return valid;
  const BucketProperties& before = parent.properties_of(bucket);
  const bool is_alike = before.n == after.n && before.has_same_policy(after);
  BucketProperties accepted = before;
  accepted.loss_accepted_at = static_cast<std::uint32_t>(to_number(parent.version) + 1);
  accepted.feed_since = after.feed_since;  // see check_feeds()
  // A change of N may be waiting for just this.
  if (before.is_strong() && after == accepted && parent.buckets.contains(bucket)) return {};
  if (after.loss_accepted_at > to_number(parent.version)) {
    return refuse("a loss of data cannot be accepted together with other changes");
  }
  if (parent.is_resizing(bucket)) {
    return refuse("a change of n is in progress; wait for it to finish");
  }
  const bool has_same_quorums = before.r == after.r && before.w == after.w;
  if (parent.move.stage != MoveStage::settled && parent.buckets.contains(bucket) &&
      !has_same_quorums) {
    // Who lets go the owners before counts how many of them could still answer a read.
    return refuse("r and w cannot change while slots are moving; wait for the move to finish");
  }
  if (!is_alike && parent.buckets.contains(bucket)) {
    return refuse(
        "the conflict policy can no longer be changed; copy the data into a new bucket with dynakv "
        "bucket copy");
  }
  if (const Status valid = validate(after, parent.members.size()); !valid) {
    return refuse(valid.error().message);
  }
  if (after.n > parent.copies_max()) {
    return refuse("slots have " + std::to_string(parent.copies_max()) +
                  " owners; a larger n requires copying the data to more owners first");
  }
  // Only the proposer knows whether a bucket without properties of its own has keys.
  return parent.buckets.contains(bucket) ? check_quorums(bucket, before, after) : Status{};
}

}  // namespace

Layout successor_of(const Layout& parent) {
  Layout next = parent;
  next.version = static_cast<LayoutVersion>(to_number(parent.version) + 1);
  next.parent = link_of(parent);
  return next;
}

Assignment assignment_of(const Layout& layout, const Ring* ring) {
  if (!layout.assignment.owners.empty()) return layout.assignment;
  if (ring == nullptr) {
    const Ring built = Ring::build(layout);
    return assignment_of(layout, &built);
  }
  Assignment drafted;
  for (const Member& member : layout.members) drafted.members.push_back(member.id);
  drafted.copies = std::min(static_cast<std::size_t>(layout.copies_max()), ring->member_count());
  for (std::size_t slot = 0; slot < kSlotCount; ++slot) {
    const auto owners = ring->walk(static_cast<Slot>(slot)).first(drafted.copies);
    drafted.owners.insert(drafted.owners.end(), owners.begin(), owners.end());
  }
  return drafted;
}

bool has_same_places(const Layout& a, const Layout& b) {
  const auto is_alike = [](const Member& one, const Member& other) {
    return one.id == other.id && one.zone == other.zone &&
           one.capacity_percent == other.capacity_percent;
  };
  return a.copies_max() == b.copies_max() && a.assignment == b.assignment && a.move == b.move &&
         std::equal(a.members.begin(), a.members.end(), b.members.begin(), b.members.end(),
                    is_alike);
}

Result<Layout> next_layout(const Layout& parent, std::vector<Member> members) {
  auto buckets = parent.buckets;
  buckets.erase(Bytes(kOtherBuckets));
  auto next = unplanned_layout(std::move(members), parent.defaults(), std::move(buckets));
  if (!next) return next;
  next->cluster = parent.cluster;
  next->users = parent.users;
  next->version = static_cast<LayoutVersion>(to_number(parent.version) + 1);
  next->parent = link_of(parent);
  next->clears = parent.clears;
  next->departures = parent.departures;
  next->indexes = parent.indexes;
  next->assignment = plan_owners(assignment_of(parent), next->members,
                                 static_cast<std::size_t>(next->copies_max()));
  return next;
}

Result<Layout> with_bucket(const Layout& parent, const Bytes& bucket,
                           const BucketProperties& properties, bool is_empty) {
  const bool has_other_n = properties.n != parent.properties_of(bucket).n;
  if (has_other_n && (parent.buckets.contains(bucket) || properties.n > parent.copies_max())) {
    return with_copies(parent, bucket, properties);
  }
  Layout next = successor_of(parent);
  next.buckets[bucket] = properties;
  follow_feed(parent, bucket, next);
  Status valid = check_next(parent, next);
  if (valid && !is_empty) valid = check_quorums(bucket, parent.properties_of(bucket), properties);
  if (!valid) return fail(valid.error());
  return next;
}

Result<Layout> with_user(const Layout& parent, const Bytes& user, std::vector<Grant> grants) {
  Layout next = successor_of(parent);
  std::sort(grants.begin(), grants.end());
  grants.erase(std::unique(grants.begin(), grants.end()), grants.end());
  if (grants.empty()) {
    next.users.erase(user);
  } else {
    next.users[user].grants = std::move(grants);
  }
  if (const Status valid = check_next(parent, next); !valid) return fail(valid.error());
  return next;
}

Result<Layout> with_password(const Layout& parent, const Bytes& user, Bytes digest) {
  if (!parent.users.contains(user)) {
    return fail(ErrorCode::invalid_argument,
                "there is no user " + printable(user) +
                    "; create it with `dynakv user grant USER RIGHT --buckets NAME`");
  }
  Layout next = successor_of(parent);
  next.users[user].password_digest = std::move(digest);
  if (const Status valid = check_next(parent, next); !valid) return fail(valid.error());
  return next;
}

Result<Layout> with_accepted_loss(const Layout& parent, const Bytes& bucket) {
  if (const Status valid = validate_bucket_name(bucket); !valid) return fail(valid.error());
  BucketProperties properties = parent.properties_of(bucket);
  if (!properties.is_strong()) {
    return fail(ErrorCode::invalid_argument,
                title_of_bucket(bucket) + " is not strong, so it never waits for lost replicas");
  }
  properties.loss_accepted_at = static_cast<std::uint32_t>(to_number(parent.version) + 1);
  return with_bucket(parent, Bytes(parent.listed_name_of(bucket)), properties);
}

Layout with_life(const Layout& parent, const NodeId& member, std::uint64_t life) {
  Layout next = successor_of(parent);
  const auto at = std::find_if(next.members.begin(), next.members.end(),
                               [&](const Member& each) { return each.id == member; });
  at->life = life;
  return next;
}

Status check_next(const Layout& parent, const Layout& next, const Ring* ring) {
  const auto refuse = [](const char* reason) { return fail(ErrorCode::invalid_argument, reason); };
  const bool follows = next.cluster == parent.cluster && next.parent == link_of(parent) &&
                       to_number(next.version) == to_number(parent.version) + 1;
  if (!follows)
    return refuse("the proposed layout is not the successor of the cluster's current layout");
  if (const Status valid = validate(next.users); !valid) return valid;
  if (next.clears != parent.clears) return check_clear(parent, next, ring);
  if (next.indexes != parent.indexes) return check_index_change(parent, next);
  if (!has_same_places(parent, next)) {
    if (next.users != parent.users)
      return refuse("users and slot owners cannot change in the same layout version");
    return check_move(parent, next, ring);
  }
  const auto is_same_node = [](const Member& before, const Member& after) {
    return before.name == after.name && before.life <= after.life;
  };
  if (!std::equal(parent.members.begin(), parent.members.end(), next.members.begin(),
                  next.members.end(), is_same_node)) {
    return refuse("a member's name cannot change, and its generation cannot decrease");
  }
  if (next.buckets.size() > kBucketCountMax + 1) {
    return refuse("a cluster can have at most 1,024 buckets with their own properties");
  }
  const auto is_kept = [&](const auto& bucket) { return next.buckets.contains(bucket.first); };
  if (!std::all_of(parent.buckets.begin(), parent.buckets.end(), is_kept)) {
    return refuse("a bucket's properties cannot be removed");
  }
  for (const auto& [bucket, properties] : next.buckets) {
    const bool is_new = !parent.buckets.contains(bucket);
    if (!is_new && parent.properties_of(bucket) == properties) continue;
    if (const Status valid = check_bucket(parent, bucket, properties); !valid) return valid;
  }
  return check_feeds(parent, next);
}

}  // namespace dynakv
