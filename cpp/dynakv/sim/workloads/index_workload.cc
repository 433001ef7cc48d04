#include "dynakv/sim/workloads/index_workload.h"

#include <string>
#include <utility>
#include <vector>

#include "dynakv/domain/index/index_entries.h"
#include "dynakv/domain/layout/bucket_indexes.h"
#include "dynakv/protocol/messages/client/scan_messages.h"
#include "dynakv/sim/oracle/index_drift.h"
#include "dynakv/sim/workloads/listed_buckets.h"

namespace dynakv {
namespace {

constexpr BytesView kConstantIndex = "all";
constexpr BytesView kChangingIndex = "some,all";
constexpr std::uint32_t kEntriesPerPage = 7;
constexpr int kQueriesPerBucket = 8;
/// A build that has met corruption waits for 30 s.
constexpr int kLastQueryTries = 20;
constexpr Duration kLastQueryPause = seconds(5);
constexpr Duration kLastQueryMax = seconds(600);

bool parse_as_record(BytesView value, JsonEvents& events) {
  events.reset();
  events.begin(true);
  events.name("all");
  events.scalar({JsonScalar::Type::is_true, {}});
  events.name("some");
  events.begin(false);
  for (std::uint32_t bits = crc32c(value); bits % 4 != 0; bits /= 16) {
    events.scalar({JsonScalar::Type::number, std::to_string(bits % 16)});
  }
  events.end();
  events.end();
  return true;
}

}  // namespace

void add_indexes(const Plan& plan, SimulationOptions& options) {
  if (!plan.has_indexes) return;
  list_buckets_of(plan, options);
  options.parse_json = parse_as_record;
  if (Random(plan.seed).stream("index builds").chance(1, 2)) {
    options.protocol.indexes = {.object_count = 1, .interval = milliseconds(20)};
  }
}

void IndexWorkload::schedule() {
  if (!plan_.has_indexes) return;
  Random random = Random(plan_.seed).stream("indexes");
  const auto time_within = [&](std::int64_t parts) {
    return Instant{random.between(0, plan_.length.nanoseconds / parts - 1)};
  };
  for (const auto& listed : simulation_.layout().buckets) {
    const Bytes& bucket = listed.first;
    if (bucket == kOtherBuckets) continue;
    const auto client = static_cast<int>(random.between(0, plan_.client_count - 1));
    simulation_.at(time_within(3), [=, this] { toggle(client, bucket, kConstantIndex); });
    for (std::int64_t left = random.between(1, 3); left > 0; --left) {
      simulation_.at(time_within(1), [=, this] { toggle(client, bucket, kChangingIndex); });
    }
    for (int i = 0; i < kQueriesPerBucket; ++i) {
      simulation_.at(time_within(1), [=, this] { begin(client, bucket, i % 2 == 1); });
    }
    simulation_.at(time_within(1), [this] { check_disks(); });
  }
}

void IndexWorkload::toggle(int client, const Bytes& bucket, BytesView index) {
  const Layout* present = simulation_.session(client).layout();
  if (present == nullptr || !present->buckets.contains(bucket)) return;
  const bool exists = find_index(*present, bucket, index) != nullptr;
  const auto next = (exists ? without_index : with_index)(*present, bucket, index);
  if (!next) return;
  pending_.emplace(simulation_.next_operation(), std::nullopt);
  simulation_.start(client, StatusOperation{.next_layout = encode_layout(*next)});
}

void IndexWorkload::begin(int client, const Bytes& bucket, bool is_reversed) {
  ++running_count_;
  ask({.client = client,
       .question = {.bucket = bucket,
                    .count_max = kEntriesPerPage,
                    .entries = {Bytes(kConstantIndex), "\x01", "\xff", is_reversed}},
       .begun = simulation_.now()});
}

void IndexWorkload::ask(Query query) {
  const int client = query.client;
  ScanOperation page{query.question, {.timeout = seconds(2)}};
  // It may end at once, so it is known before it starts.
  pending_.emplace(simulation_.next_operation(), std::move(query));
  simulation_.start(client, std::move(page));
}

bool IndexWorkload::take(const Reply& reply) {
  auto own = pending_.extract(reply.operation);
  if (!own || !own.mapped()) return !own.empty();
  if (const auto* page = get_if<ScanReply>(&reply.outcome)) {
    take_page(std::move(*own.mapped()), *page);
  } else {
    refusal_ = get_as<ErrorReply>(reply.outcome).error.message;
    --running_count_;
  }
  return true;
}

void IndexWorkload::take_page(Query query, const ScanReply& page) {
  ScanQuestion& question = query.question;
  for (const auto& [entry] : page.names) {
    if (!question.from.empty() && !question.entries.precedes(question.from, entry)) {
      oracle_.report("I52", "a page listed " + printable(entry) + " out of order");
    }
    question.from = entry;
    query.keys.emplace(key_of_entry(entry));
  }
  if (!page.next.empty()) {
    question.from = page.next;
    // The next page may be ready at once, but not within the reply with this one.
    simulation_.at(simulation_.now(), [this, next = std::move(query)] { ask(next); });
    return;
  }
  refusal_.clear();
  --running_count_;
  for (int number = 0; number < plan_.key_count; ++number) {
    const SimKey key = key_of(plan_, number);
    if (key.bucket == question.bucket && !query.keys.contains(key.name) &&
        oracle_.must_be_listed(key, query.begun)) {
      oracle_.report("I52", "a query missed " + key.text() + ", which was there before it began");
    }
  }
}

void IndexWorkload::check_disks() {
  const bool may_have_leftovers = plan_.has(FaultKind::damage);
  for (const int host : simulation_.node_hosts()) {
    SimNode& node = simulation_.node(host);
    const std::string drift = index_drift(node.disk(), parse_as_record, may_have_leftovers);
    if (!drift.empty()) oracle_.report("I51", node.name() + " " + drift);
  }
}

void IndexWorkload::check_end() {
  if (!plan_.has_indexes || simulation_.newest_layout() == nullptr) return;
  const auto await_all = [this] {
    simulation_.run_until([this] { return pending_.empty() && running_count_ == 0; },
                          kLastQueryMax);
  };
  await_all();
  const Layout layout = *simulation_.newest_layout();
  for (const auto& [bucket, indexes] : layout.indexes) {
    if (find_index(layout, bucket, kConstantIndex) == nullptr) continue;
    for (int i = 0; i < kLastQueryTries && (i == 0 || !refusal_.empty()); ++i) {
      if (i > 0) simulation_.run_for(kLastQueryPause);
      begin(0, bucket, false);
      await_all();
    }
    const bool may_refuse =
        oracle_.has_lasting_damage() || plan_.exceeds_loss_budget || !simulation_.all_ready();
    if (!refusal_.empty() && !may_refuse) {
      oracle_.report("liveness", "a healed cluster refuses a query of " + bucket + ": " + refusal_);
    }
  }
  check_disks();
}

}  // namespace dynakv
