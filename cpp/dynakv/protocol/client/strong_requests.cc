#include "dynakv/protocol/client/strong_requests.h"

#include <algorithm>
#include <iterator>

#include "dynakv/domain/strong/lock_request.h"
#include "dynakv/domain/strong/partition_name.h"
#include "dynakv/domain/strong/transaction.h"
#include "dynakv/protocol/messages/client/item_range_messages.h"
#include "dynakv/protocol/messages/client/scan_messages.h"
#include "dynakv/protocol/messages/client/write_reply.h"
#include "dynakv/protocol/messages/client/write_request.h"
#include "dynakv/protocol/routing/request_error.h"
#include "dynakv/protocol/storage/store_keys.h"

namespace dynakv {
namespace {

/// The keys come in byte order. The cursor still has the form of a place in the store.
strong::RangeRead range_of_scan(const ScanQuestion& question) {
  const auto place = parse_object_key(question.from);
  return {.start = std::max(question.prefix, Bytes(place ? place->key : BytesView())),
          .stop = end_of_prefix(question.prefix),
          .count_max = question.count_max,
          .omits_values = true};
}

}  // namespace

void StrongRequests::prepare(const ClusterView& view, PendingOperation& pending) {
  pending.is_strong = false;
  if (!view.has_strong_buckets() || std::holds_alternative<StatusOperation>(pending.what)) return;
  const auto* scan = std::get_if<ScanOperation>(&pending.what);
  const KeyRef key = scan != nullptr ? KeyRef(scan->question.bucket, {}) : pending.key();
  const BucketProperties* bucket = view.strong_properties_of(key.bucket);
  if (bucket == nullptr || key.bucket.empty() ||
      (scan != nullptr && (!bucket->is_single_partition || scan->question.is_query()))) {
    return;
  }
  const auto* write = std::get_if<WriteOperation>(&pending.what);
  const bool is_lock = write != nullptr && write->kind == WriteKind::lock;
  const strong::Location location = strong::locate(*bucket, key.bucket, key.key, is_lock);
  const KeyRef head = location.partition.head();
  pending.is_strong = true;
  pending.slot = head.slot();
  if (pending.sequence != 0 || !pending.changes_data()) return;
  pending.sequence = ++write_count_;
  pending.partition = context_scope(head);
  unfinished_.emplace(pending.partition, pending.sequence);
}

// An attempt is executed only under the layout with which it was sent.
std::optional<ErrorReply> StrongRequests::check_receipt(const ClusterView& view,
                                                        const PendingOperation& pending) {
  const BytesView keyspace = pending.key().bucket;
  const BucketProperties* bucket = view.strong_properties_of(keyspace);
  const BucketClears& clears = view.layout().clears;
  const LayoutVersion cleared_at =
      std::max(clears.version_of(bucket_of_keyspace(keyspace)), clears.pruned_until);
  if (bucket != nullptr && cleared_at <= pending.attempt.layout &&
      bucket->loss_accepted_at <= to_number(pending.attempt.layout)) {
    return std::nullopt;
  }
  ErrorReply error = refused(ErrorCode::quorum_timeout,
                             "the bucket was cleared or lost data before the write was "
                             "acknowledged; the write may have been applied before that");
  error.in_doubt = true;
  error.node_errors = pending.node_errors;
  return error;
}

Body StrongRequests::make_request(Instant now, const ClusterView& view, const PeerClocks& clocks,
                                  const PendingOperation& pending) {
  const Duration time_left = pending.deadline - now;
  if (const auto* write = std::get_if<WriteOperation>(&pending.what)) {
    Body body = pending.make_request(now, view, clocks);
    auto& request = get_as<WriteRequest>(body);
    request.is_strong = true;
    request.observation.clear();
    request.has_deadline = !write->is_read_only;
    if (write->is_read_only) return body;
    request.deadline = clocks.deadline_at(pending.attempt.target, pending.deadline);
    request.ticket = {client_,
                      pending.sequence,
                      unfinished_.lower_bound({pending.partition, 0})->second,
                      static_cast<std::uint32_t>(std::max(time_left, Duration{}).milliseconds()),
                      pending.maybe_applied,
                      take_finished(pending.partition)};
    return body;
  }
  WriteRequest request{.kind = WriteKind::transact, .is_strong = true, .is_read_only = true};
  request.head = {.layout = view.version(), .time_left = time_left};
  strong::Transaction transaction;
  if (const auto* scan = std::get_if<ScanOperation>(&pending.what)) {
    request.head.bucket = scan->question.bucket;
    transaction.range = range_of_scan(scan->question);
  } else {
    const auto& read = std::get<RangeOperation>(pending.what);
    request.head.bucket = read.bucket;
    request.head.key = read.key;
    request.head.explain = read.options.explain;
    transaction.range = {read.range.start, read.range.stop, read.range.is_reversed,
                         read.range.count_max};
  }
  request.value = strong::encode_transaction(transaction).value_or(Bytes());
  return request;
}

Duration StrongRequests::reply_time(const PendingOperation& pending, Duration silent_after) {
  constexpr int kAttemptsPerDoubling = 8;
  return silent_after * (std::int64_t{1} << (pending.superseded_count / kAttemptsPerDoubling));
}

void StrongRequests::finish(const Write& write) {
  before_unreported_.erase(write);
  const auto next = unfinished_.erase(unfinished_.find(write));
  if (next != unfinished_.begin() && std::prev(next)->first == write.first) {
    before_unreported_.insert(*std::prev(next));
  }
}

std::vector<strong::SequenceRange> StrongRequests::take_finished(std::uint64_t partition) {
  std::vector<strong::SequenceRange> ranges;
  for (auto at = before_unreported_.lower_bound({partition, 0});
       at != before_unreported_.end() && at->first == partition &&
       ranges.size() < strong::kFinishedRangesMax;
       at = before_unreported_.erase(at)) {
    const auto next = unfinished_.upper_bound(*at);
    const bool is_last = next == unfinished_.end() || next->first != partition;
    ranges.push_back({at->second + 1, is_last ? write_count_ + 1 : next->second});
  }
  return ranges;
}

bool StrongRequests::may_wait(const PendingOperation& pending) {
  const auto* write = std::get_if<WriteOperation>(&pending.what);
  if (write != nullptr && write->wait.time > Duration{}) return true;
  if (write == nullptr || write->kind != WriteKind::lock) return false;
  return strong::decode_lock_request(write->value).value_or(strong::LockRequest{}).wait >
         Duration{};
}

bool StrongRequests::withdraw(PendingOperation& pending) {
  auto* write = std::get_if<WriteOperation>(&pending.what);
  if (write == nullptr) return false;
  if (write->kind == WriteKind::program) {
    if (write->wait.waiter == 0 || write->wait.cancels) return false;
    write->wait = {.waiter = write->wait.waiter, .cancels = true};
    return true;
  }
  if (write->kind != WriteKind::lock) return false;
  const auto lock = strong::decode_lock_request(write->value);
  if (!lock || lock->action != strong::LockAction::acquire) return false;
  write->value = strong::encode_lock_request(strong::kLockWithdrawal);
  return true;
}

void StrongRequests::supersede(PendingOperation& pending) {
  ++pending.superseded_count;
  // A first attempt without effects leaves no receipt, so a later one could still be applied.
  if ((pending.changes_data() && !pending.maybe_applied) || pending.prior_read.is_reading()) return;
  superseded_.emplace(pending.attempt.request, Attempt{pending.operation, pending.attempt.target});
  superseded_of_.emplace(pending.operation, pending.attempt.request);
}

std::optional<OperationId> StrongRequests::concluded_by(const Origin& answer,
                                                        const Body& reply) const {
  const auto at = superseded_.find(answer.request);
  if (at == superseded_.end() || at->second.target != answer.node) return std::nullopt;
  const auto* error = get_if<ErrorReply>(&reply);
  const bool is_decided =
      error != nullptr ? error->is_decided
                       : holds_alternative<GetReply>(reply) || holds_alternative<WriteReply>(reply);
  return is_decided ? std::optional(at->second.operation) : std::nullopt;
}

void StrongRequests::forget_attempts(OperationId operation) {
  const auto [first, last] = superseded_of_.equal_range(operation);
  for (auto at = first; at != last; ++at) superseded_.erase(at->second);
  superseded_of_.erase(first, last);
}

Body StrongRequests::page_of(const PendingOperation& pending, const WriteReply& reply) {
  auto result = strong::decode_result(reply.result);
  if (!result) return refused(result.error());
  if (const auto* scan = std::get_if<ScanOperation>(&pending.what)) {
    ScanReply page;
    for (strong::FoundItem& item : result->items) page.names.push_back({std::move(item.key)});
    if (result->next.empty()) return page;
    result->next.pop_back();
    page.next = place_behind({scan->question.bucket, result->next});
    return page;
  }
  const auto& read = std::get<RangeOperation>(pending.what);
  ItemRangeReply page{.keyspace = read.bucket,
                      .collection = read.key,
                      .next = std::move(result->next),
                      .answered = reply.acked,
                      .explain = reply.explain,
                      .asked_under = pending.attempt.layout,
                      .time_ms = reply.time_ms};
  for (auto& [key, object] : result->items)
    page.items.push_back({std::move(key), std::move(object)});
  return page;
}

}  // namespace dynakv
