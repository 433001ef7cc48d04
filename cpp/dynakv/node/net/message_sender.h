// Puts a node's messages on its links, in the form that each receiver's release understands.
//
// Invariant: whoever waits for a message that cannot be sent, because it is too large or too new,
// gets an error instead. A request that finds no room is left to its sender's timeout.
//
// Threads: the node's.
#pragma once

#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

#include "dynakv/node/net/backpressure.h"
#include "dynakv/node/net/links.h"
#include "dynakv/protocol/machine/outbox.h"

namespace dynakv {

class MessageSender {
 public:
  /// An error for the node's own core, as if `from` had sent it.
  struct OwnAnswer {
    NodeId from;
    Message message;
  };

  /// The referents outlive the sender. `resend` takes the messages that replace one, and passes
  /// them to send().
  MessageSender(Links& links, Backpressure& backpressure, std::function<void(Send&)> resend)
      : links_(links), backpressure_(backpressure), resend_(std::move(resend)) {}

  /// False if the message went to nobody.
  bool send(Send& effect);

  bool has_own_answers() const { return !own_answers_.empty(); }
  std::vector<OwnAnswer> take_own_answers() { return std::exchange(own_answers_, {}); }
  std::uint64_t too_large_count() const { return too_large_count_; }

 private:
  bool is_unknown_to(const NodeId& to, const Message& message);
  /// True when too much waits for this node already.
  bool finds_no_room(const NodeId& to, const Message& message);
  /// Removes what a client of the previous release could not decode, so that it keeps working.
  /// A node always gets the whole layout.
  void adapt_layout(LayoutReply& reply, const NodeId& to) const;
  void answer_too_large(Send& effect);

  Links& links_;
  Backpressure& backpressure_;
  std::function<void(Send&)> resend_;
  std::vector<OwnAnswer> own_answers_;
  std::uint64_t too_large_count_ = 0;
};

}  // namespace dynakv
