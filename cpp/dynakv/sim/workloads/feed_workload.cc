#include "dynakv/sim/workloads/feed_workload.h"

#include <algorithm>
#include <array>
#include <string>
#include <utility>
#include <vector>

#include "dynakv/protocol/messages/client/get_reply.h"
#include "dynakv/protocol/storage/store_keys.h"
#include "dynakv/sim/workloads/listed_buckets.h"

namespace dynakv {
namespace {

constexpr std::size_t kConsumerCountMax = 3;
/// Above the IDs of the watchers.
constexpr std::uint64_t kFirstConsumerWatch = 1000;
constexpr Duration kNoticeTime = seconds(10);
constexpr Duration kMendTime = seconds(60);
constexpr Duration kCatchUpTimeMax = seconds(600);
/// A read may repair a key, and the consumer then has another change to follow.
constexpr int kComparisonCountMax = 5;

}  // namespace

void add_feeds(const Plan& plan, SimulationOptions& options) {
  if (!plan.has_feeds) return;
  list_buckets_of(plan, options);
  for (auto& [name, bucket] : options.buckets) {
    if (!bucket.is_single_partition) bucket.feed_bytes = kFeedBytesMin;
  }
}

void FeedWorkload::schedule() {
  std::vector<Bytes> buckets;
  for (const auto& [name, bucket] : simulation_.layout().buckets) {
    if (bucket.has_feed()) buckets.push_back(name);
  }
  Random random = Random(plan_.seed).stream("feeds");
  random.shuffle(buckets);
  buckets.resize(std::min(buckets.size(), kConsumerCountMax));
  for (const Bytes& bucket : buckets) add_consumer(bucket, random.stream(bucket));
}

void FeedWorkload::add_consumer(const Bytes& bucket, Random random) {
  const auto one_of = [&](std::array<std::uint32_t, 3> sizes) {
    return sizes.at(random.below(sizes.size()));
  };
  // A hostile network would drop a notice without ending its connection.
  const bool gets_notices = plan_.simulation.network.model == NetworkModel::stream;
  FeedConsumer& consumer = consumers_.emplace_back(
      simulation_, FeedConsumer::Setup{
                       .client = static_cast<int>(random.between(0, plan_.client_count - 1)),
                       .terms = {.bucket = bucket,
                                 .restarts = true,
                                 .limit = one_of({1, 8, 256}),
                                 .round_keys = one_of({4, 32, 1024}),
                                 .remembered_keys = one_of({2, 64, kFeedMemoryKeys}),
                                 .window = plan_.simulation.client.in_flight_max},
                       .watch = WatchId{gets_notices ? kFirstConsumerWatch + consumers_.size() : 0},
                       .start = std::bind_front(&FeedWorkload::start, this)});
  const auto any_time = [&] { return Instant{random.between(0, plan_.length.nanoseconds - 1)}; };
  for (std::int64_t left = random.between(1, 6); left > 0; --left) {
    simulation_.at(any_time(), [&consumer] { consumer.resume(); });
    if (random.chance(1, 2)) simulation_.at(any_time(), [&consumer] { consumer.kill(); });
  }
  consumer.on_applied = [this, &consumer, random](const FeedBatch&) mutable {
    if (!is_healed_ && random.chance(1, 40)) consumer.resume();
  };
}

void FeedWorkload::start(int client, AnyOperation operation, FeedConsumer::Continuation then) {
  // It may end at once, so it is known before it starts.
  pending_[simulation_.next_operation()] = std::move(then);
  simulation_.start(client, std::move(operation));
}

bool FeedWorkload::take(const Reply& reply) {
  const auto own = pending_.extract(reply.operation);
  if (own) own.mapped()(reply.outcome);
  return !own.empty();
}

bool FeedWorkload::wake(WatchId watch) {
  for (FeedConsumer& consumer : consumers_) {
    if (consumer.setup().watch == watch) consumer.wake();
  }
  return to_number(watch) >= kFirstConsumerWatch;
}

bool FeedWorkload::lags(const FeedConsumer& consumer) const {
  if (!consumer.awaits_notice() || !consumer.saved_cursor()) return false;
  for (const auto& [member, position] : consumer.saved_cursor()->positions) {
    const int host = simulation_.host_of(member);
    if (host < 0 || !simulation_.node(host).is_running()) continue;
    for (const JournalState& journal : simulation_.node(host).core().journals()) {
      if (journal.bucket == consumer.setup().terms.bucket && journal.end != position.offset) {
        return true;
      }
    }
  }
  return false;
}

void FeedWorkload::check_notices() {
  is_healed_ = true;
  const auto is_clog = [this](const PlannedFault& fault) {
    return fault.kind == FaultKind::clog && fault.at + fault.lasts > simulation_.now();
  };
  const bool can_notify = std::ranges::none_of(plan_.faults, is_clog);
  for (FeedConsumer& consumer : consumers_) {
    if (can_notify && !simulation_.run_until([&] { return !lags(consumer); }, kNoticeTime)) {
      oracle_.report("I50", "the consumer of " + consumer.setup().terms.bucket +
                                " waits for a notice, but a journal has more entries");
    }
    consumer.kill();
  }
  simulation_.run_until([this] { return pending_.empty(); }, kCatchUpTimeMax);
}

std::set<SimKey> FeedWorkload::keys_of(const FeedConsumer& consumer) const {
  std::set<SimKey> keys;
  for (const auto& [key, object] : consumer.copy()) keys.insert(key);
  for (const int node : simulation_.node_hosts()) {
    for (const auto& record : simulation_.node(node).disk().written().written(Space::objects)) {
      const auto parts = parse_object_key(record.first);
      if (parts && bucket_of_keyspace(parts->bucket) == consumer.setup().terms.bucket &&
          !is_collection_head(parts->bucket, parts->key)) {
        keys.insert({Bytes(parts->key), Bytes(parts->bucket)});
      }
    }
  }
  return keys;
}

std::map<SimKey, std::string> FeedWorkload::differences(const FeedConsumer& consumer,
                                                        const std::set<SimKey>& keys) {
  const OperationOptions options{.quorum = QuorumSize::majority(),
                                 .timeout = seconds(5),
                                 .mode = QuorumMode::strict,
                                 .read_repair = ReadRepair::blocking};
  const int client = consumer.setup().client;
  std::map<SimKey, std::string> found;
  for (const SimKey& key : keys) {
    std::optional<Body> outcome;
    start(client, GetOperation{key.bucket, key.name, options},
          [&outcome](const Body& body) { outcome = body; });
    DYNAKV_CHECK(simulation_.run_until([&] { return outcome.has_value(); }, kCatchUpTimeMax));
    const auto* got = outcome ? get_if<GetReply>(&*outcome) : nullptr;
    if (got == nullptr) continue;
    // The cluster may be ahead, and an expired value is no change until it is collected.
    const WallTime wall{std::max(
        simulation_.wall_of(simulation_.host_of_client(client)).milliseconds, got->time_ms)};
    const auto copied = consumer.copy().find(key);
    const std::string stored = shown_state_of(got->object, wall);
    const std::string shown =
        copied == consumer.copy().end() ? "" : shown_state_of(copied->second, wall);
    if (shown != stored) found[key] = "[" + printable(shown) + "], not [" + printable(stored) + "]";
  }
  return found;
}

void FeedWorkload::check_copy(FeedConsumer& consumer) {
  const Bytes& bucket = consumer.setup().terms.bucket;
  std::set<SimKey> keys;
  std::map<SimKey, std::string> differing;
  for (int i = 0; i < kComparisonCountMax && (i == 0 || !keys.empty()); ++i) {
    consumer.resume();
    const bool is_done =
        simulation_.run_until([&] { return consumer.is_caught_up(); }, kCatchUpTimeMax);
    consumer.kill();
    if (!is_done) {
      // A member that stays down, or a strong partition without its data, holds up any reader.
      if (!simulation_.all_ready() || plan_.exceeds_loss_budget) return;
      return oracle_.report(
          "liveness", "the consumer of " + bucket + " does not catch up: " + consumer.trouble());
    }
    differing = differences(consumer, i == 0 ? keys_of(consumer) : keys);
    keys.clear();
    for (const auto& [key, how] : differing) keys.insert(key);
  }
  for (const auto& [key, how] : differing) {
    oracle_.report("I50", "a consumer has " + printable(key.text()) + " as " + how);
  }
  if (consumer.went_back() && !plan_.may_lose_data()) {
    oracle_.report("I11",
                   "a feed took " + printable(consumer.went_back()->text()) + " back in time");
  }
}

void FeedWorkload::check_end() {
  if (consumers_.empty() || simulation_.newest_layout() == nullptr) return;
  if (oracle_.has_lasting_damage()) return;
  for (FeedConsumer& consumer : consumers_) {
    const Bytes& bucket = consumer.setup().terms.bucket;
    if (simulation_.newest_layout()->properties_of(bucket).has_feed()) check_copy(consumer);
  }
  simulation_.run_until([this] { return pending_.empty(); }, kCatchUpTimeMax);
  // These reads may be the first to meet a corrupt object, whose slot is then recovered.
  if (plan_.has(FaultKind::damage)) simulation_.run_for(kMendTime);
}

}  // namespace dynakv
