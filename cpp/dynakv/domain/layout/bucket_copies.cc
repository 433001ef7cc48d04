#include "dynakv/domain/layout/bucket_copies.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "dynakv/domain/layout/datacenters.h"
#include "dynakv/domain/layout/next_layout.h"

namespace dynakv {
namespace {

Status refuse(const Bytes& bucket, const std::string& reason) {
  return fail(ErrorCode::invalid_argument, title_of_bucket(bucket) + ": " + reason);
}

struct Quorums {
  explicit Quorums(const BucketProperties& bucket)
      : n(bucket.n),
        r(bucket.r.resolve(bucket.n).value_or(bucket.n)),
        w(bucket.w.resolve(bucket.n).value_or(bucket.n)) {}

  int n;
  int r;
  int w;
};

/// Reads that meet every write go on to do so. What was written before the change is on W of the
/// owners until now, and a read may ask only such owners.
Status check_overlap(const Bytes& bucket, const BucketProperties& now,
                     const BucketProperties& wanted) {
  const Quorums before(now);
  const Quorums after(wanted);
  if (before.w + before.r <= before.n) return {};
  const std::string n = std::to_string(after.n);
  if (after.w + after.r <= after.n) {
    return refuse(bucket, "with n=" + n + ", reads with r=" + std::to_string(after.r) +
                              " could miss writes with w=" + std::to_string(after.w) +
                              "; set r and w as well, for example to \"quorum\"");
  }
  if (before.w + after.r <= before.n) {
    return refuse(bucket, "reads with r=" + std::to_string(after.r) +
                              " could miss writes acknowledged by " + std::to_string(before.w) +
                              " of " + std::to_string(before.n) +
                              " nodes; lower n in smaller steps");
  }
  if (now.read_repair == ReadRepair::blocking && after.r < before.r) {
    return refuse(bucket, "reads would no longer be monotonic with r=" + std::to_string(after.r) +
                              "; keep r at " + std::to_string(before.r) +
                              ", or set read_repair to \"background\" first");
  }
  return {};
}

/// The same of majorities, of all copies or of those in one datacenter: any request may ask for
/// one.
Status check_majorities(const Bytes& bucket, const std::vector<Member>& members, int before,
                        int after) {
  std::set<std::string> datacenters;
  for (const Member& member : members) datacenters.insert(datacenter_of(member.zone));
  const int count = static_cast<int>(datacenters.size());
  const bool is_even = before % count == 0 && after % count == 0;
  const int part = before / count;
  const bool overlap = is_even ? part / 2 + 1 + after / count / 2 + 1 > part : after + 1 >= before;
  if (overlap) return {};
  return refuse(bucket, "a majority of " + std::to_string(after) +
                            " replicas could miss writes acknowledged by a majority of " +
                            std::to_string(before) + "; lower n in smaller steps");
}

/// The owners until now, and behind them as many more as there are to be.
Assignment with_more_owners(const Assignment& before, const std::vector<Member>& members,
                            std::size_t copies) {
  if (copies <= before.copies) return before;
  const Assignment planned = plan_owners(before, members, copies);
  const std::vector<std::uint16_t> datacenters = datacenters_of(members);
  const std::vector<std::uint16_t> hosts = hosts_of(members);
  Assignment wider{before.members, copies, {}};
  wider.owners.reserve(kSlotCount * copies);
  for (std::size_t slot = 0; slot < kSlotCount; ++slot) {
    const auto wanted = planned.owners_of(slot);
    const auto kept = before.owners_of(slot);
    std::vector<std::uint16_t> owners(kept.begin(), kept.end());
    const auto is_in = [&](std::uint16_t datacenter) {
      return [&, datacenter](std::uint16_t owner) { return datacenters[owner] == datacenter; };
    };
    // As many in each datacenter as planned, and each on a host of its own, where those until now
    // allow it.
    for (const bool is_exact : {true, false}) {
      for (const std::uint16_t owner : wanted) {
        const auto is_near = is_in(datacenters[owner]);
        const bool is_full = std::count_if(owners.begin(), owners.end(), is_near) >=
                             std::count_if(wanted.begin(), wanted.end(), is_near);
        const bool is_new = std::find(owners.begin(), owners.end(), owner) == owners.end();
        const bool is_apart = std::none_of(owners.begin(), owners.end(), [&](std::uint16_t other) {
          return hosts[other] == hosts[owner];
        });
        const bool is_good = is_exact ? is_apart && !is_full : is_new;
        if (owners.size() < copies && is_good) owners.push_back(owner);
      }
    }
    wider.owners.insert(wider.owners.end(), owners.begin(), owners.end());
  }
  return wider;
}

/// The layout in which the change begins, with nobody owning anything yet.
Layout begin(const Layout& parent, const Bytes& bucket, const BucketProperties& properties) {
  Layout next = successor_of(parent);
  next.buckets[bucket] = parent.properties_of(bucket);
  next.move.stage = MoveStage::moving;
  next.move.begun_from = parent.version;
  // The feed is a property of the owners that are read (with_next_stage()).
  BucketProperties& coming = (next.move.buckets = {{bucket, properties}}).begin()->second;
  coming.feed_bytes = 0;
  coming.feed_since = {};
  return next;
}

Status check_wish(const Layout& parent, const Bytes& bucket, const BucketProperties& wanted) {
  const BucketProperties& now = parent.properties_of(bucket);
  if (parent.move.stage != MoveStage::settled) {
    return refuse(bucket, "n cannot change while slots are moving; wait for the move to finish");
  }
  if (const Status valid = validate_listed_name(bucket); !valid) return valid;
  if (const Status valid = validate(wanted, parent.members.size()); !valid) {
    return refuse(bucket, valid.error().message);
  }
  if (!wanted.has_same_policy(now)) {
    return refuse(bucket,
                  "the conflict policy can no longer be changed; copy the data into a new bucket "
                  "with dynakv bucket copy");
  }
  if (const Status safe = check_overlap(bucket, now, wanted); !safe) return safe;
  return check_majorities(bucket, parent.members, now.n, wanted.n);
}

}  // namespace

Assignment first_owners(const Assignment& assignment, std::size_t copies) {
  if (copies >= assignment.copies) return assignment;
  Assignment narrower{assignment.members, copies, {}};
  narrower.owners.reserve(kSlotCount * copies);
  for (std::size_t slot = 0; slot < kSlotCount; ++slot) {
    const auto owners = assignment.owners_of(slot).first(copies);
    narrower.owners.insert(narrower.owners.end(), owners.begin(), owners.end());
  }
  return narrower;
}

Result<Layout> with_copies(const Layout& parent, const Bytes& bucket,
                           const BucketProperties& properties, const Ring* ring) {
  if (const Status valid = check_wish(parent, bucket, properties); !valid) {
    return fail(valid.error());
  }
  if (properties.feed_bytes != parent.properties_of(bucket).feed_bytes) {
    return fail(refuse(bucket, "n and feed cannot change together; set n first").error());
  }
  Layout next = begin(parent, bucket, properties);
  const auto copies = static_cast<std::size_t>(next.copies_max());
  next.assignment = with_more_owners(assignment_of(parent, ring), next.members, copies);
  next.move.others = next.assignment;
  return next;
}

Status check_copies(const Layout& parent, const Layout& next, const Ring* ring) {
  if (next.move.buckets.size() != 1)
    return fail(ErrorCode::invalid_argument, "n can change for only one bucket at a time");
  const auto& [bucket, properties] = *next.move.buckets.begin();
  if (const Status valid = check_wish(parent, bucket, properties); !valid) return valid;
  Layout allowed = begin(parent, bucket, properties);
  allowed.assignment = next.assignment;
  allowed.move.others = next.assignment;
  const Assignment before = assignment_of(parent, ring);
  const bool is_sound = have_same_digest(allowed, next) &&
                        properties.n != parent.properties_of(bucket).n &&
                        next.buckets.size() <= kBucketCountMax + 1 &&
                        next.assignment.copies == static_cast<std::size_t>(next.copies_max()) &&
                        first_owners(next.assignment, before.copies) == before;
  return is_sound ? Status{}
                  : refuse(bucket, "a change of n cannot be combined with other changes");
}

}  // namespace dynakv
