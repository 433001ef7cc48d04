#include "dynakv/node/net/backpressure.h"

#include <algorithm>
#include <utility>

#include "dynakv/protocol/messages/any_message.h"
#include "dynakv/protocol/messages/client/get_reply.h"
#include "dynakv/protocol/messages/replication/multi_put_messages.h"
#include "dynakv/protocol/requests/admission/admission.h"
#include "dynakv/protocol/routing/request_error.h"

namespace dynakv {
namespace {

/// Large enough for every reply that carries no value.
constexpr std::size_t kSmallMessageBytes = 4u << 10;
/// How long the node may be at its limit before it disconnects clients. A node that is merely busy
/// falls below the limit much more often.
constexpr Duration kFullTimeout = seconds(1);

/// Small messages, mostly replies, may use twice the output limit. So may a batch of small replies.
bool is_small_message(const Body& body) {
  return message_bytes(body) <= kSmallMessageBytes || holds_alternative<MultiGetReply>(body) ||
         holds_alternative<ReplicaMultiPutReply>(body);
}

}  // namespace

bool Backpressure::drops(const NodeId& to, const Body& body) {
  const std::size_t waiting = links_.output_bytes(to);
  if (waiting <= options_.output_bytes_max) return false;
  // No timeout would make up for a lost notice, and a request causes at most two.
  if (holds_alternative<WatchNotice>(body)) return false;
  if (is_small_message(body) && waiting <= 2 * options_.output_bytes_max) return false;
  ++counters_.sends_dropped;
  return true;
}

std::optional<Body> Backpressure::substitute_for(const Body& dropped) {
  if (is_small_message(dropped)) return std::nullopt;
  auto answer = answer_to_unsent(
      dropped,
      {ErrorCode::overloaded,
       "too many replies are waiting for the peer to read them; send fewer requests at once"});
  // A dropped request is left to its sender's timeout.
  if (!answer || answer->is_for_sender) return std::nullopt;
  return std::move(answer->body);
}

void Backpressure::limit_input(const StepRunner& runner) {
  is_input_held_ = runner.waiting().effect_count() > options_.unsynced_effect_count_max ||
                   runner.waiting().bytes() > options_.unsynced_bytes_max;
  if (is_input_held_) ++counters_.reading_pauses;
  links_.transport().set_reading_paused(is_input_held_);
}

bool Backpressure::has_capacity(StepRunner& runner) {
  runner.note_driver_bytes(links_.held_bytes() + frontend_bytes_);
  return runner.in_flight_bytes() < options_.protocol.admission.in_flight_bytes_max;
}

void Backpressure::reclaim_memory(StepRunner& runner, Instant now) {
  full_since_ = has_capacity(runner) ? Instant::far_future() : std::min(full_since_, now);
  if (now - full_since_ < kFullTimeout) return;
  counters_.connections_closed_full +=
      links_.hang_up_largest_clients(options_.protocol.admission.in_flight_bytes_max / 2,
                                     "evicted to free memory for other requests");
  full_since_ = Instant::far_future();
}

}  // namespace dynakv
