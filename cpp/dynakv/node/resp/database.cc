#include "dynakv/node/resp/database.h"

#include <algorithm>
#include <numeric>
#include <string>
#include <utility>

#include "dynakv/protocol/messages/write_reply.h"
#include "dynakv/protocol/routing/request_parameters.h"

namespace dynakv::resp {
namespace {

std::int64_t sum_of(const StepResults& results) {
  return std::accumulate(results.begin(), results.end(), std::int64_t{0});
}

StepResults results_in(Outcome& outcome) {
  const auto& results = reply_or_throw<WriteReply>(outcome).results;
  return {results.begin(), results.end()};
}

std::size_t object_bytes_in(const std::vector<Outcome>& outcomes) {
  std::size_t bytes = 0;
  for (const Outcome& each : outcomes) {
    if (const auto* got = get_if<GetReply>(&each)) bytes += got->object.size();
  }
  return bytes;
}

}  // namespace

Bytes bucket_of_database(int index) { return "db" + std::to_string(index); }

Database::Database(const Caller& caller, int index, Pacer& pacer, LookupCounts* lookups)
    : caller_(&caller),
      pacer_(&pacer),
      lookups_(lookups),
      index_(index),
      bucket_(bucket_of_database(index)) {}

bool Database::exists() const {
  const Layout* layout = caller_->service().layout();
  return layout != nullptr && layout->properties_of(bucket_).kind == ObjectKind::crdt;
}

StoredKey Database::stored_in(Outcome& outcome) const {
  StoredKey stored(object_or_throw(outcome), caller_->wall());
  if (lookups_ != nullptr) ++(stored.exists() ? lookups_->hits : lookups_->misses);
  return stored;
}

Task<StoredKey> Database::read(BytesView key) const {
  AnyOperation get = GetOperation{bucket_, Bytes(key)};
  std::vector<Outcome> outcomes = co_await caller_->service().run(caller_->proof, {&get, 1});
  const Pacer::Charge charge(*pacer_, object_bytes_in(outcomes));
  co_await pacer_->pace();
  co_return stored_in(outcomes.front());
}

Task<> Database::read_each(std::span<const Bytes> keys, const TakeKey& take) const {
  while (!keys.empty()) {
    const auto window = keys.first(std::min(keys.size(), kOperationWindow));
    keys = keys.subspan(window.size());
    std::vector<AnyOperation> gets;
    gets.reserve(window.size());
    for (const Bytes& key : window) gets.emplace_back(GetOperation{bucket_, key});
    std::vector<Outcome> outcomes = co_await caller_->service().run(caller_->proof, gets);
    const Pacer::Charge charge(*pacer_, object_bytes_in(outcomes));
    for (std::size_t i = 0; i < window.size(); ++i) {
      co_await pacer_->pace();
      StoredKey stored = stored_in(outcomes[i]);
      take(window[i], stored);
    }
  }
}

Task<std::optional<StepResults>> Database::send(WriteOperation write) const {
  if (!exists()) co_await caller_->create_typed_bucket(bucket_);
  AnyOperation operation = std::move(write);
  std::vector<Outcome> outcomes = co_await caller_->service().run(caller_->proof, {&operation, 1});
  const auto* failed = get_if<ErrorReply>(&outcomes.front());
  if (failed != nullptr && failed->error.code == ErrorCode::condition_failed) {
    co_return std::nullopt;
  }
  co_return results_in(outcomes.front());
}

Task<std::optional<StepResults>> Database::write(BytesView key,
                                                 const TypedOperation& operation) const {
  return send(typed_write(bucket_, key, operation));
}

Task<std::int64_t> Database::apply(BytesView key, const TypedOperation& operation) const {
  const std::optional<StepResults> results = co_await write(key, operation);
  co_return results ? sum_of(*results) : 0;
}

Task<std::int64_t> Database::apply(BytesView key, TypedStep step) const {
  const TypedOperation operation{.steps = {step}};
  co_return co_await apply(key, operation);
}

Task<std::int64_t> Database::apply_each(std::span<const KeyWrite> writes) const {
  // An invalid key fails the command before any other key is changed.
  for (const KeyWrite& each : writes) value_or_throw(validate_key(bucket_, each.key));
  if (!writes.empty() && !exists()) co_await caller_->create_typed_bucket(bucket_);
  std::int64_t sum = 0;
  bool has_changed_any = false;
  const Pacer::Charge charge(*pacer_, writes.size_bytes());
  while (!writes.empty()) {
    co_await pacer_->pace();
    const auto window = writes.first(std::min(writes.size(), kOperationWindow));
    writes = writes.subspan(window.size());
    std::vector<AnyOperation> operations;
    operations.reserve(window.size());
    for (const KeyWrite& each : window) {
      operations.emplace_back(typed_write(bucket_, each.key, each.operation));
    }
    std::vector<Outcome> outcomes = co_await caller_->service().run(caller_->proof, operations);
    const ErrorReply* failure = nullptr;
    for (Outcome& outcome : outcomes) {
      const auto* failed = get_if<ErrorReply>(&outcome);
      has_changed_any = has_changed_any || failed == nullptr || failed->in_doubt;
      if (failed == nullptr) sum += sum_of(results_in(outcome));
      if (failure == nullptr) failure = failed;
    }
    if (failure != nullptr) throw RequestFailed(failure->error, has_changed_any);
  }
  co_return sum;
}

Task<StoredKey> Database::update(BytesView key, const Decide& decide) const {
  const Instant deadline = caller_->service().now().steady + kServiceTimeout;
  while (caller_->service().now().steady < deadline) {
    StoredKey stored = co_await read(key);
    const auto entry_count = static_cast<std::int64_t>(stored.entry_count());
    TypedOperation operation{TypedCondition::if_unchanged};
    operation.steps.push_back({.kind = StepKind::expect_entries, .number = entry_count});
    decide(stored, operation);
    if (operation.steps.size() == 1) co_return stored;
    WriteOperation conditional = typed_write(bucket_, key, operation);
    conditional.has_context = true;
    conditional.context = stored.object().context();
    conditional.context_scope = context_scope(bucket_, key);
    const std::optional<StepResults> results = co_await send(std::move(conditional));
    if (results) co_return stored;
  }
  throw RequestFailed(ErrorCode::overloaded,
                      "other clients kept changing the key; nothing was applied");
}

}  // namespace dynakv::resp
