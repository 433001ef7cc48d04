#include "dynakv/sim/workloads/bucket_clearer.h"

#include <algorithm>
#include <array>
#include <string>
#include <utility>

#include "dynakv/domain/layout/bucket_clears.h"
#include "dynakv/domain/layout/next_layout.h"

namespace dynakv {
namespace {

constexpr int kClearedKeyCount = 8;
constexpr int kAccessesPerClear = 40;
constexpr Duration kFinalClearedReadTime = seconds(5);
/// Two clients share the work, so that each session meets its keys again.
constexpr int kClearingClientsMax = 2;

Bytes cleared_key(int number) { return "c" + std::to_string(number); }

/// Odd keys are used in sessions. Even keys are written blindly, so every value must stay.
FlowId cleared_flow(int client, int key) {
  return static_cast<FlowId>(key % 2 == 1 ? client + 1 : 0);
}

}  // namespace

void BucketClearer::schedule() {
  Random random = Random(plan_.seed).stream("cleared bucket");
  for (const Instant at : plan_.clears) {
    const auto client = static_cast<int>(random.between(0, plan_.client_count - 1));
    const bool is_drop = random.chance(1, 2);
    simulation_.at(at, [this, client, is_drop] { clear(client, is_drop); });
    const Instant create_at = at + milliseconds(random.between(10, 1000));
    if (random.chance(1, 4)) simulation_.at(create_at, [this, client] { create(client); });
    for (int i = 0; i < kAccessesPerClear; ++i) schedule_access(at, random);
  }
}

void BucketClearer::schedule_access(Instant clear_at, Random& random) {
  // Some are in flight during the clear; others leave hints before it, or follow it.
  constexpr std::array<std::int64_t, 3> kSpreadsMs{30, 500, 8000};
  const std::int64_t spread_ms = kSpreadsMs[random.below(kSpreadsMs.size())];
  const Instant at = std::clamp(clear_at + milliseconds(random.between(-spread_ms, spread_ms)),
                                Instant{}, Instant{} + plan_.length);
  const int client_count = std::min(plan_.client_count, kClearingClientsMax);
  const auto client = static_cast<int>(random.between(0, client_count - 1));
  const auto key = static_cast<int>(random.below(kClearedKeyCount));
  const checks::ClearedAccess access{
      .key = cleared_key(key),
      .value = random.chance(2, 3) ? "cleared " + std::to_string(++value_count_) : Bytes(),
      .flow = cleared_flow(client, key)};
  simulation_.at(at, [this, client, access] { start(client, access); });
}

void BucketClearer::clear(int client, bool is_drop) {
  const Layout* present = simulation_.session(client).layout();
  if (present != nullptr) propose(client, with_clear(*present, {Bytes(kClearedBucket), is_drop}));
}

void BucketClearer::create(int client) {
  const Layout* present = simulation_.session(client).layout();
  if (present == nullptr || present->buckets.contains(kClearedBucket)) return;
  BucketProperties properties = present->defaults();
  const bool is_lww = properties.kind == ObjectKind::last_write_wins;
  properties.kind = is_lww ? ObjectKind::siblings : ObjectKind::last_write_wins;
  propose(client, with_bucket(*present, Bytes(kClearedBucket), properties));
}

void BucketClearer::propose(int client, const Result<Layout>& next) {
  if (!next) return;
  pending_.emplace(simulation_.next_operation(), std::nullopt);
  simulation_.start(client, StatusOperation{.next_layout = encode_layout(*next)});
}

void BucketClearer::start(int client, checks::ClearedAccess access) {
  if (const Layout* known = simulation_.session(client).layout()) {
    access.cleared = known->clears.version_of(kClearedBucket);
  }
  OperationOptions options{.flow = access.flow};
  if (access.is_final) {
    options.quorum = QuorumSize::all();
    options.timeout = kFinalClearedReadTime;
  }
  SimOperation operation = GetOperation{Bytes(kClearedBucket), access.key, options};
  if (!access.value.empty()) {
    operation = WriteOperation{.bucket = Bytes(kClearedBucket),
                               .key = access.key,
                               .value = access.value,
                               .options = options};
  }
  // It may end at once, so it is known before it starts.
  pending_.emplace(simulation_.next_operation(), std::move(access));
  simulation_.start(client, std::move(operation));
}

bool BucketClearer::take(const Reply& reply) {
  const auto own = pending_.extract(reply.operation);
  if (!own) return false;
  if (const auto& access = own.mapped()) oracle_.cleared_access_ended(*access, reply);
  return true;
}

void BucketClearer::read_at_end() {
  if (plan_.clears.empty()) return;
  for (int client = 0; client < std::min(plan_.client_count, kClearingClientsMax); ++client) {
    for (int key = 0; key < kClearedKeyCount; ++key) {
      start(client, {.key = cleared_key(key), .flow = cleared_flow(client, key), .is_final = true});
      simulation_.run_until([this] { return pending_.empty(); }, kFinalClearedReadTime * 2);
    }
  }
}

}  // namespace dynakv
