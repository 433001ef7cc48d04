#include "dynakv/node/observe/traffic_meter.h"

#include "dynakv/domain/bucket/bucket.h"
#include "dynakv/domain/object/item_key.h"
#include "dynakv/protocol/messages/client/multi_get_messages.h"

namespace dynakv {
namespace {

constexpr BytesView kAnonymousUser = "(anonymous)";

}  // namespace

void TrafficMeter::note_request(Instant now, const NodeId& client, BytesView user,
                                const ClientRequest& request) {
  const std::uint64_t number = client.low + to_number(request.id);
  Open& open = open_[number % kOpenCount];
  open.request = number;
  open.user = users_.add_request(now, user.empty() ? kAnonymousUser : user.substr(0, kNameBytesMax),
                                 request.bytes);
  const BytesView bucket = bucket_of_keyspace(request.keyspace).substr(0, kBucketNameBytesMax);
  open.bucket = buckets_.add_request(now, bucket, request.bytes);
  const bool is_item = !request.key.empty() && is_item_keyspace(request.keyspace);
  const BytesView key = is_item ? split_item_key(request.key).partition_key : request.key;
  open.key.assign(key.substr(0, kHotKeyBytesMax));
  note_bytes(now, open, request.bytes);
}

void TrafficMeter::note_bytes(Instant now, const Open& open, std::size_t bytes) {
  const auto count = static_cast<std::int64_t>(bytes);
  if (bytes == 0 || open.key.empty() || !large_keys_.samples(count)) return;
  const BytesView bucket = buckets_.name_at(open.bucket);
  if (!bucket.empty()) large_keys_.add(now, bucket, open.key, count);
}

void TrafficMeter::note_reply(Instant now, const NodeId& client, const Message& reply) {
  const auto* batch = get_if<MultiGetReply>(&reply.body);
  if (batch == nullptr) return note_reply(now, {client, reply.id}, data_bytes_of(reply.body));
  for (const SingleGetReply& each : batch->replies) {
    note_reply(now, {client, each.id}, each.reply.object.size());
  }
}

void TrafficMeter::note_reply(Instant now, const Origin& request, std::size_t bytes) {
  const std::uint64_t number = request.node.low + to_number(request.request);
  const Open& open = open_[number % kOpenCount];
  if (bytes == 0 || open.request != number) return;
  users_.add_reply(open.user, bytes);
  buckets_.add_reply(open.bucket, bytes);
  note_bytes(now, open, bytes);
}

void TrafficMeter::report(Instant now, NodeActivity& activity) {
  activity.users = users_.rates(now);
  activity.buckets = buckets_.rates(now);
  activity.large_keys = large_keys_.report(now);
}

}  // namespace dynakv
