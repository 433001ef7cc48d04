// Records the rare situations that a run reached (sim_sometimes.h), so that tests can require each
// of them in some run. It reports no violation.
#include <algorithm>

#include "dynakv/sim/oracle/checker.h"
#include "dynakv/sim/sim_sometimes.h"

namespace dynakv::checks {
namespace {

class CoverageChecker final : public Checker {
 public:
  using Checker::Checker;

  void on_read(const Started&, const GetReply&, const Object& shown) override {
    sometimes(SimSometimes::read_saw_siblings, shown.siblings().size() > 1);
    sometimes(SimSometimes::read_saw_deleted_key, shown.siblings().empty() && !shown.is_absent());
    for (const Sibling& sibling : shown.siblings()) {
      const auto write = history().writes().find(sibling.payload.value);
      if (write == history().writes().end()) continue;
      sometimes(SimSometimes::unknown_put_visible, write->second.outcome == Outcome::in_doubt);
      sometimes(SimSometimes::read_before_acknowledged, write->second.outcome == Outcome::pending);
    }
  }

  void check_end() override {
    for (const auto& [name, bucket] : cluster().placed().buckets) {
      const int before = simulation().layout().properties_of(name).n;
      const bool has_keys =
          std::ranges::any_of(history().keys(), [&wanted = name](const auto& key) {
            return key.first.bucket == wanted && !key.second.acked.empty();
          });
      sometimes(SimSometimes::bucket_got_more_copies, has_keys && bucket.n > before);
      sometimes(SimSometimes::bucket_got_fewer_copies, has_keys && bucket.n < before);
    }
    for (const auto& [value, write] : history().writes()) {
      sometimes(SimSometimes::write_has_two_dots, write.dots.size() > 1);
      sometimes(SimSometimes::unknown_put_invisible,
                write.outcome == Outcome::in_doubt && !is_remove(write.kind) && write.dots.empty());
    }
  }
};

}  // namespace

std::unique_ptr<Checker> make_coverage_checker(const Evidence& evidence) {
  return std::make_unique<CoverageChecker>(evidence);
}

}  // namespace dynakv::checks
