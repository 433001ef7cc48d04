// I10, I11: a read sees every earlier write whose quorum it intersects, and with blocking read
// repair it never returns less than an earlier read. The read of a conditional write counts too.
// A range read misses no such item and shows no value that such a write removed.
#include <algorithm>
#include <map>
#include <set>

#include "dynakv/domain/object/observation.h"
#include "dynakv/protocol/messages/client/write_reply.h"
#include "dynakv/protocol/messages/client/write_request.h"
#include "dynakv/sim/oracle/checker.h"
#include "dynakv/sim/sim_sometimes.h"

namespace dynakv::checks {
namespace {

bool have_common(const std::set<int>& some, const std::set<int>& others) {
  return std::any_of(some.begin(), some.end(), [&](int each) { return others.contains(each); });
}

class FreshnessChecker final : public Checker {
 public:
  using Checker::Checker;

  void on_read(const Started& started, const GetReply& reply, const Object& object) override {
    if (plan().exceeds_loss_budget) return;
    const BucketProperties& bucket = cluster().bucket_of(started.key);
    const int n = bucket.n;
    const int default_w = bucket.w.resolve(n).value_or(n);
    const int default_r = bucket.r.resolve(n).value_or(n);
    const int r = cluster().quorum_of(started);
    const Datacenters in = cluster().datacenters_of(started, reply.answered);
    for (const Acked& acked : history().of(started.key).acked) {
      if (acked.at >= started.at || !is_promised(started, acked, in)) continue;
      if (history().has_reached(started.key, object, acked.reached)) continue;
      // Sloppy quorums allow stale reads; a test suite that never sees one is too weak.
      sometimes(SimSometimes::sloppy_read_was_stale, !acked.is_strict || !reply.is_strict);
      // Recovery restores only what was acknowledged at the bucket's default W.
      if (faults().counted_a_forgetful_copy(started, reply,
                                            acked.in.empty() && acked.w < default_w)) {
        continue;
      }
      if (acked.is_strict && reply.is_strict) {
        const std::string what = acked.reached.left ? "a delete" : to_string(acked.reached.dot);
        report("I10", "a read of " + started.key.text() + " began after " + what +
                          " was acknowledged and did not see it");
      }
    }
    if (bucket.read_repair != ReadRepair::blocking || !reply.is_strict) return;
    if (cluster().was_resized(started.key.bucket) && !started.planned.quorum.is_default()) return;
    // A local quorum whose coordinator is no owner is a majority of all owners.
    int counted = r == 0 && in.empty() ? n / 2 + 1 : r;
    if (r != 0 && may_lower_r(started.key.bucket))
      counted = static_cast<int>(reply.answered.size());
    for (const Shown& shown : shown_[started.key]) {
      const bool must_include =
          shown.in.empty() ? in.empty() && counted >= shown.r : have_common(shown.in, in);
      if (shown.at >= started.at || !must_include) continue;
      if (faults().counted_a_forgetful_copy(started, reply, shown.r > default_r)) continue;
      if (has_lost_its_only_holder(shown)) continue;
      if (!history().has_reached(started.key, object, with_expired(shown, object))) {
        report("I11", "a read of " + started.key.text() + " went back behind an earlier one");
      }
    }
    Shown shown{simulation().now(), counted, in, reached_by_read(started.key, object), started.at};
    if (counted == n) {
      for (const NodeId& owner : reply.answered)
        shown.only_holder_in.push_back(simulation().host_of(owner));
    }
    shown_[started.key].push_back(std::move(shown));
  }

  void on_item_listed(const Started& started, const GetReply& reply, const Object& item) override {
    for (const Acked* acked : promised_writes(started, reply)) {
      if (history().has_reached(started.key, item, acked->reached)) continue;
      const bool was_removed = acked->reached.find_gone(item) != nullptr;
      report("I10", "a range read shows " + std::string(was_removed ? "a deleted" : "an old") +
                        " value of " + started.key.text());
    }
  }

  void on_item_skipped(const Started& started, const GetReply& reply) override {
    const KeyHistory& past = history().of(started.key);
    for (const Acked* acked : promised_writes(started, reply)) {
      const auto event = past.events.find(acked->reached.dot);
      if (event == past.events.end() || history().may_be_gone(past, event->second)) continue;
      report("I10", "a range read missed " + event->second.value + " of " + started.key.text());
    }
  }

  void on_write_sent(const WriteRequest& request, const Write& write) override {
    if (request.observation.empty()) return;
    observed_[write.value] = decode_observation(request.observation).value().live;
  }

