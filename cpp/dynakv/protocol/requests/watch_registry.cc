#include "dynakv/protocol/requests/watch_registry.h"

#include <utility>

#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/messages/client/watch_messages.h"
#include "dynakv/protocol/routing/request_error.h"

namespace dynakv {

void WatchRegistry::handle_message(Now, const NodeId& from, Message&& message, Outbox& out) {
  auto* request = get_if<WatchRequest>(&message.body);
  if (request == nullptr) return;
  const Origin watch{from, message.id};
  remove(watch);
  if (request->cancels) return update_observer();
  if (const Status allowed = check(from, *request); allowed) {
    const std::uint64_t hash = request->is_feed ? hash64(request->bucket) : request->key_hash;
    by_client_[from][watch.request] = by_key_hash_.emplace(
        hash, Registration{watch, std::move(request->bucket), request->is_feed});
    out.answer(watch, WatchNotice{.is_registered = true});
  } else {
    if (allowed.error().code == ErrorCode::overloaded) ++refused_count_;
    out.answer(watch, refused(allowed.error()));
  }
  update_observer();
}

Status WatchRegistry::check(const NodeId& client, const WatchRequest& request) const {
  // A client with a newer layout is accepted: it gets a notice when this node catches up.
  if (request.layout < view_.version()) {
    return fail(ErrorCode::stale_layout, "the client's layout is older than this node's");
  }
  const auto own = by_client_.find(client);
  if (by_key_hash_.size() >= kWatchCountMax ||
      (own != by_client_.end() && own->second.size() >= kClientWatchCountMax)) {
    return fail(ErrorCode::overloaded, "the node has reached its limit on watches");
  }
  return {};
}

void WatchRegistry::remove(const Origin& watch) {
  const auto own = by_client_.find(watch.node);
  if (own == by_client_.end()) return;
  const auto found = own->second.find(watch.request);
  if (found == own->second.end()) return;
  by_key_hash_.erase(found->second);
  own->second.erase(found);
  if (own->second.empty()) by_client_.erase(own);
}

void WatchRegistry::note_saved(const KeyRef& key) {
  if (canary(Canary::change_is_not_noticed)) return;
  for (auto [at, end] = by_key_hash_.equal_range(key.key_hash); at != end;) {
    const Registration& registration = (at++)->second;
    if (registration.bucket == key.bucket) remove(due_.emplace_back(registration.watch));
  }
}

void WatchRegistry::note_appended(BytesView bucket) {
  for (auto [at, end] = by_key_hash_.equal_range(hash64(bucket)); at != end;) {
    const Registration& registration = (at++)->second;
    if (registration.is_feed && registration.bucket == bucket)
      remove(due_.emplace_back(registration.watch));
  }
}

void WatchRegistry::end_all_of(const NodeId& client, bool is_connected) {
  const auto own = by_client_.extract(client);
  if (own.empty()) return;
  for (const auto& [id, registration] : own.mapped()) {
    if (is_connected) due_.push_back({client, id});
    by_key_hash_.erase(registration);
  }
  update_observer();
}

void WatchRegistry::handle_new_layout(Now, const LayoutNews&, Outbox&) {
  // Owners, rights and cleared buckets all change with the layout.
  while (!by_client_.empty()) end_all_of(NodeId(by_client_.begin()->first), true);
}

void WatchRegistry::send_notices(Outbox& out) {
  notice_count_ += due_.size();
  for (const Origin& watch : std::exchange(due_, {})) out.answer(watch, WatchNotice{});
  update_observer();
}

void WatchRegistry::update_observer() {
  if (by_key_hash_.empty()) return objects_.set_save_observer(nullptr);
  objects_.set_save_observer([this](const KeyRef& key) { note_saved(key); });
}

void WatchRegistry::add_to(Counters& counters) const {
  counters["watches"] += by_key_hash_.size();
  counters["watch_notices"] += notice_count_;
  counters["watches_refused"] += refused_count_;
}

}  // namespace dynakv
