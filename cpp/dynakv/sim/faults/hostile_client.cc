#include "dynakv/sim/faults/hostile_client.h"

#include <algorithm>
#include <utility>

#include "dynakv/domain/object/object_format.h"
#include "dynakv/protocol/machine/machine.h"
#include "dynakv/protocol/messages/any_message.h"
#include "dynakv/protocol/messages/client/write_request.h"
#include "dynakv/protocol/messages/membership/gossip_messages.h"
#include "dynakv/protocol/messages/membership/layout_messages.h"
#include "dynakv/protocol/messages/replication/replica_messages.h"
#include "dynakv/sim/sim_sometimes.h"

namespace dynakv {
namespace {

constexpr BytesView kHostileBucket = "hostile";
/// Connections that still answer what nodes ask.
constexpr std::size_t kHostileLinkCountMax = 16;
constexpr std::uint64_t kMessagesPerLinkMax = 8;
/// Larger than any value that a node takes.
constexpr std::size_t kHugeValueBytes = (1u << 20) + 1;

/// The place in Body of the answer to what a node asks; that of any message when it asks nothing.
std::size_t answer_to(const Body& question, std::size_t otherwise) {
  if (holds_alternative<LayoutRequest>(question)) return kKindOf<LayoutReply>;
  if (holds_alternative<GossipDigest>(question)) return kKindOf<GossipDelta>;
  if (holds_alternative<GossipDelta>(question)) return kKindOf<GossipDelta>;
  return otherwise;
}

}  // namespace

HostileClient::HostileClient(const Plan& plan, Simulation& simulation)
    : plan_(plan),
      simulation_(simulation),
      sampler_(Random(plan.simulation.seed).stream("hostile client")) {
  // In the slot of the first key: what it does to the slot's actors would harm that one.
  const Slot slot = key_of(plan, 0).slot();
  for (int i = 0; own_key_.empty(); ++i) {
    Bytes key = "h" + std::to_string(i);
    if (slot_of(token_of_key(key)) == slot) own_key_ = std::move(key);
  }
}

void HostileClient::schedule() {
  Random& random = sampler_.random();
  for (int i = 0; i < plan_.hostile_connection_count; ++i) {
    const Instant at{random.between(0, plan_.length.nanoseconds)};
    simulation_.at(at, [this] { connect(); });
  }
}

bool HostileClient::is_of_own_key(const Message& message) {
  return written_bucket_of(message.body) == kHostileBucket;
}

void HostileClient::connect() {
  Random& random = sampler_.random();
  const int node = static_cast<int>(random.below(static_cast<unsigned>(simulation_.node_count())));
  if (!simulation_.node(node).is_running()) return;
  if (links_.size() == kHostileLinkCountMax) links_.pop_front();
  links_.push_back(std::make_unique<Link>());
  Link& link = *links_.back();
  link.node = node;
  link.run = simulation_.node(node).run();
  link.hello = make_hello(node);
  // Some do not introduce themselves.
  if (!random.chance(1, 10)) send(link, {RequestId{}, link.hello});
  for (std::uint64_t i = random.below(kMessagesPerLinkMax); link.is_open && i > 0; --i) {
    say_something(link);
  }
}

NodeId HostileClient::member_id() {
  const auto& members = simulation_.layout().members;
  return members[static_cast<std::size_t>(sampler_.random().below(members.size()))].id;
}

Hello HostileClient::make_hello(int node) {
  Random& random = sampler_.random();
  Hello hello = get_as<Hello>(sampler_.message(kKindOf<Hello>).body);
  hello.role = random.chance(1, 2) ? Role::client : Role::node;
  hello.name = "h" + std::to_string(++name_count_);
  hello.address = hello.name + ":7400";
  hello.cluster = random.chance(1, 2) ? simulation_.layout().cluster : NodeId{};
  switch (random.below(8)) {
    case 0:  // who is a client, or has another name, has no member's id
      hello.sender = member_id();
      break;
    case 1:
      hello.sender = simulation_.node(node).id();
      break;
    case 2:  // a known name has another id
      hello.name = simulation_.node(node).name();
      break;
    default:
      break;
  }
  return hello;
}

void HostileClient::say_something(Link& link) {
  Random& random = sampler_.random();
  if (random.chance(1, 20)) return send(link, random.bytes(1 + random.below(200)));
  Message message = make_message(link);
  auto* write = get_if<WriteRequest>(&message.body);
  if (write != nullptr && random.chance(1, 20)) write->value = Bytes(kHugeValueBytes, 'h');
  Bytes frame;
  if (!encode_message(message, frame)) return;
  if (random.chance(1, 20)) {
    frame[static_cast<std::size_t>(random.below(frame.size()))] ^=
        static_cast<char>(1 << random.below(8));
  }
  send(link, frame);
}

Message HostileClient::make_message(const Link& link) {
  Message message = sampler_.any();
  Random& random = sampler_.random();
  // Half of them look like the answer to a question of some machine.
  if (random.chance(1, 2)) {
    const std::uint64_t waiter = random.below(6);
    message.id = static_cast<RequestId>(waiter << 56 | random.below(1000));
  }
  if (!random.chance(1, 4)) aggravate(message.body, link);
  return message;
}

Bytes HostileClient::harmful_object() {
  Random& random = sampler_.random();
  Object object;
  const auto actor = static_cast<ActorId>(random.next());
  object.put({}, {actor, 1 + random.below(9)}, {.value = "hostile"});
  return encode_object(object);
}

void HostileClient::aggravate(Body& body, const Link& link) {
  const Layout& layout = simulation_.layout();
  const Envelope envelope{Bytes(kDefaultBucket), key_of(plan_, 0).name, {layout.version}};
  const GossipHead head{layout.cluster, layout.version, digest_of(layout)};
  const MemberState gone{{.id = member_id(), .incarnation = kLeftIncarnation}};
  if (RequestHead* request = data_head_of(body)) {
    *request = {Bytes(kHostileBucket), own_key_, layout.version, seconds(2)};
    if (auto* write = get_if<WriteRequest>(&body)) {
      write->context_scope = context_scope(request->bucket, request->key);
    }
  } else if (auto* put = get_if<ReplicaPut>(&body)) {
    *put = {envelope, harmful_object(), {}, {}};
  } else if (auto* relayed = get_if<RelayedPut>(&body)) {
    *relayed = {{envelope, harmful_object(), {}, {}}, member_id(), {member_id()}};
  } else if (auto* hint = get_if<HintPut>(&body)) {
    *hint = {envelope, member_id(), harmful_object(), {}};
  } else if (auto* reply = get_if<LayoutReply>(&body)) {
    Layout other = layout;
    other.version = static_cast<LayoutVersion>(to_number(layout.version) + 1);
    other.members.resize(1);
    reply->layout = encode_layout(other);
  } else if (auto* digest = get_if<GossipDigest>(&body)) {
    *digest = {head, {gone.at, {.id = link.hello.sender, .incarnation = 2, .version = 1}}};
    if (sampler_.random().chance(1, 2)) digest->head.layout = static_cast<LayoutVersion>(99);
  } else if (auto* delta = get_if<GossipDelta>(&body)) {
    *delta = {head, {{gone}, {}}, {}};
  } else if (auto* refusal = get_if<Refusal>(&body)) {
    refusal->claim = {.by = member_id(),
                      .cluster = layout.cluster,
                      .node = simulation_.node(link.node).id(),
                      .directory = {1, 1},
                      .incarnation = 1u << 20,
                      .member_count = 1,
                      .is_free = true};
  }
}

void HostileClient::heard(int from, const NodeId& to, const Message& message) {
  const auto at = std::find_if(links_.begin(), links_.end(), [&](const auto& link) {
    return link->is_open && link->node == from && link->handshake.peer() == to;
  });
  if (at == links_.end()) return;
  const std::size_t any = sampler_.random().below(kMessageRows.size());
  const bool fits = sampler_.random().chance(3, 4);
  Message answer = sampler_.message(fits ? answer_to(message.body, any) : any);
  answer.id = message.id;
  aggravate(answer.body, **at);
  sometimes(SimSometimes::hostile_question_answered);
  // Later, as everything that comes from elsewhere.
  simulation_.at(simulation_.now() + milliseconds(1), [this, to, from, answer = std::move(answer)] {
    for (const auto& link : links_) {
      if (link->node == from && link->handshake.peer() == to) return send(*link, answer);
    }
  });
}

void HostileClient::send(Link& link, const Message& message) {
  Bytes frame;
  if (encode_message(message, frame)) send(link, frame);
}

void HostileClient::send(Link& link, const Bytes& bytes) {
  const SimNode& node = simulation_.node(link.node);
  if (!node.is_running() || node.run() != link.run) link.is_open = false;
  if (!link.is_open) return;
  link.reader.feed(bytes);
  while (link.is_open) {
    auto next = link.reader.next();
    if (next && !next->has_value()) return;
    if (next) {
      take(link, std::move(**next));
    } else {
      link.is_open = false;
      sometimes(SimSometimes::hostile_message_refused);
    }
  }
}

void HostileClient::take(Link& link, Message&& message) {
  SimNode& node = simulation_.node(link.node);
  const auto outcome = link.handshake.handle_message(node.greeter(), message.body);
  switch (outcome.verdict) {
    case Handshake::Verdict::pass:
      return node.deliver(link.hello, std::move(message));
    case Handshake::Verdict::ready:
      return link.reader.accept(sender_of(link.hello.role));
    case Handshake::Verdict::refused:
      node.refused(outcome.refusal);
      break;
    case Handshake::Verdict::refuse:
      sometimes(SimSometimes::hostile_message_refused);
      break;
  }
  link.is_open = false;
}

}  // namespace dynakv
