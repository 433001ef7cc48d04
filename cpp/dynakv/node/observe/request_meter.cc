#include "dynakv/node/observe/request_meter.h"

#include <algorithm>
#include <type_traits>
#include <utility>

#include "dynakv/base/error_code.h"
#include "dynakv/protocol/messages/any_message.h"
#include "dynakv/protocol/messages/client/error_reply.h"
#include "dynakv/protocol/messages/client/get_reply.h"
#include "dynakv/protocol/messages/client/get_request.h"
#include "dynakv/protocol/messages/client/item_range_messages.h"
#include "dynakv/protocol/messages/client/write_request.h"
#include "dynakv/protocol/messages/replication/replica_messages.h"
#include "dynakv/protocol/messages/replication/write_batch.h"

namespace dynakv {
namespace {

/// More than a node has under way. Those of clients that are gone would stay for ever.
constexpr std::size_t kUnderWayMax = 1u << 17;
/// Longer than any request takes.
constexpr Duration kForgetAfter = seconds(120);

const char* verb_of(const Body& body) {
  const auto* write = get_if<WriteRequest>(&body);
  if (write == nullptr) return holds_alternative<ItemRangeRequest>(body) ? "range" : "get";
  if (write->is_read_only) return "get";
  if (write->kind == WriteKind::merge) return "merge";
  if (is_operation(write->kind)) return "operate";
  return write->kind == WriteKind::remove ? "delete" : "put";
}

std::string outcome_of(const Body& reply) {
  const Error* error = nullptr;
  if (const auto* refused = get_if<ErrorReply>(&reply)) error = &refused->error;
  if (const auto* refused = get_if<ReplicaError>(&reply)) error = &refused->error;
  return std::string(error == nullptr ? "ok" : error_name(error->code));
}

/// Of a coordinator's question for this node's part; null for other messages.
const Envelope* part_asked_in(const Body& body) {
  if (const auto* get = get_if<ReplicaGet>(&body)) return &get->envelope;
  if (const auto* put = get_if<ReplicaPut>(&body)) return &put->envelope;
  return nullptr;
}

}  // namespace

void RequestMeter::note_message(Instant now, const NodeId& from, Message& message,
                                const NodeCore* core) {
  Begun begun{now};
  if (const Envelope* part = keeps_records_ ? part_asked_in(message.body) : nullptr) {
    begun.verb = holds_alternative<ReplicaGet>(message.body) ? "get" : "put";
    begun.is_part = true;
    begun.bytes = data_bytes_of(message.body);
    begun.bucket = bucket_of_keyspace(part->bucket);
    begun.slot = hashes_of(part->bucket, part->key).slot();
    return add({from, message.id}, std::move(begun));
  }
  if (const auto* batch = get_if<ReplicaMultiPut>(&message.body)) {
    if (!keeps_records_ || batch->puts.empty()) return;
    // Its writes are answered together, so the first stands for all.
    Message first = alone(*batch, batch->puts.front());
    return note_message(now, from, first);
  }
  if (auto* multi_get = get_if<MultiGet>(&message.body)) {
    // Only gets that are read alone have records.
    if (keeps_records_) multi_get->terms.head.explain = true;
    for (const SingleGet& get : multi_get->gets) {
      if (!counts_here(multi_get->terms, get.key, core)) continue;
      begun.verb = "get";
      begun.bucket = bucket_of_keyspace(multi_get->terms.head.bucket);
      begun.slot = hashes_of(multi_get->terms.head.bucket, get.key).slot();
      add({from, get.id}, Begun(begun));
    }
    return;
  }
  auto* range = get_if<ItemRangeRequest>(&message.body);
  RequestHead* head = range != nullptr ? &range->head : data_head_of(message.body);
  if (head == nullptr || head->forwarded) return;
  const auto* get = get_if<GetRequest>(&message.body);
  if (get != nullptr && !counts_here(*get, head->key, core)) return;
  begun.verb = verb_of(message.body);
  begun.bytes = data_bytes_of(message.body);
  if (keeps_records_) {
    begun.is_explained = std::exchange(head->explain, true);
    begun.bucket = bucket_of_keyspace(head->bucket);
    begun.slot = hashes_of(head->bucket, head->key).slot();
  }
  add({from, message.id}, std::move(begun));
}

void RequestMeter::add(const Key& key, Begun&& begun) {
  if (under_way_.size() >= kUnderWayMax) {
    std::erase_if(under_way_,
                  [&](const auto& each) { return begun.at - each.second.at > kForgetAfter; });
    if (under_way_.size() >= kUnderWayMax) return;
  }
  under_way_.insert_or_assign(key, std::move(begun));
}

ExplainRecord RequestMeter::take_record(const NodeId& to, Message& reply) const {
  const auto begun = keeps_records_ ? under_way_.find(Key{to, reply.id}) : under_way_.end();
  if (begun == under_way_.end()) return nullptr;
  ExplainRecord* record = explain_record_of(reply.body);
  if (record == nullptr) return nullptr;
  return begun->second.is_explained ? *record : std::exchange(*record, nullptr);
}

std::optional<EndedRequest> RequestMeter::note_reply(Instant now, const NodeId& to,
                                                     const Message& reply) {
  if (const auto* many = get_if<MultiGetReply>(&reply.body)) {
    for (const SingleGetReply& each : many->replies) {
      const auto begun = under_way_.find({to, each.id});
      if (begun != under_way_.end()) end(now, begun, "ok");
    }
    return std::nullopt;
  }
  const auto begun = under_way_.find({to, reply.id});
  if (begun == under_way_.end()) return std::nullopt;
  // Not an outcome: the client sends the write again, or has given up on it.
  if (holds_alternative<ClockReading>(reply.body)) {
    under_way_.erase(begun);
    return std::nullopt;
  }
  begun->second.bytes += data_bytes_of(reply.body);
  return end(now, begun, outcome_of(reply.body));
}

EndedRequest RequestMeter::end(Instant now, UnderWay::iterator begun, std::string outcome) {
  const Key key = begun->first;
  const Duration took = now - begun->second.at;
  EndedRequest ended{.verb = begun->second.verb,
                     .outcome = std::move(outcome),
                     .took = took,
                     .bucket = std::move(begun->second.bucket),
                     .slot = begun->second.slot,
                     .bytes = begun->second.bytes};
  const bool is_part = begun->second.is_part;
  under_way_.erase(begun);
  if (is_part) {
    ended.coordinator = key.client;
    ended.number = key.id;
    return ended;
  }
  const std::string verb = ended.verb;
  ++outcomes_[{verb, ended.outcome}];
  const double ms = static_cast<double>(took.nanoseconds) / 1e6;
  Histogram& histogram = durations_[verb];
  const auto bucket = std::lower_bound(kBoundsMs.begin(), kBoundsMs.end(), ms) - kBoundsMs.begin();
  ++histogram.counts[static_cast<std::size_t>(bucket)];
  histogram.sum = histogram.sum + took;
  return ended;
}

}  // namespace dynakv
