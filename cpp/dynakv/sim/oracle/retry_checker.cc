// I45: once a write is acknowledged, no other attempt of it is alive in a read whose quorum
// overlaps, or on the disks at the end. No client receives a marker.
#include <string>

#include "dynakv/protocol/messages/client/write_reply.h"
#include "dynakv/sim/oracle/checker.h"

namespace dynakv::checks {
namespace {

class RetryChecker final : public Checker {
 public:
  using Checker::Checker;

  void on_read(const Started& started, const GetReply& reply, const Object& object) override {
    check_no_marker(object.context());
    check_no_marker(reply.forgotten);
    if (!reply.is_strict || faults().has_any_loss() || cluster().was_resized(started.key.bucket))
      return;
    const int missed = cluster().bucket_of(started.key).n - cluster().quorum_of(started);
    for (const Acked& acked : history().of(started.key).acked) {
      if (acked.at >= started.at || !acked.is_strict || acked.w <= missed) continue;
      check_one_copy(started.key, acked, object, "a read");
    }
  }

  void on_item_listed(const Started& started, const GetReply& reply, const Object& item) override {
    on_read(started, reply, item);
  }

  void on_acknowledged(const Started&, const WriteReply& reply, const Acked&) override {
    check_no_marker(reply.context);
  }

  void check_end() override {
    if (plan().exceeds_loss_budget) return;
    for (const auto& [key, past] : history().keys()) {
      const Object joined = cluster().joined(key);
      for (const Acked& acked : past.acked)
        check_one_copy(key, acked, joined, "the join of the disks");
    }
  }

 private:
  void check_no_marker(const Context& context) {
    if (has_markers(context)) report("I45", "a client received the marker of a retry");
  }

  void check_one_copy(const SimKey& key, const Acked& acked, const Object& object,
                      const char* where) {
    const Dot& kept = acked.reached.dot;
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
