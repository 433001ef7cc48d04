#include "dynakv/sim/faults/kind_changer.h"

#include <algorithm>
#include <string>
#include <utility>

#include "dynakv/domain/layout/next_layout.h"
#include "dynakv/domain/object/object_format.h"
#include "dynakv/protocol/messages/client/write_reply.h"
#include "dynakv/sim/sim_sometimes.h"

namespace dynakv {
namespace {

constexpr int kRetypedKeyCount = 6;
constexpr int kRetypedWriteCount = 18;
constexpr Duration kRetypedCheckTime = seconds(5);

Bytes retyped_key(int number) { return "r" + std::to_string(number); }

WriteOperation retyped_write(const Bytes& key, WriteKind kind) {
  return {.bucket = Bytes(kRetypedBucket), .key = key, .kind = kind, .value = "retyped"};
}

/// As a node answers for an object that it takes for invalid.
bool is_about_the_object(ErrorCode code) {
  return code == ErrorCode::corruption || code == ErrorCode::invalid_argument;
}

}  // namespace

void KindChanger::schedule() {
  if (!plan_.kind_change_at) return;
  simulation_.at(*plan_.kind_change_at, [this] { change(); });
  Random random = Random(plan_.seed).stream("retyped writes");
  for (int i = 0; i < kRetypedWriteCount; ++i) {
    // Some are in flight during the change; others leave hints before it, or follow it.
    const std::int64_t spread_ms = random.chance(1, 2) ? 100 : 1000;
    const Instant at = *plan_.kind_change_at + milliseconds(random.between(-spread_ms, spread_ms));
    const auto client = static_cast<int>(random.below(static_cast<unsigned>(plan_.client_count)));
    const Bytes key = retyped_key(static_cast<int>(random.below(kRetypedKeyCount)));
    const bool is_put = random.chance(5, 6);
    if (!is_put) deleted_.insert(key);
    simulation_.at(at, [this, client, key, is_put] {
      start(client, retyped_write(key, is_put ? WriteKind::put : WriteKind::remove),
            is_put ? key : Bytes());
    });
  }
}

void KindChanger::change() {
  const Layout* present = simulation_.session(0).layout();
  if (present == nullptr) return;
  BucketProperties properties = present->properties_of(kRetypedBucket);
  properties.kind = ObjectKind::last_write_wins;
  const auto next = with_bucket(*present, Bytes(kRetypedBucket), properties);
  if (next) start(0, StatusOperation{.next_layout = encode_layout(*next)});
}

void KindChanger::start(int client, SimOperation operation, const Bytes& written_key) {
  // It may end at once, so it is known before it starts.
  pending_.emplace(simulation_.next_operation(), written_key);
  simulation_.start(client, std::move(operation));
}

bool KindChanger::take(const Reply& reply) {
  const auto own = pending_.extract(reply.operation);
  if (!own) return false;
  if (holds_alternative<WriteReply>(reply.outcome)) acknowledged_.insert(own.mapped());
  last_reply_ = reply;
  return true;
}

std::optional<Reply> KindChanger::perform(const Bytes& key, SimOperation operation) {
  start(0, std::move(operation));
  if (!simulation_.run_until([this] { return pending_.empty(); }, kRetypedCheckTime * 2)) return {};
  const auto* error = get_if<ErrorReply>(&last_reply_->outcome);
  if (error == nullptr) return last_reply_;
  const bool is_refused =
      is_about_the_object(error->error.code) ||
      std::ranges::any_of(error->node_errors, is_about_the_object, &NodeError::code);
  if (is_refused && !plan_.has(FaultKind::damage)) {
    oracle_.report("I7", key + " is unusable after its bucket's conflict policy changed: " +
                             error->error.message);
  }
  return {};
}

std::optional<bool> KindChanger::has_value(const Bytes& key) {
  const OperationOptions from_all{.quorum = QuorumSize::all(),
                                  .timeout = kRetypedCheckTime,
                                  .mode = QuorumMode::strict,
                                  .read_repair = ReadRepair::blocking};
  const auto reply = perform(key, GetOperation{Bytes(kRetypedBucket), key, from_all});
  if (!reply) return {};
  const Bytes& encoded = get_as<GetReply>(reply->outcome).object;
  return !encoded.empty() && decode_object(encoded).value().live_count() > 0;
}

void KindChanger::check_end() {
  if (!plan_.kind_change_at || plan_.exceeds_loss_budget) return;
  const Layout* layout = simulation_.session(0).layout();
  sometimes(SimSometimes::bucket_changed_kind,
            layout != nullptr && layout->buckets.contains(Bytes(kRetypedBucket)));
  for (int i = 0; i < kRetypedKeyCount; ++i) {
    const Bytes key = retyped_key(i);
    const std::optional<bool> exists = has_value(key);
    if (!exists) continue;
    if (!*exists && acknowledged_.contains(key) && !deleted_.contains(key)) {
      oracle_.report("I1", key + " lost its value when its bucket's conflict policy changed");
    }
    WriteOperation remove = retyped_write(key, WriteKind::remove);
    remove.options = {
        .quorum = QuorumSize::all(), .timeout = kRetypedCheckTime, .mode = QuorumMode::strict};
    if (perform(key, std::move(remove)) && has_value(key).value_or(false)) {
      oracle_.report("I2", key + " survived a delete after its bucket's conflict policy changed");
    }
  }
}

}  // namespace dynakv
