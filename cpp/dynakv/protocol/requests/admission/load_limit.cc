#include "dynakv/protocol/requests/admission/load_limit.h"

#include <algorithm>

#include "dynakv/base/hash.h"
#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/config/sometimes.h"
#include "dynakv/protocol/messages/any_message.h"

namespace dynakv {
namespace {

/// Replies with fewer bytes in one step add little to their requests' cost.
constexpr std::size_t kLargeReplyBytes = 32U << 10;
/// Of a request that may pass a limit.
constexpr std::size_t kSparedBytesMax = 64U << 10;
/// The allowance in each AdmissionOptions::request_time_max: the limit's worth for each respect.
constexpr std::size_t kSparedPerLimit = 3;

}  // namespace

LoadLimit::Answer LoadLimit::judge(const Demand& demand, const InFlight& in_flight) {
  const Instant now = in_flight.at;
  waited_ = waited_ + (now - last_look_) * static_cast<std::int64_t>(in_flight.requests);
  last_look_ = now;
  if (now - begun_ >= options_.request_time_max) adapt(now, in_flight.requests);
  const auto cost = static_cast<std::uint32_t>(demand.count) + cost_of_bytes(demand.bytes);
  arrived_cost_ += cost;
  is_crowded_ = limit_ == options_.in_flight_max && in_flight.requests >= limit_ / 2;
  // Far from both limits, nobody's share is needed.
  if (in_flight.requests < std::min(limit_, options_.in_flight_min) / 2 &&
      in_flight.bytes < options_.in_flight_bytes_max / 8) {
    return Answer::admitted;
  }
  const std::size_t modesty = shares_.add_request(demand.origin, hash64(demand.keyspace), cost);
  const Answer answer = in_flight.requests >= limit_ ? Answer::too_many_requests
                        : in_flight.bytes >= options_.in_flight_bytes_max ? Answer::too_many_bytes
                                                                          : Answer::admitted;
  return answer == Answer::admitted || spares(demand, modesty, in_flight) ? Answer::admitted
                                                                          : answer;
}

bool LoadLimit::spares(const Demand& demand, std::size_t modesty, const InFlight& in_flight) {
  const auto part_of = [modesty](std::size_t all) { return all * modesty / kModestyMax; };
  const std::size_t bytes_max = options_.in_flight_bytes_max;
  // Spared requests may wait as long as others, so the less modest must leave room here too.
  if (demand.bytes > kSparedBytesMax || spared_count_ >= part_of(limit_ * kSparedPerLimit) ||
      in_flight.requests >= options_.in_flight_max + part_of(options_.in_flight_max / 4) ||
      in_flight.bytes >= bytes_max + bytes_max / 4 / kModestyMax * modesty ||
      canary(Canary::modest_sender_is_refused)) {
    return false;
  }
  sometimes(Sometimes::modest_sender_was_spared);
  spared_count_ += demand.count;
  return true;
}

void LoadLimit::note_replies(Outbox& out) {
  if (!is_crowded_ && out.bytes() < kLargeReplyBytes) return;
  for (const Effect& effect : out.effects()) {
    const auto* send = std::get_if<Send>(&effect);
    if (send == nullptr || send->to.size() != 1) continue;
    const Origin request{send->to.front(), send->message.id};
    // Only places are scarce then, and this request holds none.
    if (is_crowded_) shares_.refund(request);
    shares_.add_reply(request, cost_of_bytes(message_bytes(send->message.body)));
  }
}

std::uint32_t LoadLimit::arrival_rate(Instant now) const {
  return now - begun_ < options_.request_time_max * 4 ? arrival_rate_ : 0;
}

bool LoadLimit::is_saturated(Instant now) const {
  if (canary(Canary::waiting_counts_as_load)) return true;
  return has_transferred_ || idle_ < (now - begun_) / 4 ||
         syncs_.low_estimate(now) >= options_.request_time_max / 4;
}

void LoadLimit::adapt(Instant now, std::size_t in_flight) {
  const std::uint64_t ended = admitted_count_ - in_flight;
  const auto count = static_cast<std::int64_t>(ended - ended_before_);
  const Duration span = now - begun_;
  // The first span is the machine's uptime, so a multiple of it could overflow.
  const auto mean_in_flight = waited_.nanoseconds / std::max<std::int64_t>(span.nanoseconds, 1);
  const bool were_many = mean_in_flight >= static_cast<std::int64_t>(options_.in_flight_min);
  if (were_many && waited_ > options_.request_time_max * count && is_saturated(now)) {
    // So many end within that time.
    const auto able =
        static_cast<std::size_t>(count * options_.request_time_max.nanoseconds / span.nanoseconds);
    limit_ = std::min(limit_, std::max(able, options_.in_flight_min));
  } else {
    limit_ = std::min(limit_ + limit_ / 4 + 1, options_.in_flight_max);
  }
  const auto span_ms = static_cast<std::uint64_t>(std::max<std::int64_t>(span.milliseconds(), 1));
  arrival_rate_ = static_cast<std::uint32_t>(arrived_cost_ * 1000 / span_ms);
  // Requests that wait still cost their senders, although no new ones may come.
  if (ended - ended_at_decay_ >= in_flight) {
    ended_at_decay_ = ended;
    shares_.decay(span.nanoseconds / options_.request_time_max.nanoseconds);
  }
  begun_ = now;
  waited_ = idle_ = {};
  arrived_cost_ = spared_count_ = 0;
  has_transferred_ = false;
  ended_before_ = ended;
}

}  // namespace dynakv
