// The data requests in a client's message, as the meters count them.
#pragma once

#include <cstddef>

#include "dynakv/protocol/core/node_core.h"
#include "dynakv/protocol/messages/any_message.h"
#include "dynakv/protocol/messages/client/get_reply.h"
#include "dynakv/protocol/messages/client/get_request.h"
#include "dynakv/protocol/messages/client/item_range_messages.h"
#include "dynakv/protocol/messages/client/scan_messages.h"
#include "dynakv/protocol/messages/client/write_reply.h"
#include "dynakv/protocol/messages/client/write_request.h"
#include "dynakv/protocol/messages/replication/replica_messages.h"

namespace dynakv {

struct ClientRequest {
  RequestId id{};
  BytesView keyspace;
  /// Empty for a scan or a program.
  BytesView key;
  /// Of its value.
  std::size_t bytes = 0;
};

/// Of the values, objects or pages in a request or reply.
inline std::size_t data_bytes_of(const Body& body) {
  if (const auto* got = get_if<GetReply>(&body)) return got->object.size();
  if (const auto* written = get_if<WriteReply>(&body)) return written->result.size();
  if (const auto* write = get_if<WriteRequest>(&body)) return write->value.size();
  if (const auto* put = get_if<ReplicaPut>(&body)) return put->object.size();
  if (const auto* got = get_if<ReplicaGetReply>(&body)) return got->object.size();
  const bool is_page =
      holds_alternative<ItemRangeReply>(body) || holds_alternative<ScanReply>(body);
  return is_page ? message_bytes(body) : 0;
}

/// A get that the client sends to several owners counts only at the first. `core` may be null.
inline bool counts_here(const GetRequest& terms, BytesView key, const NodeCore* core) {
  return !terms.is_direct || core == nullptr || core->is_first_owner({terms.head.bucket, key});
}

/// Requests that another node has forwarded are that one's to count.
template <typename Visit>
void for_each_client_request(const Message& message, const NodeCore* core, const Visit& visit) {
  const auto visit_head = [&](const RequestHead& head, std::size_t bytes) {
    if (!head.forwarded) visit(ClientRequest{message.id, head.bucket, head.key, bytes});
  };
  if (const auto* write = get_if<WriteRequest>(&message.body)) {
    visit_head(write->head, write->value.size());
  } else if (const auto* get = get_if<GetRequest>(&message.body)) {
    if (counts_here(*get, get->head.key, core)) visit_head(get->head, 0);
  } else if (const auto* batch = get_if<MultiGet>(&message.body)) {
    for (const SingleGet& each : batch->gets) {
      if (!counts_here(batch->terms, each.key, core)) continue;
      visit(ClientRequest{each.id, batch->terms.head.bucket, each.key});
    }
  } else if (const auto* range = get_if<ItemRangeRequest>(&message.body)) {
    visit_head(range->head, 0);
  } else if (const auto* scan = get_if<ScanRequest>(&message.body)) {
    visit(ClientRequest{message.id, scan->question.bucket});
  }
}

}  // namespace dynakv
