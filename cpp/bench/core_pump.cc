#include "bench/core_pump.h"

#include <algorithm>
#include <string>
#include <utility>

#include "dynakv/base/spare_blocks.h"
#include "dynakv/domain/object/object_format.h"
#include "dynakv/protocol/messages/client/context_scope.h"
#include "dynakv/protocol/messages/client/error_reply.h"
#include "dynakv/protocol/messages/client/get_reply.h"
#include "dynakv/protocol/messages/client/get_request.h"
#include "dynakv/protocol/messages/client/multi_get_messages.h"
#include "dynakv/protocol/messages/client/write_reply.h"
#include "dynakv/protocol/messages/client/write_request.h"
#include "dynakv/protocol/messages/membership/gossip_messages.h"
#include "dynakv/protocol/messages/request_id.h"
#include "bench/measure.h"

namespace dynakv::bench {
namespace {

constexpr std::size_t kCoreValueBytes = 100;
/// Requests that a node finds ready at once.
constexpr std::uint64_t kWindow = 64;
constexpr NodeId kClient{1, 1};
/// So much time passes with each step.
constexpr Duration kStepTime = microseconds(100);

Bytes key_of(std::uint64_t number) {
  Bytes key = std::to_string(number);
  return Bytes(16 - key.size(), '0') + key;
}

template <typename Request>
Request& add_request(CoreNode& node, RequestId id) {
  return get_as<Request>(node.inbox.emplace_back(kClient, id, Request()).message.body);
}

}  // namespace

CorePump::CorePump(int node_count, const ProtocolOptions& protocol) : value_(kCoreValueBytes, 'v') {
  for (std::uint64_t i = 0; i < kCoreKeys; ++i) {
    keys_.push_back({key_of(i), context_scope(kDefaultBucket, key_of(i))});
  }
  std::vector<Member> members;
  Outbox out;
  for (int i = 0; i < node_count; ++i) {
    auto node = std::make_unique<CoreNode>();
    NodeCoreOptions options;
    options.name = "n" + std::to_string(i);
    options.protocol = protocol;
    node->core = std::make_unique<NodeCore>(options, node->store,
                                            Random(1000 + static_cast<std::uint64_t>(i)));
    require(node->core->start(now_, {"boot", "place"}, out).has_value(), "start of a core");
    node->id = node->core->id();
    members.push_back({.id = node->id, .name = options.name});
    nodes_.push_back(std::move(node));
  }
  BucketProperties defaults;
  defaults.n = node_count;
  if (node_count == 1) defaults.r = defaults.w = QuorumSize::count(1);
  const Layout layout = first_layout(std::move(members), defaults, {}).value();
  layout_ = layout.version;
  for (auto& node : nodes_) {
    require(node->core->adopt_layout(now_, layout, out).has_value(), "adoption of the layout");
  }
  for (auto& node : nodes_) {
    for (auto& peer : nodes_) {
      if (peer == node) continue;
      node->core->handle_peer_up(now_, peer->core->hello_for(node->core->id()), out);
    }
    // Requests would wait for the poll of the clocks.
    for (const Effect& effect : out.take()) {
      const auto* send = std::get_if<Send>(&effect);
      if (send == nullptr || RequestIds::waiter_of(send->message.id) != Waiter::clock_keeper)
        continue;
      const GossipHead head{.cluster = layout.cluster, .wall = now_.wall};
      node->core->handle_message(now_, send->to.front(),
                                 {send->message.id, GossipDelta{head, {}, {}}}, out);
    }
    // Reads the trees of an empty store: from here on they follow each write.
    node->core->handle_timer(now_, {TimerKind::anti_entropy, 0}, out);
    node->core->end_step();
    require(node->store.write_step().has_value(), "first step");
  }
}

CoreNode& CorePump::find(const NodeId& id) {
  return **std::ranges::find(nodes_, id, [](const auto& node) { return node->id; });
}

void CorePump::describe(std::uint64_t number, RequestHead& head) const {
  head.bucket.assign(kDefaultBucket);
  head.key.assign(keys_[number % kCoreKeys].name);
  head.layout = layout_;
  head.time_left = seconds(5);
}

void CorePump::begin(bool put) {
  const std::uint64_t number = begun_++;
  CoreNode& node = *nodes_[number % nodes_.size()];
  if (gathers_ && !put) return gather(node, number);
  const auto id = static_cast<RequestId>(number);
  if (!put) return describe(number, add_request<GetRequest>(node, id).head);
  auto& write = add_request<WriteRequest>(node, id);
  describe(number, write.head);
  const Key& key = keys_[number % kCoreKeys];
  write.context = key.context;
  write.context_scope = key.scope;
  write.value = value_;
  write.write_id = (number + 1) << 8;
  write.is_numbered = true;
  write.head.may_move = write.has_deadline = true;
  write.deadline = {now_.steady + seconds(1) - Instant{}, {now_.wall.milliseconds + 1000}};
}

void CorePump::gather(CoreNode& node, std::uint64_t number) {
  auto* last = node.inbox.empty() ? nullptr : &node.inbox.back().message.body;
  auto* gets = last == nullptr ? nullptr : get_if<MultiGet>(last);
  if (gets == nullptr || gets->gets.size() == kMultiGetMax) {
    gets = &add_request<MultiGet>(node, RequestId{});
    describe(number, gets->terms.head);
    gets->terms.head.key.clear();
    gets->gets.reserve(kWindow);
  }
  gets->gets.push_back({static_cast<RequestId>(number), keys_[number % kCoreKeys].name});
}

bool CorePump::step(CoreNode& node) {
  if (node.inbox.empty()) return false;
  node.handled.clear();
  node.handled.swap(node.inbox);
  now_.steady = now_.steady + kStepTime;
  if (now_.steady.nanoseconds % milliseconds(1).nanoseconds == 0) ++now_.wall.milliseconds;
  for (CoreEnvelope& envelope : node.handled) {
    node.core->handle_message(now_, envelope.from, std::move(envelope.message), node.out);
  }
  node.core->end_step();
  require(node.store.write_step().has_value(), "step");
  deliver(node.id, node.out.take());
  return true;
}

void CorePump::deliver(const NodeId& from, std::vector<Effect> effects) {
  for (Effect& effect : effects) {
    auto* send = std::get_if<Send>(&effect);
    if (send == nullptr) continue;
    if (send->to.front() == kClient) {
      handle_reply(send->message);
      continue;
    }
    for (const NodeId& to : send->to) {
      std::vector<CoreEnvelope>& inbox = find(to).inbox;
      const bool is_last = &to == &send->to.back();
      is_last ? inbox.emplace_back(from, send->message.id, std::move(send->message.body))
              : inbox.emplace_back(from, send->message.id, send->message.body);
    }
  }
}

void CorePump::check_found(const GetReply& reply) {
  ++answered_;
  if (reply.object.size() <= kCoreValueBytes) require(false, "a get found nothing");
}

void CorePump::handle_reply(Message& message) {
  if (const auto* many = get_if<MultiGetReply>(&message.body)) {
    for (const SingleGetReply& each : many->replies) check_found(each.reply);
    return;
  }
  if (const auto* read = get_if<GetReply>(&message.body)) return check_found(*read);
  ++answered_;
  Context& context = keys_[to_number(message.id) % kCoreKeys].context;
  if (auto* written = get_if<WriteReply>(&message.body)) {
    context = std::move(written->context);
    return;
  }
  const auto* error = get_if<ErrorReply>(&message.body);
  require(false, "an operation failed: " + (error == nullptr ? "" : error->error.message));
}

void CorePump::run(std::uint64_t count, bool puts) {
  SpareBlocks spare;  // as the loop of a real node has
  const SpareBlocks::Use use(spare);
  const std::uint64_t end = answered_ + count;
  const std::uint64_t window = kWindow * nodes_.size();
  while (answered_ < end) {
    // Each operation that ended lets another one begin.
    while (begun_ < end && begun_ - answered_ < window) begin(puts);
    bool moved = false;
    for (auto& node : nodes_) moved = step(*node) || moved;
    require(moved, "no message moves, but operations are open");
  }
  // The answers that no quorum waited for.
  for (bool moved = true; moved;) {
    moved = false;
    for (auto& node : nodes_) moved = step(*node) || moved;
  }
}

}  // namespace dynakv::bench
