// The Oracle's checks of session guarantees (I12) that contexts alone cannot express.
#include <algorithm>
#include <vector>

#include "dynakv/sim/oracle.h"

namespace dynakv {

void Oracle::check_removals(const Started& started, const GetReply& reply, const Object& object) {
  Reached& known = flow_reached_[{started.flow, started.key}];
  if (const Sibling* back = known.find_gone(object)) {
    // The removal was lost with a disk, or the value was restored after its tombstone was reaped.
    const bool is_excused =
        reply.all_answered &&
        (bucket_of(started.key).mode == QuorumMode::strict || reply.forgotten.covers(back->dot));
    if (!is_excused) {
      report("I12", "a read of " + started.key.text() + " shows " + back->payload.value +
                        ", which its flow knew to be removed");
    }
  }
  known.covered = object.context();
  known.left.emplace();
  for (const Sibling& sibling : object.siblings()) known.left->insert(sibling.dot);
}

void Oracle::check_stale(const Started& started) {
  // Nodes of older releases do not pass on which tombstones were reaped.
  const bool is_promised = is_healed_ && !plan_.exceeds_loss_budget && !has_lasting_damage() &&
                           plan_.simulation.wire_versions.empty();
  const std::vector<NodeId> owners = owners_of(started.key);
  const auto is_whole = [this](const NodeId& owner) { return whole_owner(owner) >= 0; };
  const auto copy = common_copy(started.key);
  if (!is_promised || !copy || !std::ranges::all_of(owners, is_whole)) return;
  const std::pair name{started.flow, started.key};
  if (!has_seen(started.key, *copy, flow_saw_[name])) return;
  if (flow_reached_[name].find_gone(*copy) != nullptr) return;
  report("I12", "a healed cluster refused a read of " + started.key.text() +
                    " as stale, although it has lost nothing that the flow saw");
}

}  // namespace dynakv
