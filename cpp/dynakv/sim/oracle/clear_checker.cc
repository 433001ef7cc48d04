// I29: nothing that was written before a clear returns, nothing that is written after it is lost,
// the disks are freed, and sessions recover.
//
// A write counts as before a clear if its last attempt was sent under an earlier layout.
#include <algorithm>
#include <map>
#include <set>

#include "dynakv/domain/object/object_format.h"
#include "dynakv/domain/object/object_kinds.h"
#include "dynakv/protocol/messages/client/write_reply.h"
#include "dynakv/protocol/messages/client/write_request.h"
#include "dynakv/protocol/messages/replication/replica_messages.h"
#include "dynakv/protocol/storage/hint_table.h"
#include "dynakv/protocol/storage/pending_clears.h"
#include "dynakv/sim/oracle/checker.h"
#include "dynakv/sim/sim_sometimes.h"

namespace dynakv::checks {
namespace {

class ClearChecker final : public Checker {
 public:
  using Checker::Checker;

  void on_cleared_message(const Message& message) override {
    note_layouts();
    if (const auto* write = get_if<WriteRequest>(&message.body)) {
      LayoutVersion& last = writes_[write->value].last_layout;
      last = std::max(last, write->head.layout);
    } else if (const auto* put = get_if<ReplicaPut>(&message.body)) {
      check_new(put->object, last_clear(put->envelope.layout.version), "was sent to a replica");
    } else if (const auto* hint = get_if<HintPut>(&message.body)) {
      check_new(hint->object, last_clear(hint->envelope.layout.version), "was sent as a hint");
    }
  }

  void on_cleared_access(const ClearedAccess& access, const Reply& reply) override {
    note_layouts();
    if (holds_alternative<WriteReply>(reply.outcome)) {
      writes_[access.value].acknowledged = access;
    } else if (const auto* got = get_if<GetReply>(&reply.outcome)) {
      check_new(got->object, access.cleared, "was read");
      if (access.is_final) check_complete(access.key, got->object);
    } else if (const auto* error = get_if<ErrorReply>(&reply.outcome)) {
      if (!access.is_final || error->error.code != ErrorCode::stale || !is_safe()) return;
      report("I29", "a session cannot read " + access.key + " of a cleared bucket");
    }
  }

  void check_end() override {
    sometimes(SimSometimes::bucket_was_cleared, !clears_.empty());
    for (int node = 0; node < simulation().node_count() && !clears_.empty(); ++node) {
      const SimNode& at = simulation().node(node);
      // Corruption can prevent the erasure.
      if (!at.is_running() || !at.has_layout() || plan().has(FaultKind::damage)) continue;
      const LayoutVersion cleared = at.core().layout()->clears.version_of(kClearedBucket);
      const MemoryStore disk = cluster().disk_of(node);
      for (const Space space : {Space::objects, Space::hints}) {
        for (const auto& [key, record] : disk.written(space)) {
          const auto parts = parse_stored_key(space, key);
          if (!parts || parts->bucket != kClearedBucket) continue;
          const BytesView object =
              space == Space::hints ? object_of_hint(record).value_or(BytesView()) : record;
          check_new(object, cleared, "is still on the disk of " + at.name());
        }
      }
    }
  }

 private:
  struct ClearedWrite {
    LayoutVersion last_layout{};
    /// Its key is empty until the write is acknowledged.
    ClearedAccess acknowledged;
  };

  /// Beyond the loss budget, writes may be lost and the chain of layouts may fork.
  bool is_safe() const { return !plan().exceeds_loss_budget && !cluster().has_lasting_damage(); }

  void note_layouts() {
    for (int node = 0; node < simulation().node_count(); ++node) {
      if (!simulation().node(node).has_layout()) continue;
      const Layout& layout = *simulation().node(node).core().layout();
      const LayoutVersion cleared = layout.clears.version_of(kClearedBucket);
      if (cleared != LayoutVersion{}) clears_.insert(cleared);
      if (!is_causal(layout.properties_of(kClearedBucket).kind)) {
        last_lww_ = std::max(last_lww_, layout.version);
      }
    }
  }

  LayoutVersion last_clear(LayoutVersion until) const {
    const auto after = clears_.upper_bound(until);
    return after == clears_.begin() ? LayoutVersion{} : *std::prev(after);
  }

  void check_new(BytesView encoded, LayoutVersion cleared, const std::string& what) {
    const auto object = decode_object(encoded);
    if (!object || plan().exceeds_loss_budget) return;
    for (const Sibling& sibling : object->siblings()) {
      if (writes_[sibling.payload.value].last_layout >= cleared) continue;
      report("I29", "'" + sibling.payload.value + "' from before a clear " + what);
    }
  }

  void check_complete(const Bytes& key, BytesView encoded) {
    if (!is_safe()) return;
    const LayoutVersion cleared = clears_.empty() ? LayoutVersion{} : *clears_.rbegin();
    const Object object = decode_object(encoded).value_or(Object());
    const bool keeps_siblings = last_lww_ == LayoutVersion{} || last_lww_ < cleared;
    for (const auto& [value, write] : writes_) {
      const ClearedAccess& access = write.acknowledged;
      if (access.key != key || write.last_layout < cleared) continue;
      const bool may_be_replaced = access.flow != FlowId{} || !keeps_siblings;
      const bool is_kept = std::ranges::any_of(object.siblings(), [&](const Sibling& sibling) {
        return may_be_replaced || sibling.payload.value == access.value;
      });
      if (!is_kept) report("I29", "'" + value + "' was written after the last clear and is lost");
    }
  }

  /// By value.
  std::map<Bytes, ClearedWrite> writes_;
  /// The versions that cleared the bucket, as far as a node was seen with them.
  std::set<LayoutVersion> clears_;
  /// The latest layout in which it was an `lww` bucket.
  LayoutVersion last_lww_{};
};

}  // namespace

std::unique_ptr<Checker> make_clear_checker(const Evidence& evidence) {
  return std::make_unique<ClearChecker>(evidence);
}

}  // namespace dynakv::checks
