#include "dynakv/node/frontend/caller.h"

#include <span>
#include <string>

#include "dynakv/domain/layout/next_layout.h"
#include "dynakv/domain/object/item_key.h"
#include "dynakv/domain/object/object_format.h"
#include "dynakv/domain/object/object_kinds.h"
#include "dynakv/protocol/messages/client/scan_messages.h"
#include "dynakv/protocol/requests/writes/typed_write.h"

namespace dynakv {
namespace {

/// A proposal fails only if another change was chosen first.
constexpr int kProposalCountMax = 16;

Task<bool> has_any_key(DataService& service, Bytes keyspace) {
  ScanQuestion question{.bucket = std::move(keyspace), .count_max = 1};
  do {
    AnyOperation scan = ScanOperation{question};
    std::vector<Outcome> outcomes = co_await service.run_unchecked({&scan, 1});
    auto& page = reply_or_throw<ScanReply>(outcomes.front());
    if (!page.names.empty()) co_return true;
    question.from = std::move(page.next);
  } while (!question.from.empty());
  co_return false;
}

/// Another change may be chosen in its place.
Task<> propose_bucket(DataService& service, const Layout& parent, const Bytes& bucket,
                      BucketProperties properties) {
  AnyOperation change = StatusOperation{
      .next_layout = encode_layout(value_or_throw(with_bucket(parent, bucket, properties)))};
  std::vector<Outcome> outcomes = co_await service.run_unchecked({&change, 1});
  const auto* failed = get_if<ErrorReply>(&outcomes.front());
  if (failed == nullptr || service.layout()->version != parent.version) co_return;
  // Whatever becomes of the layout, the caller's own write was not sent.
  throw RequestFailed(failed->error.code,
                      "cannot create " + title_of_bucket(bucket) + ": " + failed->error.message);
}

RequestFailed contention_error(BytesView bucket) {
  return RequestFailed(ErrorCode::overloaded,
                       "cannot create " + title_of_bucket(bucket) + ": the layout keeps changing");
}

}  // namespace

Object object_or_throw(Outcome& outcome) {
  const Bytes& encoded = reply_or_throw<GetReply>(outcome).object;
  return encoded.empty() ? Object() : value_or_throw(decode_object(encoded));
}

WriteOperation typed_write(BytesView bucket, BytesView key, const TypedOperation& operation) {
  return {.bucket = Bytes(bucket),
          .key = Bytes(key),
          .kind = WriteKind::operate,
          .value = value_or_throw(encode_operation(operation))};
}

void Caller::require(Right right, BytesView bucket) const {
  value_or_throw(service_->check_right(proof, {right, bucket}));
}

Task<Outcome> Caller::run(AnyOperation operation) const {
  std::vector<Outcome> outcomes = co_await service_->run(proof, {&operation, 1});
  co_return std::move(outcomes.front());
}

Task<KeyPage> Caller::list(ScanQuestion question, OperationOptions options) const {
  ScanOperation scan{std::move(question), options};
  Outcome outcome = co_await run(std::move(scan));
  auto& reply = reply_or_throw<ScanReply>(outcome);
  KeyPage page{.next = std::move(reply.next), .omitted_count = reply.omitted_count};
  for (ListedName& listed : reply.names) page.keys.push_back(std::move(listed.name));
  co_return page;
}

Task<> Caller::create_typed_bucket(Bytes bucket, ObjectKind kind) const {
  for (int attempt = 0; attempt < kProposalCountMax; ++attempt) {
    require(Right::write, bucket);
    const Layout parent = *service_->layout();
    BucketProperties properties = parent.properties_of(bucket);
    bool is_taken = parent.buckets.contains(bucket);
    const bool is_crdt = properties.kind == ObjectKind::crdt;
    if (properties.is_single_partition || (is_crdt && (is_taken || kind == ObjectKind::crdt))) {
      co_return;
    }
    if (properties.is_strong() && (is_taken || kind == ObjectKind::crdt)) {
      throw RequestFailed(ErrorCode::invalid_argument,
                          title_of_bucket(bucket) +
                              " has a partition for each key; the Redis protocol can write to a "
                              "strong bucket only if it was created with single_partition");
    }
    if (!is_taken) is_taken = co_await holds_keys(bucket);
    // Another caller may have created it, and written to it, during the scans.
    if (service_->layout()->version != parent.version) continue;
    if (is_taken && kind == ObjectKind::crdt) {
      throw RequestFailed(not_typed_error(bucket, properties.kind));
    }
    if (is_taken) {
      throw RequestFailed(ErrorCode::invalid_argument,
                          title_of_bucket(bucket) +
                              " is in use with another conflict policy, so it cannot become a "
                              "strong database; drop it, or select another database");
    }
    properties = value_or_throw(apply_properties(
        properties, {{"conflict", std::string(traits_of(kind).name)},
                     {"single_partition", kind == ObjectKind::strong ? "true" : "false"}}));
    co_await propose_bucket(*service_, parent, bucket, properties);
  }
  throw contention_error(bucket);
}

Task<> Caller::record_used_bucket(Bytes bucket) const {
  const bool is_used = co_await holds_keys(bucket);
  if (!is_used) co_return;
  for (int attempt = 0; attempt < kProposalCountMax; ++attempt) {
    const Layout parent = *service_->layout();
    if (parent.buckets.contains(bucket)) co_return;
    co_await propose_bucket(*service_, parent, bucket, parent.properties_of(bucket));
  }
  throw contention_error(bucket);
}

Task<bool> Caller::holds_keys(Bytes bucket) const {
  const bool has_key = co_await has_any_key(*service_, bucket);
  if (has_key) co_return true;
  co_return co_await has_any_key(*service_, item_keyspace_of(bucket));
}

}  // namespace dynakv
