#include "dynakv/sim/run/thin_link.h"

#include <algorithm>
#include <array>
#include <map>
#include <string>
#include <utility>

namespace dynakv {
namespace {

enum class LinkEvent : std::uint8_t { none, burst, overload, large_value, outage, wipe, lost_site };
struct LinkEventRow {
  const char* name;
  /// Bytes on the link for 100 that have to cross it.
  std::int64_t percent_max;
};
constexpr std::array<LinkEventRow, 7> kLinkEvents{{{"steady writes", 130},
                                                   {"a burst", 150},
                                                   {"an overload", 150},
                                                   {"a large value", 150},
                                                   {"an outage", 200},
                                                   {"a wiped node", 130},
                                                   {"a wiped datacenter", 150}}};
constexpr std::int64_t kCopiesPerDatacenter = 3;
/// The steady load, as a share of the link.
constexpr std::int64_t kSteadyPercent = 40;
/// The share of the link that a backlog must use, after the time that it may need to start.
constexpr std::int64_t kDrainPercent = 60;
constexpr Duration kDrainStart = seconds(6);
constexpr Duration kLocalPutMax = milliseconds(50);
/// For gossip, probes and comparisons, in each second and for each node.
constexpr std::int64_t kUpkeepBytes = 4000;

SimulationOptions thin_link_options(Random& random) {
  SimulationOptions options{.node_count = random.chance(2, 3) ? 6 : 10};
  options.seed = random.next();
  options.zones = {"near/r1", "far/r1"};
  options.defaults.n = 2 * kCopiesPerDatacenter;
  options.defaults.r = options.defaults.w = QuorumSize::majority();
  options.network.orders_simultaneous = true;
  options.network.distance = milliseconds(random.between(1, 100));
  options.network.shared_bytes_per_second = random.between(500'000, 1'500'000);
  return options;
}

class ThinLinkRun {
 public:
  explicit ThinLinkRun(std::uint64_t seed)
      : random_(Random(seed).stream("thin link")), simulation_(thin_link_options(random_)) {
    for (const int node : simulation_.node_hosts()) (node % 2 == 0 ? near_ : far_).push_back(node);
  }

  std::vector<Violation> run() {
    simulation_.add_client("near");
    simulation_.run_for(seconds(3));
    simulation_.on_reply = [this](int, const Reply& reply) { take(reply); };
    write_for(seconds(5), kSteadyPercent);
    cause_event();
    await_drain();
    // What was left in a queue, or is repaired twice, shows now.
    write_for(seconds(5), kSteadyPercent);
    await_drain();
    const std::int64_t upkeep = simulation_.now().nanoseconds / seconds(1).nanoseconds *
                                kUpkeepBytes * simulation_.node_count();
    const auto carried = static_cast<std::int64_t>(simulation_.network().counters().shared_bytes);
    check("bytes for 100 written", (carried - upkeep) * 100 / owed_bytes_, row().percent_max);
    const auto windows = static_cast<std::int64_t>(near_.size() * far_.size()) * 320'000;
    check("queued bytes", queued_max_, windows + rate() + largest_bytes_);
    check("ms for a local put", slowest_.milliseconds(), kLocalPutMax.milliseconds());
    check("failed puts", failed_count_, 0);
    return std::move(violations_);
  }

 private:
  const LinkEventRow& row() const { return kLinkEvents.at(static_cast<std::size_t>(event_)); }
  std::int64_t rate() const { return simulation_.options().network.shared_bytes_per_second; }

  void cause_event() {
    switch (event_) {
      case LinkEvent::none:
        return;
      case LinkEvent::burst:
        return write_for(milliseconds(200), 5000);
      case LinkEvent::overload:
        return write_for(seconds(10), 200);
      case LinkEvent::large_value:
        return put(rate() * 4);
      case LinkEvent::outage:
        simulation_.partition(near_, far_);
        write_for(seconds(15), kSteadyPercent);
        return simulation_.heal();
      case LinkEvent::wipe:
        return wipe({far_.front()});
      case LinkEvent::lost_site:
        wipe(far_);
        // Each of its owners copies for itself.
        owed_bytes_ += kCopiesPerDatacenter * written_bytes_;
    }
  }

  void wipe(const std::vector<int>& nodes) {
    write_for(seconds(10), kSteadyPercent);
    await_drain();
    for (const int node : nodes) simulation_.wipe(node);
    // An empty node takes over its name once the others have given up on it.
    simulation_.run_for(seconds(20));
    for (const int node : nodes) DYNAKV_CHECK(simulation_.restart(node).has_value());
  }

  void write_for(Duration time, std::int64_t percent) {
    const Duration interval = seconds(value_bytes_ * 100) / (rate() * percent);
    for (const Instant end = simulation_.now() + time; simulation_.now() < end;) {
      put(value_bytes_);
      run_for(interval);
    }
  }

  void put(std::int64_t bytes) {
    written_bytes_ += bytes;
    owed_bytes_ += bytes;
    largest_bytes_ = std::max(largest_bytes_, bytes);
    begun_[simulation_.next_operation()] = simulation_.now();
    simulation_.start(0, WriteOperation{.bucket = Bytes(kDefaultBucket),
                                        .key = std::to_string(++key_count_),
                                        .value = Bytes(static_cast<std::size_t>(bytes), 'v'),
                                        .options = {.quorum = QuorumSize::local_majority()}});
  }

  void take(const Reply& reply) {
    slowest_ = std::max(slowest_, simulation_.now() - begun_.extract(reply.operation).mapped());
    failed_count_ += get_if<ErrorReply>(&reply.outcome) != nullptr ? 1 : 0;
  }

  void run_for(Duration time) {
    simulation_.run_for(time);
    const auto queued = static_cast<std::int64_t>(simulation_.network().queued_bytes());
    // Each recovering node has windows of its own.
    if (event_ != LinkEvent::lost_site) queued_max_ = std::max(queued_max_, queued);
  }

  std::int64_t total(const std::vector<int>& nodes, const std::string& counter) {
    std::uint64_t sum = 0;
    for (const int node : nodes) sum += simulation_.node(node).core().counters()[counter];
    return static_cast<std::int64_t>(sum);
  }

  void await_drain() {
    const auto missing = [this] { return kCopiesPerDatacenter * key_count_ - total(far_, "keys"); };
    const std::int64_t shared_by = event_ == LinkEvent::lost_site ? 1 : kCopiesPerDatacenter;
    const std::int64_t backlog = missing() * value_bytes_ / shared_by + largest_bytes_;
    const Duration allowed = kDrainStart + seconds(backlog) / (rate() * kDrainPercent / 100);
    const Instant start = simulation_.now();
    while (simulation_.now() < start + allowed * 4 &&
           (missing() > 0 || total(near_, "hints_pending") > 0)) {
      run_for(milliseconds(250));
    }
    check("ms to catch up", (simulation_.now() - start).milliseconds(), allowed.milliseconds());
  }

  void check(const std::string& unit, std::int64_t found, std::int64_t limit) {
    if (found <= limit) return;
    const NetworkOptions& network = simulation_.options().network;
    violations_.push_back(
        {"I43",
         "with " + std::string(row().name) + " on " + std::to_string(simulation_.node_count()) +
             " nodes, " + std::to_string(rate()) + " bytes/s and a distance of " +
             std::to_string(network.distance.milliseconds()) + " ms: " + std::to_string(found) +
             " " + unit + ", more than " + std::to_string(limit),
         simulation_.now()});
  }

  Random random_;
  Simulation simulation_;
  LinkEvent event_ = static_cast<LinkEvent>(random_.below(kLinkEvents.size()));
  std::int64_t value_bytes_ = random_.between(10'000, 40'000);
  std::vector<int> near_;
  std::vector<int> far_;
  std::map<OperationId, Instant> begun_;
  std::int64_t key_count_ = 0;
  std::int64_t written_bytes_ = 0;
  /// What has to cross the link.
  std::int64_t owed_bytes_ = 0;
  std::int64_t largest_bytes_ = 0;
  std::int64_t queued_max_ = 0;
  std::int64_t failed_count_ = 0;
  Duration slowest_;
  std::vector<Violation> violations_;
};

}  // namespace

std::vector<Violation> check_thin_link(std::uint64_t seed) { return ThinLinkRun(seed).run(); }

}  // namespace dynakv
