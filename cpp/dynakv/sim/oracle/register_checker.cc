// I1, I28 for registers, the keys of `lww` buckets: the latest timestamp wins, regardless of what
// its writer had seen and of how wrong the clock was.
#include <algorithm>

#include "dynakv/protocol/messages/client/write_reply.h"
#include "dynakv/sim/oracle/checker.h"
#include "dynakv/sim/sim_sometimes.h"

namespace dynakv::checks {
namespace {

class RegisterChecker final : public Checker {
 public:
  using Checker::Checker;

  // I1: a write wins over every write that its coordinator had acknowledged before it began.
  void on_acknowledged(const Started& started, const WriteReply& reply,
                       const Acked& acked) override {
    if (!cluster().is_register(started.key)) return;
    const int coordinator = acked.coordinators.front();
    const auto copy = cluster().copy_of(coordinator, started.key);
    // After a retry, or with a fallback, the replying node may not have assigned the timestamp.
    const bool is_stamped_there = history().writes().at(started.value).tries == 1 &&
                                  reply.hinted.empty() && !faults().has_lost_data(coordinator);
    for (const Acked& earlier : history().of(started.key).acked) {
      if (earlier.at >= started.at) continue;
      // The timestamp is 0 when no message carried it.
      sometimes(SimSometimes::register_kept_older_write,
                acked.reached.stamp != HybridTime{} && acked.reached.stamp < earlier.reached.stamp);
      const auto& holders = earlier.holders;
      const bool was_known =
          std::find(holders.begin(), holders.end(), coordinator) != holders.end();
      const bool still_wins =
          copy && !copy->siblings().empty() && copy->siblings().front().dot == earlier.reached.dot;
      if (is_stamped_there && was_known && still_wins) {
        report("I1", started.value + " of " + started.key.text() +
                         " lost to an earlier write that its coordinator held");
      }
    }
  }

  // I28: a timestamp is no later than the write's deadline by the fastest clock.
  void on_sibling(const SimKey& key, const Sibling& sibling) override {
    if (!cluster().is_register(key)) return;
    const Event& event = history().of(key).events.at(sibling.dot);
    if (event.stamp == sibling.payload.written_at) return;  // already checked
    const auto write = history().writes().find(sibling.payload.value);
    if (write == history().writes().end()) return;
    const WallTime latest{cluster().own_walls_at(write->second.deadline).latest.milliseconds + 1};
    if (sibling.payload.written_at <= HybridTime::from_wall(latest)) return;
    report("I28", write->first + " of " + write->second.key.text() +
                      " was applied after its deadline, and wins over later writes");
  }
};

}  // namespace

std::unique_ptr<Checker> make_register_checker(const Evidence& evidence) {
  return std::make_unique<RegisterChecker>(evidence);
}

}  // namespace dynakv::checks
