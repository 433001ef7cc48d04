#include "dynakv/protocol/machine/outbox.h"

#include <algorithm>

#include "dynakv/protocol/machine/effect_queue.h"

namespace dynakv {

Reply::Reply() = default;
Reply::Reply(OperationId of, Outcome&& end) : operation(of), outcome(std::move(end)) {}
Reply::Reply(const Reply&) = default;
Reply::Reply(Reply&&) noexcept = default;
Reply& Reply::operator=(const Reply&) = default;
Reply& Reply::operator=(Reply&&) noexcept = default;
Reply::~Reply() = default;

Outbox::Outbox() = default;
Outbox::Outbox(Outbox&&) noexcept = default;
Outbox& Outbox::operator=(Outbox&&) noexcept = default;
Outbox::~Outbox() = default;

std::vector<Effect> Outbox::take() {
  counted_ = bytes_ = 0;
  std::vector<Effect> taken = std::exchange(effects_, {});
  // Of the next steps, some have as many: these need not move while the list grows.
  usual_count_ = std::max(taken.size(), usual_count_ - (usual_count_ + 31) / 32);
  effects_.reserve(usual_count_ + usual_count_ / 4);
  return taken;
}

std::size_t Outbox::bytes() {
  for (; counted_ < effects_.size(); ++counted_) bytes_ += effect_bytes(effects_[counted_]);
  return bytes_;
}

void Outbox::send(const NodeId& to, RequestId id, Body&& body) {
  effects_.emplace_back(std::in_place_type<Send>, ShortList<NodeId>{to}, id, std::move(body));
}

void Outbox::send(std::span<const NodeId> to, RequestId id, Body&& body) {
  if (to.empty()) return;
  effects_.emplace_back(std::in_place_type<Send>, ShortList<NodeId>(to.begin(), to.end()), id,
                        std::move(body));
}

template <MessageType M>
void Outbox::send(std::span<const NodeId> to, RequestId id, M&& fields) {
  if (to.empty()) return;
  Send& send =
      std::get<Send>(effects_.emplace_back(std::in_place_type<Send>, id, std::move(fields)));
  for (const NodeId& node : to) send.to.push_back(node);
}

#define DYNAKV_SEND(type, number, who, too_large) \
  template void Outbox::send(std::span<const NodeId>, RequestId, type&&);
DYNAKV_MESSAGES(DYNAKV_SEND)
#undef DYNAKV_SEND

void Outbox::answer(const Origin& origin, Body&& body) {
  send(origin.node, origin.request, std::move(body));
}

void Outbox::set_timer(TimerId timer, Instant at) { effects_.emplace_back(SetTimer{timer, at}); }

void Outbox::cancel_timer(TimerId timer) { effects_.emplace_back(CancelTimer{timer}); }

void Outbox::reply(OperationId operation, Reply::Outcome&& outcome) {
  effects_.emplace_back(std::in_place_type<Reply>, operation, std::move(outcome));
}

}  // namespace dynakv
