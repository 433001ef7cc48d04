// I8: without faults, and when every writer reads first, a key has at most one sibling per client.
#include <algorithm>
#include <set>

#include "dynakv/sim/oracle/checker.h"

namespace dynakv::checks {
namespace {

class SiblingBoundChecker final : public Checker {
 public:
  using Checker::Checker;

  void on_started(const Started& operation) override {
    if (sessions_overlap_ || operation.planned.kind == PlannedKind::get) return;
    sessions_overlap_ = std::ranges::any_of(history().pending(), [&](const auto& other) {
      const Started& started = other.second;
      return started.planned.kind != PlannedKind::get && started.flow == operation.flow &&
             started.key == operation.key;
    });
  }

  void on_read(const Started& started, const GetReply&, const Object& object) override {
    std::set<Bytes> values;
    for (const Sibling& sibling : object.siblings()) values.insert(sibling.payload.value);
    const bool only_readers_write =
        plan().faults.empty() && plan().perturbations.empty() && !sessions_overlap_ &&
        !history().of(started.key).has_conditions &&
        plan().simulation.network.model == NetworkModel::stream &&
        std::ranges::none_of(plan().operations, [](const PlannedOperation& operation) {
          return operation.kind == PlannedKind::blind_put || names_context(operation.kind);
        });
    if (only_readers_write && history().failed_operations() == 0 &&
        values.size() > static_cast<std::size_t>(plan().client_count)) {
      report("I8", std::to_string(values.size()) + " siblings of " + started.key.text());
    }
  }

 private:
  /// A session wrote a key while its previous write was pending, so both may remain as siblings.
  bool sessions_overlap_ = false;
};

}  // namespace

std::unique_ptr<Checker> make_sibling_bound_checker(const Evidence& evidence) {
  return std::make_unique<SiblingBoundChecker>(evidence);
}

}  // namespace dynakv::checks
