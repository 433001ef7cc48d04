#include "dynakv/node/resp/execution/database.h"

#include <algorithm>
#include <string>
#include <utility>

#include "dynakv/domain/strong/partition_name.h"
#include "dynakv/protocol/messages/client/write_reply.h"

namespace dynakv::resp {

std::size_t read_bytes_in(std::span<const Outcome> outcomes) {
  std::size_t bytes = 0;
  for (const Outcome& each : outcomes) {
    if (const auto* got = get_if<GetReply>(&each)) bytes += got->object.size();
  }
  return bytes;
}

Bytes bucket_of_database(int index) { return "db" + std::to_string(index); }

DatabaseKind kind_of_database(const DataService& service, BytesView bucket) {
  const Layout* layout = service.layout();
  if (layout == nullptr) return DatabaseKind::eventual;
  if (layout->properties_of(bucket).is_single_partition) return DatabaseKind::strong;
  return service.creates_strong_databases() && !layout->buckets.contains(bucket)
             ? DatabaseKind::uncreated
             : DatabaseKind::eventual;
}

Database::Database(const Caller& caller, int index, Pacer& pacer, LookupCounts* lookups)
    : caller_(&caller),
      pacer_(&pacer),
      lookups_(lookups),
      index_(index),
      bucket_(bucket_of_database(index)) {}

bool Database::exists() const {
  const Layout* layout = caller_->service().layout();
  if (layout == nullptr) return false;
  const BucketProperties& properties = layout->properties_of(bucket_);
  return properties.kind == ObjectKind::crdt || properties.is_single_partition;
}

Task<> Database::settle(bool writes) const {
  // Where `crdt` is the default policy, an eventual database needs no entry in the layout.
  if (exists()) co_await caller_->record_used_bucket(bucket_);
  if (kind() != DatabaseKind::uncreated) co_return;
  if (writes) co_return co_await caller_->create_typed_bucket(bucket_, ObjectKind::strong);
  // A majority of the partition's owners has seen any acknowledged write, and so its layout. They
  // refuse a read under an older one until this node has learned theirs.
  const strong::PartitionName head =
      strong::locate({.is_single_partition = true}, bucket_, {}, false).partition;
  GetOperation get{head.keyspace,
                   head.key + strong::kKeyTag,
                   {.quorum = QuorumSize::majority(), .mode = QuorumMode::strict}};
  Outcome outcome = co_await caller_->run(std::move(get));
  const auto* failed = get_if<ErrorReply>(&outcome);
  if (failed != nullptr && error_is_retryable(failed->error.code))
    throw RequestFailed(failed->error);
}

void Database::count_lookup(bool is_found) const {
  if (lookups_ != nullptr) ++(is_found ? lookups_->hits : lookups_->misses);
}

Task<std::vector<Outcome>> Database::read_some(std::span<AnyOperation> gets) const {
  std::vector<Outcome> outcomes = co_await caller_->read_some(gets);
  if (pacer_->defers(read_bytes_in(outcomes))) {
    outcomes.clear();
    co_await pacer_->pace();
  }
  co_return outcomes;
}

Task<Object> Database::fetch(BytesView key, OperationOptions options) const {
  std::vector<Outcome> outcomes;
  do {
    AnyOperation get = GetOperation{bucket_, Bytes(key), options};
    outcomes = co_await read_some({&get, 1});
  } while (outcomes.empty());
  const Pacer::Charge charge(*pacer_, read_bytes_in(outcomes));
  co_await pacer_->pace();
  co_return object_or_throw(outcomes.front());
}

std::unique_ptr<ObjectSnapshot> Database::snapshot(BytesView key, Object object) const {
  return std::make_unique<ObjectSnapshot>(key, std::move(object), caller_->wall(),
                                          value_bytes_max());
}

Task<> Database::read_each(std::span<const Bytes> keys, const TakeKey& take,
                           bool accepts_one_owner) const {
  OperationOptions terms = options();
  terms.accepts_one_owner = accepts_one_owner;
  for (std::size_t count = kOperationWindow; !keys.empty();) {
    const auto window = keys.first(std::min(keys.size(), count));
    std::vector<AnyOperation> gets;
    gets.reserve(window.size());
    for (const Bytes& key : window) gets.emplace_back(GetOperation{bucket_, key, terms});
    std::vector<Outcome> outcomes = co_await read_some(gets);
    keys = keys.subspan(outcomes.size());
    count = next_read_window(outcomes.size());
    const Pacer::Charge charge(*pacer_, read_bytes_in(outcomes));
    for (std::size_t i = 0; i < outcomes.size(); ++i) {
      co_await pacer_->pace();
      const auto read = snapshot(window[i], object_or_throw(outcomes[i]));
      const Key stored(read->partition(), window[i]);
      count_lookup(stored.exists());
      take(window[i], stored);
    }
  }
}

Task<bool> Database::write(BytesView key, const TypedOperation& operation,
                           const Context* seen) const {
  WriteOperation write = typed_write(bucket_, key, operation);
  if (operation.condition == TypedCondition::none) write.options = options();
  if (seen != nullptr) {
    write.has_context = true;
    write.context = *seen;
    write.context_scope = context_scope(bucket_, key);
  }
  if (!exists()) co_await caller_->create_typed_bucket(bucket_);
  Outcome outcome = co_await caller_->run(std::move(write));
  const auto* failed = get_if<ErrorReply>(&outcome);
  if (failed != nullptr && failed->error.code == ErrorCode::condition_failed) co_return false;
  reply_or_throw<WriteReply>(outcome);
  co_return true;
}

}  // namespace dynakv::resp
