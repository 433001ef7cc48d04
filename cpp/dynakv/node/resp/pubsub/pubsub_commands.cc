// Publish and subscribe.
#include <set>
#include <utility>
#include <vector>

#include "dynakv/node/resp/connection/handlers.h"
#include "dynakv/node/resp/connection/peer_requests.h"

namespace dynakv::resp {
namespace {

SubscriptionKind subscription_of(const Command& command) {
  if (command.has(kOfPatterns)) return SubscriptionKind::pattern;
  return command.has(kOfShardChannels) ? SubscriptionKind::sharded : SubscriptionKind::channel;
}

void confirm(Call& call, SubscriptionKind kind, const std::optional<Bytes>& name) {
  const Subscriber& subscriber = call.session.subscriber;
  const std::size_t sharded = subscriber.names(SubscriptionKind::sharded).size();
  call.reply.push(3);
  call.reply.bulk(call.command.name);
  call.reply.bulk_or_null(name);
  call.reply.count(kind == SubscriptionKind::sharded ? sharded : subscriber.count() - sharded);
}

Task<std::set<Bytes>> names_everywhere(Call& call, SubscriptionKind kind, BytesView pattern) {
  const Bytes content = Bytes(1, static_cast<char>(kind)).append(pattern_argument(pattern));
  const std::vector<Bytes> answers =
      co_await ask_everywhere(call.session.server, peer_request(PeerRequest::list_names, content));
  std::set<Bytes> names;
  for (const Bytes& answer : answers) {
    for (ByteReader in(answer); !in.at_end();) names.emplace(in.string());
    co_await call.pacer().pace();
  }
  co_return names;
}

Task<> count_everywhere(Call& call, SubscriptionKind kind) {
  Bytes content(1, static_cast<char>(kind));
  for (const Bytes& name : call.from(2)) ByteWriter(content).string(name);
  const std::vector<Bytes> answers = co_await ask_everywhere(
      call.session.server, peer_request(PeerRequest::count_subscribers, content));
  std::vector<ByteReader> readers(answers.begin(), answers.end());
  call.reply.array(2 * call.from(2).size());
  for (const Bytes& name : call.from(2)) {
    std::size_t count = 0;
    for (ByteReader& in : readers) count += in.varint();
    call.reply.bulk(name);
    call.reply.count(count);
  }
}

}  // namespace

// It never suspends, so no message overtakes its confirmation.
Task<> subscribe(Call& call) {
  Session& session = call.session;
  const SubscriptionKind kind = subscription_of(call.command);
  std::vector<BytesView> added;
  try {
    for (const Bytes& name : call.from(1)) {
      kind == SubscriptionKind::pattern ? pattern_argument(name) : channel_argument(name);
      if (!session.subscriber.names(kind).contains(name)) added.emplace_back(name);
      session.server.broker.subscribe(session.subscriber, kind, name);
      confirm(call, kind, name);
    }
  } catch (const CommandError&) {
    for (const BytesView name : added)
      session.server.broker.unsubscribe(session.subscriber, kind, name);
    throw;
  }
  co_return;
}

Task<> unsubscribe(Call& call) {
  Session& session = call.session;
  const SubscriptionKind kind = subscription_of(call.command);
  const Subscriber::Names& all = session.subscriber.names(kind);
  const Arguments names = call.from(1).empty()
                              ? Arguments(all.begin(), all.end())
                              : Arguments(call.from(1).begin(), call.from(1).end());
  if (names.empty()) confirm(call, kind, std::nullopt);
  for (const Bytes& name : names) {
    session.server.broker.unsubscribe(session.subscriber, kind, name);
    confirm(call, kind, name);
  }
  co_return;
}

Task<> publish(Call& call) {
  const Publication message{call.command.has(kOfShardChannels),
                            Bytes(channel_argument(call.arguments[1])), call.arguments[2]};
  if (message.channel == kSwitchChannel) call.session.caller.require(Right::admin, {});
  const std::uint64_t count = co_await publish_everywhere(call.session, std::span(&message, 1));
  call.reply.count(count);
}

Task<> pubsub(Call& call) {
  const bool is_sharded = lower_case(call.arguments[1]).starts_with("shard");
  const SubscriptionKind kind = is_sharded ? SubscriptionKind::sharded : SubscriptionKind::channel;
  if (is_subcommand(call, is_sharded ? "shardchannels" : "channels", 2, 3)) {
    const BytesView pattern = call.arguments.size() == 3 ? BytesView(call.arguments[2]) : "*";
    const std::set<Bytes> names = co_await names_everywhere(call, kind, pattern);
    call.reply.bulks(names);
  } else if (is_subcommand(call, is_sharded ? "shardnumsub" : "numsub", 2, SIZE_MAX)) {
    co_await count_everywhere(call, kind);
  } else if (is_subcommand(call, "numpat", 2, 2)) {
    const std::set<Bytes> names = co_await names_everywhere(call, SubscriptionKind::pattern, "*");
    call.reply.count(names.size());
  } else {
    throw unknown_subcommand(call);
  }
}

}  // namespace dynakv::resp
