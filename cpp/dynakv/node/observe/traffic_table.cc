#include "dynakv/node/observe/traffic_table.h"

#include <algorithm>
#include <utility>

#include "dynakv/protocol/requests/admission/load_shares.h"

namespace dynakv {
namespace {

constexpr Duration kTrafficWindow = seconds(5);

void add_traffic(Traffic& sum, const Traffic& more) {
  sum.requests += more.requests;
  sum.bytes_received += more.bytes_received;
  sum.bytes_sent += more.bytes_sent;
}

}  // namespace

std::uint64_t TrafficTable::Row::recent_cost() const {
  const Traffic& before = at_previous_start;
  return total.requests - before.requests +
         cost_of_bytes(total.bytes_received + total.bytes_sent - before.bytes_received -
                       before.bytes_sent);
}

TrafficTable::Place TrafficTable::add_request(Instant now, BytesView name, std::size_t bytes) {
  if (now - followed_at_ >= seconds(1)) follow(now);
  if (rows_[last_].total.name != name) last_ = row_for(name, 1 + cost_of_bytes(bytes));
  Traffic& total = rows_[last_].total;
  ++total.requests;
  total.bytes_received += bytes;
  return {last_, rows_[last_].generation};
}

std::uint8_t TrafficTable::row_for(BytesView name, std::uint64_t cost) {
  if (const auto at = places_.find(name); at != places_.end()) return at->second;
  if (rows_.size() <= kTrafficNameCountMax) {
    rows_.push_back({.total = {Bytes(name)}});
    return places_[Bytes(name)] = static_cast<std::uint8_t>(rows_.size() - 1);
  }
  if (name != candidate_ && cost > candidate_lead_) {
    candidate_ = name;
    candidate_lead_ = cost - candidate_lead_;
  } else {
    candidate_lead_ = name == candidate_ ? candidate_lead_ + cost : candidate_lead_ - cost;
  }
  return 0;
}

void TrafficTable::promote_candidate() {
  if (candidate_lead_ == 0) return;
  const auto quietest =
      std::ranges::min_element(rows_.begin() + 1, rows_.end(), {}, &Row::recent_cost);
  if (quietest->recent_cost() >= candidate_lead_) return;
  add_traffic(rows_.front().total, quietest->total);
  add_traffic(rows_.front().at_start, quietest->at_start);
  add_traffic(rows_.front().at_previous_start, quietest->at_previous_start);
  places_.erase(quietest->total.name);
  places_[candidate_] = static_cast<std::uint8_t>(quietest - rows_.begin());
  *quietest = {.total = {std::exchange(candidate_, {})}, .generation = quietest->generation + 1};
  candidate_lead_ = 0;
}

void TrafficTable::follow(Instant now) {
  followed_at_ = now;
  if (now - started_at_ >= kTrafficWindow) {
    const bool is_recent = now - started_at_ < kTrafficWindow * 2;
    for (Row& row : rows_) {
      row.at_previous_start = is_recent ? row.at_start : row.total;
      row.at_start = row.total;
    }
    previous_started_at_ = is_recent ? started_at_ : now;
    started_at_ = is_recent ? started_at_ + kTrafficWindow : now;
  }
  promote_candidate();
}

std::vector<Traffic> TrafficTable::totals() const {
  std::vector<Traffic> totals;
  for (const auto& [name, place] : places_) {
    if (rows_[place].total.requests != 0) totals.push_back(rows_[place].total);
  }
  return totals;
}

std::vector<Traffic> TrafficTable::rates(Instant now) {
  if (now - followed_at_ >= seconds(1)) follow(now);
  const auto span_ms =
      static_cast<std::uint64_t>(std::max(now - previous_started_at_, seconds(1)).milliseconds());
  std::vector<Traffic> rates;
  for (const Row& row : rows_) {
    if (row.recent_cost() == 0) continue;
    const auto rate = [&](std::uint64_t Traffic::*count) {
      return (row.total.*count - row.at_previous_start.*count) * 60'000 / span_ms;
    };
    rates.push_back({row.total.name, rate(&Traffic::requests), rate(&Traffic::bytes_received),
                     rate(&Traffic::bytes_sent)});
  }
  return rates;
}

}  // namespace dynakv
