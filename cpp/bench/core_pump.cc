#include "bench/core_pump.h"

#include <algorithm>
#include <string>
#include <utility>

#include "dynakv/base/spare_blocks.h"
#include "dynakv/domain/object_format.h"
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

}  // namespace

CorePump::CorePump(int node_count, const ProtocolOptions& protocol) {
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
    members.push_back({.id = node->core->id(), .name = options.name});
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
    // Reads the trees of an empty store: from here on they follow each write.
    node->core->handle_timer(now_, {TimerKind::anti_entropy, 0}, out);
    node->core->end_step();
    require(node->store.write_step().has_value(), "first step");
  }
}

CoreNode& CorePump::find(const NodeId& id) {
  return **std::find_if(nodes_.begin(), nodes_.end(),
                        [&](const auto& node) { return node->core->id() == id; });
}

void CorePump::begin(bool put) {
  const std::uint64_t number = begun_++;
  const std::uint64_t key = number % kCoreKeys;
  RequestHead head{.bucket = Bytes(kDefaultBucket),
                   .key = key_of(key),
                   .layout = layout_,
                   .time_left = seconds(5)};
  Message message{static_cast<RequestId>(number), GetRequest{std::move(head)}};
  if (put) {
    WriteRequest write;
    write.head = std::move(std::get<GetRequest>(message.body).head);
    write.context = contexts_[key];
    write.context_scope = context_scope(write.head.bucket, write.head.key);
    write.value = Bytes(kCoreValueBytes, 'v');
    write.write_id = number + 1;
    message.body = std::move(write);
  }
  CoreNode& node = *nodes_[number % nodes_.size()];
  if (gathers_ && !put) return gather(node, std::move(message));
  node.inbox.push_back({kClient, std::move(message)});
}

void CorePump::gather(CoreNode& node, Message&& get) {
  GetRequest& request = std::get<GetRequest>(get.body);
  SingleGet single{get.id, std::exchange(request.head.key, {})};
  auto* last = node.inbox.empty() ? nullptr : &node.inbox.back().message.body;
  auto* gets = last == nullptr ? nullptr : std::get_if<MultiGet>(last);
  if (gets == nullptr || gets->gets.size() == kMultiGetMax) {
    node.inbox.push_back({kClient, {RequestId{}, MultiGet{std::move(request), {}}}});
    gets = &std::get<MultiGet>(node.inbox.back().message.body);
    gets->gets.reserve(kWindow);
  }
  gets->gets.push_back(std::move(single));
}

bool CorePump::step(CoreNode& node) {
  if (node.inbox.empty()) return false;
  node.handled.clear();
  node.handled.swap(node.inbox);
  now_.steady = now_.steady + kStepTime;
  for (CoreEnvelope& envelope : node.handled) {
    node.core->handle_message(now_, envelope.from, std::move(envelope.message), node.out);
  }
  node.core->end_step();
  require(node.store.write_step().has_value(), "step");
  deliver(node.core->id(), node.out.take());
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
      is_last ? inbox.emplace_back(from, std::move(send->message))
              : inbox.emplace_back(from, send->message);
    }
  }
}

void CorePump::check_found(const GetReply& reply) {
  ++answered_;
  require(reply.object.size() > kCoreValueBytes, "a get found nothing");
}

void CorePump::handle_reply(Message& message) {
  if (const auto* many = std::get_if<MultiGetReply>(&message.body)) {
    for (const SingleGetReply& each : many->replies) check_found(each.reply);
    return;
  }
  if (const auto* read = std::get_if<GetReply>(&message.body)) return check_found(*read);
  ++answered_;
  Context& context = contexts_[to_number(message.id) % kCoreKeys];
  if (auto* written = std::get_if<WriteReply>(&message.body)) {
    records_written_ += nodes_.size();
    context = std::move(written->context);
    return;
  }
  const auto* error = std::get_if<ErrorReply>(&message.body);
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
