// What an Oracle knows of registers, the keys of `lww` buckets: the latest stamp wins, whatever its
// writer had seen, and however wrong the clock was that gave it.
#include <algorithm>
#include <tuple>

#include "dynakv/sim/oracle.h"
#include "dynakv/sim/sim_sometimes.h"

namespace dynakv {

bool Oracle::has_reached(const SimKey& key, const Object& object, const Reached& reached) const {
  if (object.kind() == ObjectKind::siblings) {
    return has_seen(key, object, reached.covered) && reached.find_gone(object) == nullptr;
  }
  if (object.siblings().empty()) return reached.dot.counter == 0;
  const Sibling& winner = object.siblings().front();
  return std::tie(winner.payload.written_at, winner.dot) >= std::tie(reached.stamp, reached.dot);
}

// A write wins over all that its coordinator had acknowledged before it began. Against the others
// its clock decides.
void Oracle::check_register_write(const Started& started, const WriteReply& reply,
                                  const Acked& acked) {
  const int coordinator = acked.coordinators.front();
  const auto copy = copy_of(coordinator, started.key);
  // After a second try, or beside a fallback, the one that answers may not be the one that stamped.
  const bool is_stamped_there = writes_[started.value].tries == 1 && reply.hinted.empty() &&
                                !lossy_nodes_.contains(coordinator);
  for (const Acked& earlier : histories_[started.key].acked) {
    if (earlier.at >= started.at) continue;
    // A stamp that no message told is 0.
    sometimes(SimSometimes::register_kept_older_write,
              acked.reached.stamp != HybridTime{} && acked.reached.stamp < earlier.reached.stamp);
    const auto& holders = earlier.holders;
    const bool was_known = std::find(holders.begin(), holders.end(), coordinator) != holders.end();
    const bool still_wins =
        copy && !copy->siblings().empty() && copy->siblings().front().dot == earlier.reached.dot;
    if (is_stamped_there && was_known && still_wins) {
      report("I1", started.value + " of " + started.key.text() +
                       " lost to an earlier write that its coordinator held");
    }
  }
}

// A stamp is at most as late as the fastest clock was when it was given.
void Oracle::check_stamp(const Sibling& sibling) {
  const auto write = writes_.find(sibling.payload.value);
  // Nodes of older releases do not receive the deadline.
  if (write == writes_.end() || !plan_.simulation.wire_versions.empty()) return;
  const WallTime latest{walls_at(write->second.deadline).latest.milliseconds + 1};
  if (sibling.payload.written_at <= HybridTime::from_wall(latest)) return;
  report("I28", write->first + " of " + write->second.key.text() +
                    " was applied after its deadline, and wins over later writes");
}

// Whatever wins, somebody wrote it, and here.
void Oracle::check_values(const SimKey& key, const Object& object) {
  for (const Sibling& sibling : object.siblings()) {
    if (sibling.deleted) continue;
    const auto write = writes_.find(sibling.payload.value);
    if (write == writes_.end() || write->second.key != key) {
      report("I6", "a read of " + key.text() + " shows " + sibling.payload.value +
                       ", which was never written there");
    }
  }
}

}  // namespace dynakv
