#include "dynakv/protocol/client/layout_tracker.h"

#include <algorithm>
#include <vector>

#include "dynakv/protocol/config/sometimes.h"
#include "dynakv/protocol/messages/membership/hello_messages.h"
#include "dynakv/protocol/messages/membership/layout_messages.h"

namespace dynakv {
namespace {

/// The polling interval until a node has a layout.
constexpr Duration kFirstLayoutInterval = milliseconds(100);
/// The polling interval while a member is disconnected.
constexpr Duration kLayoutRefreshInterval = seconds(1);
/// How long a node with an older layout is used only as a last resort.
constexpr Duration kBehindTime = seconds(1);

}  // namespace

bool LayoutTracker::misses_member() const {
  if (!view_.has_layout()) return true;
  const auto& members = view_.layout().members;
  return std::any_of(members.begin(), members.end(),
                     [this](const Member& member) { return !view_.is_up(member.id); });
}

void LayoutTracker::arm_timer(Now now, Outbox& out) {
  if (timer_is_armed_ || !misses_member()) return;
  timer_is_armed_ = true;
  const Duration interval = view_.has_layout() ? kLayoutRefreshInterval : kFirstLayoutInterval;
  out.set_timer(timer_, now.steady + interval);
}

void LayoutTracker::poll(Now now, Outbox& out) {
  const std::vector<NodeId>& up = view_.up();
  if (!view_.has_layout()) {
    out.send(up, RequestId{}, LayoutRequest{});
  } else if (misses_member() && !up.empty()) {
    out.send(up[poll_count_++ % up.size()], RequestId{}, LayoutRequest{.known = view_.version()});
  }
  timer_is_armed_ = false;
  arm_timer(now, out);
}

void LayoutTracker::request_from(Now now, const NodeId& node, Outbox& out) {
  if (const auto at = awaited_.find(node); at != awaited_.end() && now.steady < at->second) return;
  awaited_[node] = now.steady + kLayoutRefreshInterval;
  out.send(node, RequestId{}, LayoutRequest{.known = view_.version()});
}

void LayoutTracker::adopt(Now now, Layout layout, Outbox& out) {
  const bool is_first = !view_.has_layout();
  if (is_first || layout != view_.layout()) {
    view_.adopt(std::move(layout), ring_source_);
    const Member* preferred = view_.layout().find_by_name(prefer_);
    preferred_ = preferred != nullptr ? preferred->id : NodeId{};
    ++revision_;
  }
  if (is_first) {
    out.cancel_timer(timer_);
    timer_is_armed_ = false;
  }
  arm_timer(now, out);
}

bool LayoutTracker::handle_reply(Now now, const NodeId& from, const LayoutReply& reply,
                                 Outbox& out) {
  awaited_.erase(from);
  // The reply is empty if the node has no layout yet.
  if (reply.layout.empty()) return false;
  auto layout = decode_layout(reply.layout);
  const Layout* known = view_.has_layout() ? &view_.layout() : nullptr;
  if (!layout) return false;
  if (known != nullptr && layout->version < known->version) {
    behind_until_[from] = now.steady + kBehindTime;
    return true;
  }
  behind_until_.erase(from);
  if (known != nullptr && layout->version == known->version) {
    // A reply for the known version omits the slot owners; only addresses can be new.
    Layout same = *known;
    for (Member& member : same.members) {
      if (const Member* now_there = layout->find(member.id)) member.address = now_there->address;
    }
    adopt(now, std::move(same), out);
    return true;
  }
  sometimes(Sometimes::client_learned_layout, known == nullptr);
  adopt(now, std::move(*layout), out);
  return true;
}

void LayoutTracker::handle_peer_up(const Hello& hello, Outbox& out) {
  const bool may_be_newer =
      std::exchange(has_lost_all_, false) || !view_.has_layout() || hello.layout > view_.version();
  view_.set_up(hello.sender);
  view_.note_release(hello);
  if (may_be_newer) out.send(hello.sender, RequestId{}, LayoutRequest{.known = view_.version()});
}

void LayoutTracker::handle_peer_down(Now now, const NodeId& node, Outbox& out) {
  view_.set_down(node);
  behind_until_.erase(node);
  awaited_.erase(node);
  has_lost_all_ = view_.up().empty();
  arm_timer(now, out);
}

}  // namespace dynakv
