// I45: once a write is acknowledged, no other attempt of it is alive in a read whose quorum
// overlaps, in an object that covers the acknowledged one, or on the disks at the end.
#include <string>

#include "dynakv/protocol/messages/client/write_reply.h"
#include "dynakv/sim/oracle/checker.h"

namespace dynakv::checks {
namespace {

class RetryChecker final : public Checker {
 public:
  using Checker::Checker;

  void on_read(const Started& started, const GetReply& reply, const Object& object) override {
    if (has_markers(reply.forgotten)) report("I45", "a reaped context has kept a marker");
    check_covered(started.key, object, "a read");
    if (!reply.is_strict || faults().has_any_loss() || cluster().was_resized(started.key.bucket))
      return;
    const int missed = cluster().bucket_of(started.key).n - cluster().quorum_of(started);
    for (const Acked& acked : history().of(started.key).acked) {
      if (acked.at >= started.at || !acked.is_strict || acked.w <= missed) continue;
      check_one_copy(started.key, acked.reached.dot, object, "a read");
    }
  }

  void on_item_listed(const Started& started, const GetReply& reply, const Object& item) override {
    on_read(started, reply, item);
  }

  void on_object_sent(const SimKey& key, const Object& object) override {
    check_covered(key, object, "a coordinator's object");
  }

  void check_end() override {
    if (plan().exceeds_loss_budget) return;
    for (const auto& [key, past] : history().keys()) {
      const Object joined = cluster().joined(key);
      for (const Acked& acked : past.acked)
        check_one_copy(key, acked.reached.dot, joined, "the join of the disks");
    }
  }

 private:
  /// The object may know the retry only from the context of a later write.
  void check_covered(const SimKey& key, const Object& object, const char* where) {
    // The previous release gives clients no markers, and a restored disk may predate a reap round.
    if (!plan().simulation.wire_versions.empty() || faults().has_any_loss()) return;
    for (const Sibling& sibling : object.siblings()) {
      const auto write = history().writes().find(sibling.payload.value);
      if (write == history().writes().end()) continue;
      const Dot& kept = write->second.acknowledged_dot;
      if (object.context().covers(kept)) check_one_copy(key, kept, object, where);
    }
  }

  void check_one_copy(const SimKey& key, const Dot& kept, const Object& object, const char* where) {
    if (kept.counter == 0 || cluster().is_register(key)) return;
    const Bytes& value = history().of(key).events.at(kept).value;
    for (const Sibling& sibling : object.siblings()) {
      if (sibling.dot == kept || sibling.payload.value != value) continue;
      if (history().writes().at(value).has_late_attempt) continue;
      report("I45",
             std::string(where) + " of " + key.text() + " holds an earlier attempt of " + value);
    }
  }
};

}  // namespace

std::unique_ptr<Checker> make_retry_checker(const Evidence& evidence) {
  return std::make_unique<RetryChecker>(evidence);
}

}  // namespace dynakv::checks
