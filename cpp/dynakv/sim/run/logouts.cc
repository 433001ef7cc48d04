// I44: one client deletes login tokens while another refreshes them with `if_context`, and a link,
// a node or a disk is slow. No token may be valid afterwards.
#include <string>
#include <vector>

#include "dynakv/protocol/messages/client/write_reply.h"
#include "dynakv/sim/run/scenario.h"

namespace dynakv {
namespace {

constexpr int kTokenCount = 150;
constexpr int kRefreshesPerToken = 3;

class LogoutsRun {
 public:
  explicit LogoutsRun(std::uint64_t seed) : scenario_(seed, "logouts", 5, 2) {}

  std::vector<Violation> run() {
    for (int i = 0; i < kTokenCount; ++i) {
      const Bytes bucket(Scenario::kAvailableBuckets.at(scenario_.random().below(3)));
      tokens_.push_back({bucket, "token" + std::to_string(i)});
      scenario_.start(0, WriteOperation{.bucket = bucket, .key = tokens_.back().key, .value = "v"});
    }
    scenario_.finish_all();
    scenario_.schedule_slowness();
    for (const GetOperation& token : tokens_) {
      const Duration at = scenario_.up_to(seconds(4));
      scenario_.after(at, [this, &token] { refresh(token, kRefreshesPerToken); });
      scenario_.after(at + scenario_.up_to(milliseconds(3)), [this, &token] { log_out(token); });
    }
    scenario_.simulation().run_for(seconds(5));
    scenario_.finish_all();
    scenario_.heal();
    for (const GetOperation& token : tokens_) {
      if (scenario_.read_all(token.bucket, token.key).live_count() == 0) continue;
      scenario_.report("I44", token.key + " of " + token.bucket + " is valid after its delete");
    }
    return scenario_.take_violations();
  }

 private:
  void log_out(const GetOperation& token) {
    const WriteOperation remove{token.bucket, token.key, WriteKind::remove,
                                Precondition::overwrite};
    scenario_.start(0, remove, [this](const Body& outcome) {
      if (!holds_alternative<WriteReply>(outcome)) scenario_.report("I44", "a delete failed");
    });
  }

  void refresh(const GetOperation& token, int count) {
    if (count == 0) return;
    scenario_.start(1, token, [this, &token, count](const Body& outcome) {
      const auto found = Scenario::object_in(outcome);
      if (!found || found->live_count() == 0) return;
      scenario_.start(1, Scenario::conditional_put(token, *found, "v"),
                      [this, &token, count](const Body&) { refresh(token, count - 1); });
    });
  }

  Scenario scenario_;
  std::vector<GetOperation> tokens_;
};

}  // namespace

std::vector<Violation> check_logouts(std::uint64_t seed) { return LogoutsRun(seed).run(); }

}  // namespace dynakv
