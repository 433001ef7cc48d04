// What an Oracle knows of writes with a precondition. Their coordinators read first, and the writes
// supersede what was read, which no client was shown.
#include <algorithm>

#include "dynakv/sim/oracle.h"

namespace dynakv {

// The reply's context covers what was read. After a second try it may be that of the other one.
void Oracle::note_told_read(const WriteReply& reply, Write& write) {
  if (!write.has_untold_read || write.tries != 1) return;
  write.has_untold_read = false;
  note_seen(write, reply.context);
}

bool Oracle::may_be_superseded(const History& history, const Event& event) const {
  if (!event.superseders.empty()) return true;
  if (!history.has_conditions) return false;
  const auto maker = writes_.find(event.value);
  const Instant begun = maker != writes_.end() ? maker->second.begun : Instant{};
  return std::any_of(history.writes.begin(), history.writes.end(), [&](const Write* write) {
    // I28: never a value that was written after the request had ended.
    return write->has_untold_read && write->value != event.value && begun < write->ended;
  });
}

Duration Oracle::timeout_of(const Started& started) const {
  const Duration own = started.planned.timeout;
  return own > Duration{} ? own : plan_.simulation.client.timeout;
}

// No compare-and-set: of two writes that run beside each other both may pass. But a value that a
// quorum held before is not overlooked.
void Oracle::check_condition(const Started& started, const Write& write) {
  const PlannedKind kind = started.planned.kind;
  const bool is_conditional = kind == PlannedKind::if_absent || kind == PlannedKind::if_context;
  if (!is_conditional || write.tries != 1 || !lossy_nodes_.empty()) return;
  if (is_register(started.key) || was_resized(started.key.bucket)) return;
  const BucketProperties& bucket = bucket_of(started.key);
  const int r = bucket.r.resolve(bucket.n).value_or(bucket.n);
  const History& history = histories_.at(started.key);
  for (const Acked& earlier : history.acked) {
    if (earlier.at >= started.at || !earlier.is_strict || earlier.w + r <= bucket.n) continue;
    const auto event = history.events.find(earlier.reached.dot);
    if (event == history.events.end() || write.seen.front().covers(event->first)) continue;
    // This write has superseded it by now, and nobody else may have.
    Event before = event->second;
    std::erase(before.superseders, &write);
    if (may_be_gone(history, before)) continue;
    report("I10", write.value + " of " + started.key.text() + " found the key absent, beside " +
                      before.value);
  }
}

}  // namespace dynakv
