#include "dynakv/sim/workloads/typed_workload.h"

#include <algorithm>
#include <array>
#include <string>

#include "dynakv/domain/object/object_format.h"
#include "dynakv/domain/object/observation.h"
#include "dynakv/domain/object/typed_operation.h"
#include "dynakv/domain/object/typed_value.h"
#include "dynakv/protocol/messages/client/write_reply.h"
#include "dynakv/protocol/messages/client/write_request.h"

namespace dynakv {
namespace {

using TypedKind = checks::TypedRecord::Kind;
using TypedOutcome = checks::TypedRecord::Outcome;

/// A key's name begins with its use: a counter, a map with a counter, a counter that expires, a
/// set.
constexpr std::array<BytesView, 5> kTypedFamilies{"c", "m", "e", "s", "s"};
constexpr std::array<BytesView, checks::kMembersPerSet> kTypedMembers{"a", "b", "c"};
constexpr BytesView kCounterField = "n";
constexpr Duration kTypedCheckTime = seconds(5);
/// A fresh set now and then keeps histories short, and preserves what an error did to the old one.
constexpr int kOperationsPerSet = 40;

bool is_set_key(BytesView key) { return key.starts_with('s'); }

TypedOperation typed_operation_for(BytesView key, const checks::TypedRecord& record) {
  const bool is_map = key.starts_with('m');
  const StepKind increment = is_map ? StepKind::increment_field : StepKind::increment;
  TypedOperation operation;
  const auto add = [&](StepKind kind, BytesView name, std::int64_t number) {
    operation.steps.push_back({kind, name, {}, number});
  };
  if (record.kind == TypedKind::increment) {
    add(increment, kCounterField, checks::amount_of_increment(record.item));
  } else if (record.kind == TypedKind::reset) {
    // Adding zero returns the value that the reset observes.
    if (!is_set_key(key)) add(increment, kCounterField, 0);
    add(is_map ? StepKind::remove_field : StepKind::clear, kCounterField, 0);
  } else if (record.kind == TypedKind::expire) {
    add(record.item > 0 ? StepKind::expire_in : StepKind::expire_at, {}, std::max(record.item, 1));
  } else {
    add(record.kind == TypedKind::add ? StepKind::add_member : StepKind::remove_member,
        kTypedMembers.at(static_cast<std::size_t>(record.item)), 0);
  }
  return operation;
}

/// As TypedRecord::shown. Coordinators drop what has expired, so a reply needs no clock.
std::int64_t shown_by_object(BytesView key, const Object& object, WallTime wall = {}) {
  const TypedValue value = read_typed(object, wall);
  if (!is_set_key(key)) {
    return value.cells.empty() ? 0 : saturated(value.cells.begin()->second.number().value_or(-1));
  }
  std::int64_t bits = 0;
  for (std::size_t i = 0; i < kTypedMembers.size(); ++i) {
    if (value.cells.contains(kTypedMembers[i])) bits |= std::int64_t{1} << i;
  }
  return bits;
}

/// Draws the operations on one family of keys, of which one is in use at a time.
class TypedFamily {
 public:
  explicit TypedFamily(Bytes prefix) : prefix_(std::move(prefix)) {}

  std::pair<Bytes, checks::TypedRecord> draw(Random& random) {
    const bool is_set = is_set_key(prefix_);
    if (used_ == (is_set ? kOperationsPerSet : checks::kIncrementsPerCounter)) {
      used_ = 0;
      ++generation_;
    }
    checks::TypedRecord record;
    const std::uint64_t choice = random.below(100);
    if (is_set) {
      ++used_;
      record.item = static_cast<int>(random.below(checks::kMembersPerSet));
      if (choice < 70) record.kind = choice < 42 ? TypedKind::add : TypedKind::remove;
      if (choice < 3) record.kind = TypedKind::reset;
    } else if (choice < 55) {
      record = {.kind = TypedKind::increment, .item = used_++};
    } else if (choice < 75 && prefix_.starts_with('e')) {
      record = {.kind = TypedKind::expire, .item = static_cast<int>(random.between(1, 3000))};
    } else if (choice < 75) {
      record.kind = TypedKind::reset;
    }
    return {prefix_ + "-" + std::to_string(generation_), record};
  }

