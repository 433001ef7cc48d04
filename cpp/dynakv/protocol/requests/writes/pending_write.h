// A write at its coordinator, as the stages of WriteCoordinator share it.
#pragma once

#include <utility>

#include "dynakv/protocol/messages/client/explain.h"
#include "dynakv/protocol/messages/client/write_request.h"
#include "dynakv/protocol/requests/writes/local_write.h"
#include "dynakv/protocol/routing/route.h"

namespace dynakv {

struct PendingWrite {
  PendingWrite(RequestId number, WriteRequest&& asked, Route&& way, LocalWrite&& stored)
      : id(number), request(std::move(asked)), route(std::move(way)), local(std::move(stored)) {}

  KeyRef key() const { return route.key_in(request.head.bucket, request.head.key); }
  /// What messages about the key begin with.
  Envelope envelope() const { return route.envelope(key()); }
  ObjectKind kind() const { return route.bucket.kind; }
  Result<Bytes> current_object() const { return local.current_object(key(), route); }

  /// Of the coordinator's messages to other nodes.
  RequestId id;
  WriteRequest request;
  Route route;
  LocalWrite local;
  Explainer explain;
};

}  // namespace dynakv
