#include "dynakv/protocol/client/watch_table.h"

#include <algorithm>

#include "dynakv/domain/strong/partition_name.h"
#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/messages/client/error_reply.h"
#include "dynakv/protocol/messages/client/watch_messages.h"

namespace dynakv {

WatchTable::Owner* WatchTable::Watch::find(const NodeId& node) {
  const auto found = std::ranges::find(owners, node, &Owner::node);
  return found == owners.end() ? nullptr : &*found;
}

void WatchTable::wait(Now now, WatchWait wait, Outbox& out) {
  Watch& watch = watches_[wait.watch];
  watch.terms = std::move(wait);
  if (watch.owners.empty() && layouts_.view().has_layout()) locate(watch);
  for (Owner& owner : watch.owners) {
    if (owner.state == State::refused) owner.state = State::unregistered;
  }
  const Duration timeout = watch.terms.timeout;
  watch.timeout_at = timeout > Duration{} ? now.steady + timeout : Instant::far_future();
  watch.poll_at = Instant::far_future();
  watch.is_waiting = true;
  advance(now, watch, out);
}

void WatchTable::end(WatchId id, Outbox& out) {
  const auto found = watches_.find(id);
  if (found == watches_.end()) return;
  Watch& watch = found->second;
  for (const Owner& owner : watch.owners) {
    if (!owner.may_be_registered()) continue;
    out.send(owner.node, watch.request(), WatchRequest{.bucket = watch.keyspace, .cancels = true});
  }
  if (watch.is_waiting) wake(watch, out);
  watches_.erase(found);
}

void WatchTable::locate(Watch& watch) {
  const ClusterView& view = layouts_.view();
  const WatchWait& terms = watch.terms;
  if (terms.is_feed) {
    watch.owners.clear();
    for (const Member& member : view.layout().members) watch.owners.push_back({member.id});
    watch.keyspace = terms.bucket;
    return;
  }
  const BucketProperties& bucket = view.layout().properties_of(terms.bucket);
  const strong::Location location = strong::locate(bucket, terms.bucket, terms.key, false);
  const KeyHashes hashes =
      hashes_of(location.partition.keyspace, location.partition.key + location.name);
  // Each node ends its registrations when it gets the new layout. Cancelling one here would let a
  // confirmation that is still in flight pass for a registration.
  watch.owners.clear();
  for (const NodeId& node : view.owners(hashes.slot(), bucket.n)) watch.owners.push_back({node});
  watch.keyspace = location.partition.keyspace;
  watch.key_hash = hashes.key_hash;
}

void WatchTable::advance(Now now, Watch& watch, Outbox& out) {
  if (!watch.is_waiting) return;
  const ClusterView& view = layouts_.view();
  std::size_t registered = 0;
  for (Owner& owner : watch.owners) {
    if (owner.state == State::registered) ++registered;
    if (owner.state != State::unregistered || !view.is_up(owner.node)) continue;
    owner.state = State::requested;
    out.send(
        owner.node, watch.request(),
        WatchRequest{watch.keyspace, watch.key_hash, view.version(), false, watch.terms.is_feed});
  }
  if (watch.must_read) {
    watch.backoff = {};
    return wake(watch, out);
  }
  if (registered < watch.owners.size()) {
    const bool has_majority = 2 * registered > watch.owners.size();
    const Duration pause =
        std::max(watch.terms.interval, has_majority ? watch.backoff : Duration{});
    watch.poll_at = std::min(watch.poll_at, now.steady + pause);
  }
  const Instant at = std::min(watch.timeout_at, watch.poll_at);
  if (at != Instant::far_future()) out.set_timer(watch.timer(), at);
}

void WatchTable::wake(Watch& watch, Outbox& out) {
  watch.is_waiting = false;
  watch.must_read = false;
  out.cancel_timer(watch.timer());
  woken_.push_back(watch.terms.watch);
}

void WatchTable::follow_layout(Now now, Outbox& out) {
  const LayoutVersion version = layouts_.view().version();
  if (std::exchange(followed_, version) == version) return;
  for (auto& [id, watch] : watches_) {
    locate(watch);
    advance(now, watch, out);
  }
}

void WatchTable::handle_peer_up(Now now, Outbox& out) {
  for (auto& [id, watch] : watches_) advance(now, watch, out);
}

void WatchTable::handle_peer_down(Now now, const NodeId& node, Outbox& out) {
  for (auto& [id, watch] : watches_) {
    Owner* owner = watch.find(node);
    if (owner == nullptr) continue;
    // Its last notice may have been lost.
    watch.must_read = watch.must_read || owner->may_be_registered();
    owner->state = State::unregistered;
    advance(now, watch, out);
  }
}

void WatchTable::handle_message(Now now, const NodeId& from, const Message& message, Outbox& out) {
  const auto found = watches_.find(WatchId{to_number(message.id) & ~kWatchIdBit});
  Owner* owner = found == watches_.end() ? nullptr : found->second.find(from);
  if (owner == nullptr) return;
  Watch& watch = found->second;
  // A connection keeps messages in order, so the last one tells the owner's state.
  if (const auto* notice = get_if<WatchNotice>(&message.body)) {
    owner->state = notice->is_registered ? State::registered : State::unregistered;
    const bool causes_read = notice->is_registered != canary(Canary::confirmation_needs_no_read);
    watch.must_read = watch.must_read || causes_read;
  } else if (const auto* failed = get_if<ErrorReply>(&message.body)) {
    const ErrorCode code = failed->error.code;
    if (code == ErrorCode::stale_layout) layouts_.request_from(now, from, out);
    owner->state = State::refused;
    // A refusal may follow the notice of a change, or the loss of the right to read. Only the first
    // one in a row causes a read, or a watcher that is always refused would never pause.
    watch.must_read = watch.must_read || std::exchange(owner->was_confirmed, false);
  }
  if (owner->state == State::registered) owner->was_confirmed = true;
  advance(now, watch, out);
}

void WatchTable::handle_timer(TimerId timer, Outbox& out) {
  const auto found = watches_.find(WatchId{timer.id});
  if (found == watches_.end() || !found->second.is_waiting) return;
  Watch& watch = found->second;
  watch.backoff = std::min(std::max(watch.backoff, watch.terms.interval) * 2, kWatchBackoffMax);
  wake(watch, out);
}

}  // namespace dynakv