 private:
  Bytes prefix_;
  int generation_ = 0;
  int used_ = 0;
};

}  // namespace

void TypedWorkload::schedule() {
  std::vector<TypedFamily> families;
  families.reserve(kTypedFamilies.size());
  for (const BytesView use : kTypedFamilies) {
    families.emplace_back(Bytes(use) + std::to_string(families.size()));
  }
  Random random = Random(plan_.seed).stream("typed operations");
  // Bursts on one key, 0.4 s apart on average, wrap around at the end of the run.
  std::int64_t at_us = 0;
  std::size_t family = 0;
  for (int i = 0; i < plan_.typed_operation_count; ++i) {
    const bool continues_burst = random.chance(3, 5);
    at_us += random.between(0, continues_burst ? 3'000 : 800'000);
    if (!continues_burst) family = static_cast<std::size_t>(random.below(families.size()));
    const auto client = static_cast<int>(random.below(static_cast<unsigned>(plan_.client_count)));
    simulation_.at(Instant{at_us * 1000 % plan_.length.nanoseconds},
                   [this, client, drawn = families[family].draw(random)] {
                     start(client, drawn.first, drawn.second, {});
                   });
  }
}

void TypedWorkload::begin_record(const Bytes& key, Record record, Duration timeout) {
  record.begun = simulation_.now();
  // No write is applied after its deadline (I28); the factor allows for clock drift.
  record.ended = record.begun + std::max(timeout, plan_.simulation.client.timeout) * 2;
  std::vector<Record>& history = histories_[key];
  // It may end at once, so it is known before it starts.
  pending_.emplace(simulation_.next_operation(), std::pair(key, history.size()));
  history.push_back(record);
}

void TypedWorkload::schedule_delete(const Bytes& key, const Object& read, std::int64_t shown) {
  Random random = Random(plan_.seed ^ reply_count_).stream("delete by context");
  const Instant at = simulation_.now() + milliseconds(random.between(0, 1500));
  if (random.chance(1, 2) || at >= Instant{} + plan_.length) return;
  const auto client = static_cast<int>(random.below(static_cast<unsigned>(plan_.client_count)));
  WriteOperation remove{.bucket = Bytes(kTypedBucket),
                        .key = key,
                        .kind = WriteKind::remove,
                        .has_context = true,
                        .context = read.context(),
                        .context_scope = context_scope(kTypedBucket, key),
                        .observation = encode_observation(observe_read(read, WallTime{}))};
  simulation_.at(at, [this, client, shown, remove = std::move(remove)] {
    begin_record(remove.key, {.kind = TypedKind::reset_by_context, .observed = shown}, {});
    simulation_.start(client, remove);
  });
}

void TypedWorkload::start(int client, const Bytes& key, Record record,
                          const OperationOptions& options) {
  begin_record(key, record, options.timeout);
  if (record.kind == TypedKind::read) {
    simulation_.start(client, GetOperation{Bytes(kTypedBucket), key, options});
    return;
  }
  simulation_.start(
      client, WriteOperation{.bucket = Bytes(kTypedBucket),
                             .key = key,
                             .kind = WriteKind::operate,
                             .value = encode_operation(typed_operation_for(key, record)).value(),
                             .options = options});
}

bool TypedWorkload::take(const Reply& reply) {
  const auto own = pending_.extract(reply.operation);
  if (!own) return false;
  const auto& [key, index] = own.mapped();
  Record& record = histories_.at(key)[index];
  if (const auto* error = get_if<ErrorReply>(&reply.outcome)) {
    if (!error->in_doubt) record.outcome = TypedOutcome::failed;
    const ErrorCode code = error->error.code;
    if (!error_is_retryable(code)) oracle_.report("I30", key + ": " + error->error.message);
    return true;
  }
  record.outcome = TypedOutcome::acknowledged;
  record.ended = simulation_.now();
  record.reply_count = ++reply_count_;
  if (const auto* got = get_if<GetReply>(&reply.outcome)) {
    record.is_strict = got->is_strict;
    const Object object = got->object.empty() ? Object() : decode_object(got->object).value();
    record.shown = shown_by_object(key, object);
    if (key.starts_with('c') || key.starts_with('m')) schedule_delete(key, object, *record.shown);
  } else {
    const auto& written = get_as<WriteReply>(reply.outcome);
    record.is_strict = written.is_strict;
    record.has_missed = record.kind == TypedKind::expire && written.results.at(0) == 0;
    const bool has_value = record.kind == TypedKind::increment || record.kind == TypedKind::reset;
    if (!is_set_key(key) && has_value) {
      record.shown = static_cast<std::int64_t>(written.results.at(0));
    }
  }
  record.is_strict = record.is_strict && do_quorums_intersect();
  // A later reset would hide what went wrong on the two sides of a partition.
  if (record.kind != TypedKind::read && !plan_.may_lose_data() && are_all_running()) {
    record_joined_state(key);
  }
  return true;
}

void TypedWorkload::record_joined_state(const Bytes& key) {
  const Object joined = cluster_.joined({key, Bytes(kTypedBucket)});
  histories_.at(key).push_back(
      {.kind = TypedKind::joined_state,
       .begun = simulation_.now(),
       .ended = simulation_.now(),
       .shown = shown_by_object(key, joined, cluster_.walls_at(simulation_.now()).earliest),
       .reply_count = reply_count_});
}

bool TypedWorkload::are_all_running() const {
  for (int node = 0; node < simulation_.node_count(); ++node) {
    if (!simulation_.node(node).is_running()) return false;
  }
  return true;
}

bool TypedWorkload::do_quorums_intersect() const {
  const BucketProperties& bucket = plan_.simulation.defaults;
  return bucket.r.count_of(bucket.n) + bucket.w.count_of(bucket.n) > bucket.n &&
         !plan_.may_lose_data();
}

bool TypedWorkload::perform_on_all(const Bytes& key, Record::Kind kind) {
  const std::size_t index = histories_.at(key).size();
  start(0, key, {.kind = kind},
        {.quorum = QuorumSize::all(),
         .timeout = kTypedCheckTime,
         .mode = QuorumMode::strict,
         .read_repair = ReadRepair::blocking});
  simulation_.run_until([this] { return pending_.empty(); }, kTypedCheckTime * 2);
  return histories_.at(key)[index].outcome == TypedOutcome::acknowledged;
}

void TypedWorkload::check_history(const Bytes& key, std::vector<Record>& records) {
  const checks::WallRange walls = cluster_.walls_at(simulation_.now());
  const std::int64_t skew_ms = walls.latest.milliseconds - walls.earliest.milliseconds;
  for (Record& record : records) {
    if (record.kind != TypedKind::expire) continue;
    record.passed_at = record.ended + milliseconds(record.item + skew_ms + 2);
  }
  const bool is_set = is_set_key(key);
  const std::string problem =
      is_set ? checks::check_set_history(records) : checks::check_counter_history(records);
  if (!problem.empty()) oracle_.report(is_set ? "I31" : "I30", key + " " + problem);
}

void TypedWorkload::check_end() {
  if (!pending_.empty()) oracle_.report("liveness", "an operation on a data type never ended");
  const bool is_repairable = !plan_.exceeds_loss_budget && !cluster_.has_lasting_damage();
  const bool must_agree = is_repairable && plan_.simulation.protocol.anti_entropy.is_on;
  for (auto& [key, records] : histories_) {
    const SimKey name{key, Bytes(kTypedBucket)};
    const auto agree = [&] { return cluster_.do_owners_agree(name); };
    // Owners may be in the middle of a reaping round.
    if (must_agree && !simulation_.run_until(agree, kTypedCheckTime * 2)) {
      oracle_.report("I7", "the owners of " + name.text() + " differ");
    }
    const bool was_read = perform_on_all(key, TypedKind::read);
    if (!plan_.exceeds_loss_budget) record_joined_state(key);
    check_history(key, records);
    const TypedKind removal = removed_.size() % 2 == 0 ? TypedKind::reset : TypedKind::expire;
    const std::size_t index = records.size();
    if (!must_agree || !was_read || !perform_on_all(key, removal)) continue;
    // The key may have expired by the coordinator's clock alone.
    if (!records[index].has_missed || perform_on_all(key, TypedKind::reset))
      removed_.push_back(key);
  }
}

void TypedWorkload::check_reaped() {
  if (cluster_.has_lasting_damage()) return;
  for (const Bytes& key : removed_) {
    const SimKey name{key, Bytes(kTypedBucket)};
    bool is_needed = false;
    for (int node = 0; node < simulation_.node_count(); ++node) {
      is_needed = is_needed || cluster_.is_behind_damage(node, name);
    }
    for (const NodeId& owner : cluster_.owners_of(name)) {
      const int node = cluster_.whole_owner(owner);
      const auto copy = node < 0 || is_needed ? std::nullopt : cluster_.copy_of(node, name);
      if (!copy || copy->is_absent()) continue;
      oracle_.report("I2",
                     "node " + std::to_string(node) + " still stores the removed " + name.text());
    }
  }
}

}  // namespace dynakv
