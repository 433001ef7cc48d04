#include "dynakv/node/client/silent_links.h"

#include <algorithm>

#include "dynakv/protocol/membership/node_health.h"
#include "dynakv/protocol/messages/membership/health_messages.h"

namespace dynakv {
namespace {

/// Longer than a round trip across the earth.
constexpr Duration kAnswerTime = milliseconds(500);
constexpr Duration kSpareLookInterval = milliseconds(100);

}  // namespace

void SilentLinks::enter(Silence& silence, Stage stage, Instant now) {
  silence = {stage, now + (stage == Stage::dialled ? kSpareLookInterval : kAnswerTime)};
  next_at_ = std::min(next_at_, silence.due_at);
}

void SilentLinks::advance(Instant now) {
  if (now < next_at_) return;
  next_at_ = Instant::far_future();
  for (auto at = nodes_.begin(); at != nodes_.end();) {
    auto& [node, silence] = *at;
    if (silence.stage != Stage::none && silence.due_at <= now) go_on(now, node, silence);
    if (silence.stage != Stage::none) next_at_ = std::min(next_at_, silence.due_at);
    at = silence.stage == Stage::none && !links_.is_up(node) ? nodes_.erase(at) : std::next(at);
  }
}

void SilentLinks::go_on(Instant now, const NodeId& node, Silence& silence) {
  const bool is_up = links_.is_up(node);
  if (!is_up || silence.stage >= Stage::answered) {
    const bool is_dead = is_up && silence.stage == Stage::answered;
    silence.stage = Stage::none;
    return links_.end_spare(node, is_dead);
  }
  if (silence.stage == Stage::asked || links_.has_ready_spare(node)) {
    probe(now, node);
    return enter(silence, silence.stage == Stage::asked ? Stage::probed : Stage::answered, now);
  }
  // A dial that has failed is repeated after another probe.
  const bool has_failed = silence.stage == Stage::dialled && !links_.has_spare(node);
  if (silence.stage == Stage::probed) links_.dial_spare(node);
  enter(silence, has_failed ? Stage::asked : Stage::dialled, now);
}

void SilentLinks::probe(Instant now, const NodeId& node) {
  (void)links_.send({&node, 1}, {RequestId{}, NodeHealth::make_probe(now)});
}

}  // namespace dynakv
