#include "dynakv/sim/cluster/sim_network.h"
#include "dynakv/protocol/messages/membership/health_messages.h"
#include "dynakv/sim/sim_sometimes.h"

#include <algorithm>

namespace dynakv {
namespace {

/// A slow host's messages still arrive within a request's life, more or less.
constexpr Duration kSlowDelayMax = seconds(5);
constexpr Duration kLateMax = seconds(1);
constexpr std::size_t kPacketBytes = 1500;

}  // namespace

Duration exponential(Random& random, Duration mean) {
  // -log2(u) by the position of the highest bit with a linear part behind it: the same on every
  // machine, which a floating-point logarithm is not. ln 2 is about 6931/10000.
  const std::uint64_t u = random.next() | 1;
  int zeros = 0;
  while (((u >> (63 - zeros)) & 1) == 0) ++zeros;
  const std::uint64_t rest = zeros == 63 ? 0 : (u << (zeros + 1)) >> 48;
  const std::int64_t log2_q16 =
      (static_cast<std::int64_t>(zeros + 1) << 16) - static_cast<std::int64_t>(rest);
  const std::int64_t capped = std::min<std::int64_t>(log2_q16, std::int64_t{23} << 16);
  return {mean.nanoseconds / 65536 * capped / 10000 * 6931};
}

SimNetwork::Link& SimNetwork::link(int from, int to) {
  const auto sender = static_cast<std::size_t>(from);
  const auto receiver = static_cast<std::size_t>(to);
  if (sender >= links_.size()) links_.resize(sender + 1);
  auto& row = links_[sender];
  if (receiver >= row.size()) row.resize(std::max(receiver + 1, links_.size()));
  std::optional<Link>& way = row[receiver];
  if (!way) way = Link(random_.stream("link", std::uint64_t{sender} * 100003 + receiver));
  return *way;
}

Duration SimNetwork::draw_delay(int from, int to, Random& random) {
  Duration delay = options_.delay_min + exponential(random, options_.delay_mean);
  const bool is_far = options_.distance > Duration{} && datacenters_[from] != datacenters_[to];
  if (is_far) delay = delay + options_.distance;
  if (options_.late_permille > 0 && random.chance(options_.late_permille, 1000)) {
    delay = delay + Duration{random.between(0, kLateMax.nanoseconds)};
  }
  std::int64_t factor = 1;
  if (const auto at = slowness_.find(from); at != slowness_.end()) factor = at->second;
  if (const auto at = slowness_.find(to); at != slowness_.end()) {
    factor = std::max(factor, at->second);
  }
  return factor == 1 ? delay : std::min(delay * factor, std::max(delay, kSlowDelayMax));
}

Instant SimNetwork::put_on(Link& way, std::size_t bytes) {
  const Instant now = events_.now();
  if (options_.bytes_per_second == 0) return now;
  sometimes(SimSometimes::link_was_busy, way.busy_until > now);
  const std::int64_t takes =
      static_cast<std::int64_t>(bytes) * 1'000'000'000 / options_.bytes_per_second;
  way.busy_until = std::max(now, way.busy_until) + Duration{takes};
  return way.busy_until;
}

void SimNetwork::send(int from, const NodeId& sender, int to, std::shared_ptr<const Bytes> frame,
                      bool ends_with_process, bool is_bulk) {
  Link& way = link(from, to);
  Cargo cargo{sender,  std::move(frame), ends_with_process,
              is_bulk, way.epoch,        ends_[from] + ends_[to]};
  ++counters_.sent;
  counters_.bytes += cargo.frame->size();
  if (counters_.sent == lost_number_) {
    ++counters_.lost;
    return;
  }
  if (counters_.sent == repeated_number_) {
    ++counters_.repeated;
    enqueue(from, to, cargo);
  }
  if (options_.model == NetworkModel::hostile) {
    if (way.random.chance(options_.loss_permille, 1000)) {
      ++counters_.lost;
      return;
    }
    if (way.random.chance(options_.repeat_permille, 1000)) {
      ++counters_.repeated;
      sometimes(SimSometimes::frame_repeated);
      enqueue(from, to, cargo);
    }
  }
  enqueue(from, to, std::move(cargo));
}

SharedLink* SimNetwork::shared_link(int from, int to) {
  if (options_.shared_bytes_per_second == 0) return nullptr;
  const std::pair ends(datacenters_[from], datacenters_[to]);
  if (ends.first == ends.second) return nullptr;
  const auto announce = [this](SharedLink::Connection hosts) {
    events_.schedule_in(options_.distance,
                        [this, hosts] { announce_transfer(hosts.first, hosts.second); });
  };
  return &shared_links_.try_emplace(ends, events_, options_.shared_bytes_per_second, announce)
              .first->second;
}

std::size_t SimNetwork::queued_bytes() const {
  std::size_t bytes = 0;
  for (const auto& [ends, shared] : shared_links_) bytes += shared.queued_bytes();
  return bytes;
}

void SimNetwork::enqueue(int from, int to, Cargo cargo) {
  SharedLink* shared = shared_link(from, to);
  if (shared == nullptr) return carry(from, to, std::move(cargo), link(from, to));
  // TCP soon stops sending into a partition.
  const std::size_t bytes = is_blocked(from, to) ? 0 : cargo.frame->size();
  counters_.shared_bytes += bytes;
  shared->send({from, to}, {bytes, cargo.is_bulk,
                            [this, from, to, cargo] { carry(from, to, cargo, link(from, to)); }});
}

void SimNetwork::announce_transfer(int from, int to) {
  const bool flows = !is_blocked(from, to) && link(from, to).clogged_until <= events_.now();
  if (flows && on_transfer) on_transfer(from, to);
}

void SimNetwork::watch_transfer(int from, int to, Duration delay) {
  link(from, to).is_watched = true;
  events_.schedule_in(delay, [this, from, to] {
    link(from, to).is_watched = false;
    if (!is_busy(from, to)) return;
    watch_transfer(from, to, TransferNotice::kInterval);
    announce_transfer(from, to);
  });
}

void SimNetwork::carry(int from, int to, Cargo cargo, Link& way) {
  Instant arrival =
      put_on(way, cargo.frame->size()) + draw_delay(from, to, way.random) + way.added_delay;
  // A single packet arrives at once.
  if (!way.is_watched && cargo.frame->size() > kPacketBytes &&
      way.busy_until > events_.now() + TransferNotice::kFirstAfter) {
    watch_transfer(from, to, TransferNotice::kFirstAfter);
  }
  arrival = std::max(arrival, way.clogged_until);
  const bool is_stream = options_.model == NetworkModel::stream;
  if (is_stream) {
    arrival = std::max(arrival, way.last_arrival + Duration{options_.orders_simultaneous ? 1 : 0});
    way.last_arrival = arrival;
  }
  events_.schedule(arrival, [this, from, to, is_stream, cargo = std::move(cargo)] {
    const bool came_too_late = cargo.ends_with_process && ends_[from] + ends_[to] != cargo.ends;
    sometimes(SimSometimes::late_request_lost, came_too_late && !is_stream);
    if (is_blocked(from, to) || (is_stream && link(from, to).epoch != cargo.epoch) ||
        came_too_late) {
      ++counters_.lost;
      const bool in_partition = is_blocked(from, to);
      sometimes(SimSometimes::frame_lost_in_partition, in_partition);
      sometimes(SimSometimes::frame_lost_with_connection, !in_partition);
      return;
    }
    ++counters_.delivered;
    deliver_(to, from, cargo.sender, *cargo.frame);
  });
}

void SimNetwork::reset(int from, int to) {
  Link& way = link(from, to);
  ++way.epoch;
  if (SharedLink* shared = shared_link(from, to)) shared->reset({from, to});
  way.last_arrival = way.busy_until = events_.now();
}

void SimNetwork::set_blocked(int from, int to, bool blocked) {
  if (blocked) {
    blocked_[{from, to}] = true;
  } else {
    blocked_.erase({from, to});
  }
}

void SimNetwork::clog(int from, int to, Instant until) {
  Link& way = link(from, to);
  way.clogged_until = std::max(way.clogged_until, until);
}

}  // namespace dynakv
