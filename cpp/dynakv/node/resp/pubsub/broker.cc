#include "dynakv/node/resp/pubsub/broker.h"

#include <algorithm>
#include <utility>

#include "dynakv/node/canary.h"
#include "dynakv/node/resp/arguments.h"
#include "dynakv/node/resp/connection/resp_writer.h"

namespace dynakv::resp {
namespace {

/// Of the entries of one subscription, and of the automaton for 64 bytes of a pattern.
constexpr std::size_t kSubscriptionBytes = 384;
constexpr std::size_t kPatternUnitBytes = 2048;

std::size_t pattern_units(SubscriptionKind kind, BytesView name) {
  return kind == SubscriptionKind::pattern ? 1 + name.size() / 64 : 0;
}

std::size_t subscription_bytes(SubscriptionKind kind, BytesView name) {
  return kSubscriptionBytes + 2 * name.size() + kPatternUnitBytes * pattern_units(kind, name);
}

std::shared_ptr<const Bytes> message_head(SubscriptionKind kind, BytesView name) {
  RespWriter head;
  const bool is_pattern = kind == SubscriptionKind::pattern;
  head.array(is_pattern ? 4 : 3);
  head.bulk(is_pattern ? "pmessage" : kind == SubscriptionKind::sharded ? "smessage" : "message");
  if (is_pattern) head.bulk(name);
  return std::make_shared<const Bytes>(head.bytes.substr(1));
}

}  // namespace

std::size_t Subscriber::take_messages(Bytes& output, std::size_t room, bool is_resp3) {
  const std::size_t start = output.size();
  if (canary(FrontendCanary::newest_message_leaves_first)) std::ranges::reverse(inbox_);
  for (; !inbox_.empty() && output.size() - start < room; inbox_.pop_front()) {
    const auto& [head, body, share_bytes] = inbox_.front();
    output.append(1, is_resp3 ? '>' : '*').append(*head).append(*body);
    inbox_bytes_ -= sizeof(Delivery) + body->size();
    held_bytes_ -= share_bytes;
  }
  return output.size() - start;
}

void Broker::subscribe(Subscriber& subscriber, SubscriptionKind kind, BytesView name) {
  if (subscriber.names(kind).contains(name)) return;
  if (subscriber.count() >= kSubscriptionCountMax) {
    throw CommandError("ERR a connection can have 100,000 subscriptions");
  }
  Topics& topics = topics_[static_cast<std::size_t>(kind)];
  auto topic = topics.find(name);
  if (topic == topics.end()) {
    if (pattern_count_ + pattern_units(kind, name) > kPatternCountMax) {
      throw CommandError("ERR the clients of a node can subscribe to 4,096 distinct patterns");
    }
    pattern_count_ += pattern_units(kind, name);
    topic = topics.emplace(name, Topic{.head = message_head(kind, name)}).first;
    if (kind == SubscriptionKind::pattern) topic->second.glob.emplace(name);
  }
  topic->second.subscribers.insert(&subscriber);
  subscriber.names_[static_cast<std::size_t>(kind)].emplace(name);
  subscriber.held_bytes_ += subscription_bytes(kind, name);
}

void Broker::unsubscribe(Subscriber& subscriber, SubscriptionKind kind, BytesView name) {
  Subscriber::Names& names = subscriber.names_[static_cast<std::size_t>(kind)];
  const auto own = names.find(name);
  if (own == names.end()) return;
  Topics& topics = topics_[static_cast<std::size_t>(kind)];
  const auto topic = topics.find(name);
  topic->second.subscribers.erase(&subscriber);
  if (topic->second.subscribers.empty()) {
    pattern_count_ -= pattern_units(kind, name);
    topics.erase(topic);
  }
  subscriber.held_bytes_ -= subscription_bytes(kind, name);
  names.erase(own);
}

void Broker::leave(Subscriber& subscriber) {
  for (const auto kind :
       {SubscriptionKind::channel, SubscriptionKind::pattern, SubscriptionKind::sharded}) {
    while (!subscriber.names(kind).empty())
      unsubscribe(subscriber, kind, *subscriber.names(kind).begin());
  }
  subscriber.inbox_.clear();
  subscriber.inbox_bytes_ = subscriber.held_bytes_ = 0;
}

std::size_t Broker::deliver(const Publication& publication,
                            const std::function<bool(const ClientProof&)>& may_receive) {
  std::vector<std::pair<Subscriber*, const Topic*>> receivers;
  const auto add = [&](const Topic& topic) {
    for (Subscriber* subscriber : topic.subscribers) {
      if (!subscriber->has_overflowed() && may_receive(*subscriber->proof)) {
        receivers.emplace_back(subscriber, &topic);
      }
    }
  };
  const Topics& named =
      topics_of(publication.is_sharded ? SubscriptionKind::sharded : SubscriptionKind::channel);
  if (const auto topic = named.find(publication.channel); topic != named.end()) add(topic->second);
  for (const auto& [pattern, topic] : topics_of(SubscriptionKind::pattern)) {
    if (!publication.is_sharded && topic.glob && topic.glob->matches(publication.channel))
      add(topic);
  }
  if (receivers.empty()) return 0;
  RespWriter encoded;
  encoded.bulk(publication.channel);
  encoded.bulk(publication.message);
  const auto body = std::make_shared<const Bytes>(std::move(encoded.bytes));
  const std::size_t share_bytes = sizeof(Subscriber::Delivery) + body->size() / receivers.size();
  for (const auto& [subscriber, topic] : receivers) {
    subscriber->inbox_.push_back({topic->head, body, share_bytes});
    subscriber->inbox_bytes_ += sizeof(Subscriber::Delivery) + body->size();
    subscriber->held_bytes_ += share_bytes;
    subscriber->wake();
  }
  return receivers.size();
}

bool Broker::has_subscribers(BytesView channel) const {
  return subscriber_count(SubscriptionKind::channel, channel) != 0 ||
         std::ranges::any_of(topics_of(SubscriptionKind::pattern), [channel](const auto& each) {
           return each.second.glob && each.second.glob->matches(channel);
         });
}

std::vector<BytesView> Broker::names(SubscriptionKind kind, const Glob& filter) const {
  std::vector<BytesView> found;
  for (const auto& topic : topics_of(kind)) {
    if (filter.matches(topic.first)) found.emplace_back(topic.first);
  }
  return found;
}

std::size_t Broker::subscriber_count(SubscriptionKind kind, BytesView name) const {
  const auto topic = topics_of(kind).find(name);
  return topic != topics_of(kind).end() ? topic->second.subscribers.size() : 0;
}

}  // namespace dynakv::resp
