#include "dynakv/protocol/machine/outbox.h"

#include <algorithm>

#include "dynakv/protocol/machine/effect_queue.h"
#include "dynakv/protocol/messages/replication/replica_messages.h"
#include "dynakv/protocol/messages/replication/write_batch.h"

namespace dynakv {
namespace {

/// In a large cluster, writes seldom have the same owners, and a longer search would not pay.
constexpr std::size_t kOpenBatchesMax = 32;

}  // namespace

Outbox::Outbox() = default;
Outbox::Outbox(Outbox&&) noexcept = default;
Outbox& Outbox::operator=(Outbox&&) noexcept = default;
Outbox::~Outbox() = default;

std::vector<Effect> Outbox::take() {
  counted_ = bytes_ = 0;
  batches_.clear();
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

void Outbox::send(std::span<const NodeId> to, RequestId id, MovedMessage fields) {
  if (to.empty()) return;
  Send& send = std::get<Send>(effects_.emplace_back(std::in_place_type<Send>, id, fields));
  for (const NodeId& node : to) send.to.push_back(node);
}

void Outbox::allow_early(std::uint64_t needed_step) {
  std::get<Send>(effects_.back()).needed_step = needed_step;
}

void Outbox::send_write(std::span<const NodeId> to, RequestId id, ReplicaPut&& put,
                        std::size_t batch_size_max) {
  if (to.empty()) return;
  if (put.object.size() <= kBatchedObjectBytes) {
    for (auto at = batches_.rbegin(); at != batches_.rend(); ++at) {
      Send& batch = std::get<Send>(effects_[*at]);
      if (!std::ranges::is_permutation(batch.to, to)) continue;
      // An older batch would put this write ahead of earlier ones.
      if (!fits_batch(batch.message.body, put, std::min(batch_size_max, kMultiPutMax))) break;
      const std::size_t size =
          kItemOverhead + put.envelope.key.size() + put.object.size() + put.premise.size();
      if (*at < counted_) bytes_ += size;
      return add_to_batch(batch.message, id, std::move(put));
    }
    if (batches_.size() == kOpenBatchesMax) batches_.erase(batches_.begin());
    batches_.push_back(effects_.size());
  }
  send(to, id, std::move(put));
  allow_early();
}

void Outbox::answer(const Origin& origin, Body&& body) {
  send(origin.node, origin.request, std::move(body));
}

void Outbox::set_timer(TimerId timer, Instant at) { effects_.emplace_back(SetTimer{timer, at}); }

void Outbox::cancel_timer(TimerId timer) { effects_.emplace_back(CancelTimer{timer}); }

void Outbox::reply(OperationId operation, Reply::Outcome&& outcome) {
  effects_.emplace_back(std::in_place_type<Reply>, operation, std::move(outcome));
}

}  // namespace dynakv
