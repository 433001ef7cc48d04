// A read never returns an expired value. Expiry goes by the clock of the node that answers, and
// clocks may be wrong, so a value is certainly expired only when it is by every clock.

#include "dynakv/sim/oracle/checker.h"
#include "dynakv/sim/sim_sometimes.h"

namespace dynakv::checks {
namespace {

class ExpiryChecker final : public Checker {
 public:
  using Checker::Checker;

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
};

}  // namespace

std::unique_ptr<Checker> make_expiry_checker(const Evidence& evidence) {
  return std::make_unique<ExpiryChecker>(evidence);
}

}  // namespace dynakv::checks
