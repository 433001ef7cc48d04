// The subscriptions of this node's connections, and the delivery of messages to them.
//
// The receivers of a message share its bytes until their connections have room for it.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "dynakv/node/resp/glob.h"
#include "dynakv/node/resp/pubsub/publication.h"
#include "dynakv/protocol/messages/rights.h"

namespace dynakv::resp {

/// Of one connection.
inline constexpr std::size_t kSubscriptionCountMax = 100'000;
/// Distinct patterns of one node, each counted once for every 64 bytes. Every message is matched
/// against all of them.
inline constexpr std::size_t kPatternCountMax = 4096;
/// A connection for which so many bytes of messages wait, beyond its output buffer, is closed.
inline constexpr std::size_t kInboxBytesMax = std::size_t{32} << 20;

/// The values are on the wire.
enum class SubscriptionKind : std::uint8_t { channel = 0, pattern = 1, sharded = 2 };

/// One connection's part.
class Subscriber {
 public:
  using Names = std::set<Bytes, std::less<>>;

  const Names& names(SubscriptionKind kind) const { return names_[static_cast<std::size_t>(kind)]; }
  std::size_t count() const { return names_[0].size() + names_[1].size() + names_[2].size(); }
  bool has_messages() const { return !inbox_.empty(); }
  bool has_overflowed() const { return inbox_bytes_ > kInboxBytesMax; }
  /// Appends waiting messages while there is room, and returns the number of bytes.
  std::size_t take_messages(Bytes& output, std::size_t room, bool is_resp3);
  /// Its subscriptions, and its share of the waiting messages.
  std::size_t held_bytes() const { return held_bytes_; }

  /// Called when a message arrives. This and the proof must be set before it subscribes.
  std::function<void()> wake;
  const ClientProof* proof = nullptr;

 private:
  friend class Broker;

  struct Delivery {
    /// In RESP, without the first byte: the kind of message, and the channel with the message.
    std::shared_ptr<const Bytes> head;
    std::shared_ptr<const Bytes> body;
    std::size_t share_bytes = 0;
  };

  std::array<Names, 3> names_;
  std::deque<Delivery> inbox_;
  std::size_t inbox_bytes_ = 0;
  std::size_t held_bytes_ = 0;
};

class Broker {
 public:
  /// Throws at a limit. The subscriber must not move until it has left.
  void subscribe(Subscriber& subscriber, SubscriptionKind kind, BytesView name);
  void unsubscribe(Subscriber& subscriber, SubscriptionKind kind, BytesView name);
  /// Ends its subscriptions, and drops its messages.
  void leave(Subscriber& subscriber);

  /// Returns the number of receivers. `may_receive` judges each.
  std::size_t deliver(const Publication& publication,
                      const std::function<bool(const ClientProof&)>& may_receive);

  std::vector<BytesView> names(SubscriptionKind kind, const Glob& filter) const;
  std::size_t name_count(SubscriptionKind kind) const { return topics_of(kind).size(); }
  std::size_t subscriber_count(SubscriptionKind kind, BytesView name) const;
  /// By its name or by a pattern.
  bool has_subscribers(BytesView channel) const;

 private:
  struct Topic {
    std::set<Subscriber*> subscribers;
    std::shared_ptr<const Bytes> head;
    /// Of a pattern.
    std::optional<Glob> glob;
  };
  using Topics = std::map<Bytes, Topic, std::less<>>;

  const Topics& topics_of(SubscriptionKind kind) const {
    return topics_[static_cast<std::size_t>(kind)];
  }

  std::array<Topics, 3> topics_;
  std::size_t pattern_count_ = 0;
};

}  // namespace dynakv::resp
