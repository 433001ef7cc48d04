#include "dynakv/protocol/machine/long_links.h"

#include "dynakv/protocol/messages/membership/health_messages.h"

namespace dynakv {
namespace {

constexpr Duration kBacklogGapMax = seconds(4);
/// A write that has been in transit for this long is announced as a backlog.
constexpr Duration kBacklogAge = seconds(2);
constexpr Duration kBacklogNoticeInterval = seconds(1);
constexpr Duration kBacklogPauseMax = seconds(480);
constexpr Duration kBacklogCycle = seconds(600);

}  // namespace

void LongLinks::handle_notice(Instant now, const NodeId& from, const TransferNotice& notice,
                              Outbox& out) {
  if (notice.is_backlog && view_.has_member(from)) note_backlog(now);
  if (!is_distant(from)) return;
  if (now < next_announcement_ || windows_.oldest_age(now, from) < kBacklogAge) return;
  next_announcement_ = now + kBacklogNoticeInterval;
  note_backlog(now);
  for (const NodeId& node : view_.up()) {
    if (!view_.has_member(node) || is_distant(node)) continue;
    out.send(node, RequestId{}, TransferNotice{.is_backlog = true});
    out.allow_early();
  }
}

void LongLinks::note_backlog(Instant now) {
  if (now >= backlog_until_ || now - backlog_since_ >= kBacklogCycle) backlog_since_ = now;
  backlog_until_ = now + kBacklogGapMax;
}

bool LongLinks::pauses_anti_entropy(Instant now) const {
  return now < backlog_until_ && now - backlog_since_ < kBacklogPauseMax;
}

bool LongLinks::admit_repair(Instant now, const Origin& message, std::size_t bytes) {
  if (!is_distant(message.node)) return true;
  if (is_busy(now) || !windows_.has_room(now, message.node)) return false;
  windows_.note_sent(now, message, bytes);
  return true;
}

}  // namespace dynakv