  // During faults two concurrent writes may both pass their conditions. But neither may overlook a
  // value that a quorum held before.
  void on_acknowledged(const Started& started, const WriteReply&, const Acked&) override {
    const Write& write = history().writes().at(started.value);
    const PlannedKind kind = started.planned.kind;
    const bool is_conditional = kind == PlannedKind::if_absent || kind == PlannedKind::if_context;
    if (!is_conditional || write.tries != 1 || faults().has_any_loss()) return;
    if (cluster().is_register(started.key) || cluster().was_resized(started.key.bucket)) return;
    const BucketProperties& bucket = cluster().bucket_of(started.key);
    // A write with a local quorum also reads only that.
    const bool is_local = cluster().size_of(started) == QuorumSize::local_majority();
    const int r = is_local ? 1 : bucket.r.resolve(bucket.n).value_or(bucket.n);
    const KeyHistory& past = history().of(started.key);
    for (const Acked& earlier : past.acked) {
      if (earlier.at >= started.at || !earlier.is_strict || earlier.w + r <= bucket.n) continue;
      if (has_removed_any(earlier, observed_[write.value])) {
        report("I33", write.value + " of " + started.key.text() +
                          " passed its condition although a value that it had read was deleted");
      }
      const auto event = past.events.find(earlier.reached.dot);
      if (event == past.events.end() || write.seen.front().covers(event->first)) continue;
      // Only other writes count: this one has superseded the event by now.
      Event before = event->second;
      std::erase(before.superseders, &write);
      if (history().may_be_gone(past, before)) continue;
      report("I10", write.value + " of " + started.key.text() + " found the key absent, beside " +
                        before.value);
    }
  }

 private:
  /// The result of a read with blocking read repair.
  struct Shown {
    Instant at;
    int r = 0;
    Datacenters in;
    Reached reached;
    Instant begun;
    /// With R = N, the owners of which a single one had to hold the result. Otherwise empty.
    std::vector<int> only_holder_in;
  };

  /// Full disks can refuse all other repairs, so a value that was never acknowledged is lost with
  /// that holder, whatever W is. I10 still covers acknowledged values.
  bool has_lost_its_only_holder(const Shown& shown) const {
    return std::ranges::any_of(shown.only_holder_in, [&](int node) {
      return faults().has_lost_data_since(node, shown.begun);
    });
  }

  static bool has_removed_any(const Acked& removal, const std::vector<Dot>& values) {
    const std::optional<std::set<Dot>>& left = removal.reached.left;
    return left && std::ranges::any_of(values, [&](const Dot& dot) {
             return removal.reached.covered.covers(dot) && !left->contains(dot);
           });
  }

  /// Whether the read must see the write, provided that both quorums were strict.
  bool is_promised(const Started& read, const Acked& acked, const Datacenters& in) const {
    if (have_common(acked.in, in)) return true;
    const int r = cluster().quorum_of(read);
    if (!cluster().was_resized(read.key.bucket)) {
      return acked.w + r > cluster().bucket_of(read.key).n;
    }
    // Only the bucket's default quorums change together with its N.
    return acked.is_by_default && read.planned.quorum.is_default() && has_overlap(read.key.bucket);
  }

  /// Whether the bucket began with R + W > N, which later changes must keep.
  bool has_overlap(const Bytes& bucket) const {
    const BucketProperties& first = simulation().layout().properties_of(bucket);
    const int default_w = first.w.resolve(first.n).value_or(first.n);
    const int default_r = first.r.resolve(first.n).value_or(first.n);
    return default_w + default_r > first.n;
  }

  /// The simulation does not record such layouts. A change of N lowers R only without an overlap.
  bool may_lower_r(const Bytes& bucket) const {
    return std::ranges::any_of(plan().layout_changes, &PlannedChange::is_quorum_step) ||
           (cluster().was_resized(bucket) && !has_overlap(bucket));
  }

  /// The acknowledged writes that a strict read with this reply must reflect.
  std::vector<const Acked*> promised_writes(const Started& read, const GetReply& reply) const {
    std::vector<const Acked*> promised;
    if (plan().exceeds_loss_budget) return promised;
    const BucketProperties& bucket = cluster().bucket_of(read.key);
    const int default_w = bucket.w.resolve(bucket.n).value_or(bucket.n);
    const Datacenters in = cluster().datacenters_of(read, reply.answered);
    for (const Acked& acked : history().of(read.key).acked) {
      if (acked.at >= read.at || !acked.is_strict || !is_promised(read, acked, in)) continue;
      // Recovery restores only what was acknowledged at the bucket's default W.
      const bool is_weak = acked.in.empty() && acked.w < default_w;
      if (!faults().counted_a_forgetful_copy(read, reply, is_weak)) promised.push_back(&acked);
    }
    return promised;
  }

  Reached reached_by_read(const SimKey& key, const Object& shown) const {
    Reached reached{.covered = shown.context()};
    if (cluster().is_register(key)) {
      if (shown.siblings().empty()) return reached;
      reached.stamp = shown.siblings().front().payload.written_at;
      reached.dot = shown.siblings().front().dot;
      return reached;
    }
    std::set<Dot>& left = reached.left.emplace();
    for (const Sibling& sibling : shown.siblings()) left.insert(sibling.dot);
    return reached;
  }

  /// A node whose clock is behind still returns the values that an earlier read found expired.
  Reached with_expired(const Shown& shown, const Object& later) const {
    Reached reached = shown.reached;
    const WallTime latest = cluster().walls_at(shown.at).latest;
    for (const Sibling& sibling : later.siblings()) {
      if (reached.left && sibling.payload.is_expired(latest)) reached.left->insert(sibling.dot);
    }
    return reached;
  }

  std::map<SimKey, std::vector<Shown>> shown_;
  /// By the value of a conditional write: the values that its client had read.
  std::map<Bytes, std::vector<Dot>> observed_;
};

}  // namespace

std::unique_ptr<Checker> make_freshness_checker(const Evidence& evidence) {
  return std::make_unique<FreshnessChecker>(evidence);
}

}  // namespace dynakv::checks
