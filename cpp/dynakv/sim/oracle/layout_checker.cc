// I16: each layout has one successor, so a version identifies one layout. When the plan exceeds its
// loss budget, the cluster may forget what a majority chose.
#include <map>

#include "dynakv/protocol/messages/membership/gossip_messages.h"
#include "dynakv/sim/oracle/checker.h"

namespace dynakv::checks {
namespace {

class LayoutChecker final : public Checker {
 public:
  using Checker::Checker;

  void on_message(int from, const Message& message) override {
    const auto* digest = get_if<GossipDigest>(&message.body);
    if (digest == nullptr) return;
    const GossipHead& head = digest->head;
    if (from >= simulation().node_count() || head.layout == LayoutVersion{}) return;
    const auto known = layouts_.try_emplace(head.layout, head.layout_digest).first;
    if (known->second == head.layout_digest || plan().exceeds_loss_budget) return;
    report("I16", "two layouts were chosen as version " + std::to_string(to_number(head.layout)));
  }

 private:
  /// The digest of each layout that a node has announced.
  std::map<LayoutVersion, Hash128> layouts_;
};

}  // namespace

std::unique_ptr<Checker> make_layout_checker(const Evidence& evidence) {
  return std::make_unique<LayoutChecker>(evidence);
}

}  // namespace dynakv::checks
