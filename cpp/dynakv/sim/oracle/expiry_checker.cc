// A read never returns an expired value. Expiry goes by the cluster's time at the node that
// answers, so a value is certainly expired only when it is by every time that a node may have used.
// A value also gets its whole TTL, whatever its coordinator's own clock shows (I41).

#include <map>

#include "dynakv/protocol/messages/client/write_request.h"
#include "dynakv/sim/oracle/checker.h"
#include "dynakv/sim/sim_sometimes.h"

namespace dynakv::checks {
namespace {

class ExpiryChecker final : public Checker {
 public:
  using Checker::Checker;

  void on_write_sent(const WriteRequest& request, const Write& write) override {
    if (request.ttl > Duration{}) ttls_[write.value] = request.ttl;
  }

  void on_sibling(const SimKey& key, const Sibling& sibling) override {
    const auto ttl = ttls_.find(sibling.payload.value);
    if (ttl == ttls_.end() || sibling.deleted) return;
    const Instant begun = history().writes().at(ttl->first).begun;
    // A drifting clock is rounded once more.
    const std::int64_t due =
        cluster().walls_at(begun).earliest.milliseconds + ttl->second.milliseconds() - 1;
    if (!sibling.payload.is_expired({due - 1})) return;
    report("I41", ttl->first + " of " + key.text() + " expires " +
                      std::to_string(due - sibling.payload.expires_at_ms) +
                      " ms before its TTL ends");
  }

  void on_item_listed(const Started& started, const GetReply& reply, const Object& item) override {
    on_read(started, reply, item);
  }

  void on_read(const Started& started, const GetReply&, const Object& shown) override {
    for (const auto& [dot, event] : history().of(started.key).events) {
      sometimes(SimSometimes::read_after_lifetime, event.expires_at_ms != 0 &&
                                                       shown.context().covers(dot) &&
                                                       history().may_have_expired(event));
    }
    for (const Sibling& sibling : shown.siblings()) {
      if (!sibling.payload.is_expired(cluster().walls_at(started.at).earliest)) continue;
      report("lifetime", "a read of " + started.key.text() + " began after the end of " +
                             sibling.payload.value + " and shows it");
    }
  }

 private:
  /// By the value that was written.
  std::map<Bytes, Duration> ttls_;
};

}  // namespace

std::unique_ptr<Checker> make_expiry_checker(const Evidence& evidence) {
  return std::make_unique<ExpiryChecker>(evidence);
}

}  // namespace dynakv::checks
