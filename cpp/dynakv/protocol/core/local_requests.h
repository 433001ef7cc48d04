// Requests of the process that a node lives in: an entry beside the connections of clients, for
// doors that speak another protocol.
//
// They reach the core as a client's messages, under an id of their own. So admission, deadlines and
// release after durability hold for them as for everybody. The driver takes them in its own turns:
// while it takes nothing in, they wait.
//
// Invariant: each request gets exactly one reply: that of the core, or one that says that the node
// has ended.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <variant>

#include "dynakv/protocol/messages/body.h"
#include "dynakv/protocol/messages/get_request.h"
#include "dynakv/protocol/messages/write_request.h"

namespace dynakv {

using LocalRequest = std::variant<GetRequest, WriteRequest>;
/// Gets a GetReply, WriteReply or ErrorReply.
using LocalDone = std::function<void(Body reply)>;

/// What the request keeps in memory outside of itself.
std::size_t bytes_of(const LocalRequest& request);

class LocalRequests {
 public:
  /// `id`: drawn by the driver; no client and no node has it.
  explicit LocalRequests(const NodeId& id) : id_(id) {}

  const NodeId& id() const { return id_; }

  void add(LocalRequest request, LocalDone done);
  bool has_waiting() const { return !waiting_.empty(); }
  /// The next one as a message from id() to the core, under the core's layout. Nothing: none waits.
  std::optional<Message> begin_next(LayoutVersion layout);
  /// A message of the core to id() that was released.
  void deliver(Message&& reply);
  /// The node ends, and all are told so. A write that the core had taken may have been applied.
  void close();

 private:
  struct Waiting {
    LocalRequest request;
    LocalDone done;
  };
  struct Pending {
    bool is_write = false;
    LocalDone done;
  };

  NodeId id_;
  std::uint64_t count_ = 0;
  std::deque<Waiting> waiting_;
  std::map<RequestId, Pending> pending_;
};

}  // namespace dynakv
