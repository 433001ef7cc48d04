#include "dynakv/node/resp/connection/master_choice.h"

#include <algorithm>
#include <set>
#include <utility>

#include "dynakv/domain/strong/partition_name.h"
#include "dynakv/node/resp/connection/peer_requests.h"
#include "dynakv/node/resp/execution/database.h"

namespace dynakv::resp {
namespace {

constexpr Duration kMasterPollInterval = milliseconds(250);
/// An answer, or the lack of one, counts for this long. A poll can wait for kPeerCallTimeout.
constexpr Duration kOfferLifetime = seconds(2);
/// How long a question of a client or a peer keeps this node interested in the master.
constexpr Duration kMasterInterestTime = seconds(10);
/// A node that is cut off names each of the others for this long, since any may be down.
constexpr Duration kMasterGuessTime = seconds(10);
/// The longest wait for a poll, here or at a witness. Clients may allow a Sentinel only 0.5 s.
constexpr Duration kPollPatience = milliseconds(300);
constexpr Duration kPollCheckInterval = milliseconds(5);
/// The calls for one choice.
constexpr int kAskedCandidateCount = 5;
constexpr int kWitnessCount = 3;

}  // namespace

Bytes MasterChoice::Offer::encode() const {
  Bytes bytes;
  ByteWriter out(bytes);
  out.fixed(node.high);
  out.fixed(node.low);
  out.varint(served);
  out.fixed(static_cast<std::uint8_t>(is_fit));
  return bytes + address;
}

std::optional<MasterChoice::Offer> MasterChoice::Offer::decode(BytesView bytes) {
  ByteReader in(bytes);
  const Offer offer{{in.fixed<std::uint64_t>(), in.fixed<std::uint64_t>()},
                    in.varint(),
                    in.fixed<std::uint8_t>() != 0,
                    std::string(in.raw(in.left()))};
  return in.ok() ? std::optional(offer) : std::nullopt;
}

const NodeCore& MasterChoice::core() const { return server_.context.host.core(); }

Now MasterChoice::now() const { return server_.context.service.now(); }

MasterChoice::Offer MasterChoice::own_offer() const {
  const bool is_fit = !is_stopping_ && core().is_ready() && core().has_caught_up() &&
                      core().is_healthy(now(), core().id());
  return {core().id(), server_.failover.served(core()).count(), is_fit, server_.address};
}

// The first owner of a strong database is its proposer.
std::vector<NodeId> MasterChoice::candidates() const {
  std::vector<NodeId> nodes = core().near_members(strong::slot_of_database(bucket_of_database(0)));
  std::erase_if(nodes, [this](const NodeId& node) { return server_.failover.lacks_port(node); });
  return nodes;
}

bool MasterChoice::can_ask(const NodeId& node) const {
  if (node == core().id()) return true;
  const auto silent = silent_until_.find(node);
  return core().is_healthy(now(), node) &&
         (silent == silent_until_.end() || silent->second <= now().steady);
}

Task<std::optional<MasterChoice::Offer>> MasterChoice::ask(NodeId node, Bytes request) {
  const std::vector<Bytes> answers = co_await server_.context.service.peers().ask(node, request);
  if (!answers.empty()) co_return Offer::decode(answers.front());
  std::erase_if(silent_until_, [this](const auto& each) { return each.second <= now().steady; });
  silent_until_[node] = now().steady + kOfferLifetime;
  co_return std::nullopt;
}

Task<MasterChoice::Survey> MasterChoice::survey() {
  const Bytes request = peer_request(PeerRequest::own_offer, {});
  Survey found;
  std::vector<NodeId> unreached;
  int asked_count = 0;
  for (const NodeId& node : candidates()) {
    std::optional<Offer> offer;
    if (node == core().id()) {
      offer = own_offer();
    } else if (can_ask(node)) {
      ++asked_count;
      offer = co_await ask(node, request);
    }
    if (!offer) unreached.push_back(node);
    if (offer && offer->rank() > found.best.rank()) found = {*offer, unreached};
    const bool serves_all = found.best.served >= Failover::existing(core()).count();
    if ((serves_all && found.best.is_fit) || asked_count == kAskedCandidateCount) break;
  }
  surveyed_ = found.best;
  surveyed_until_ = now().steady + kOfferLifetime;
  co_return found;
}

Bytes MasterChoice::answer_as_witness() {
  witness_until_ = now().steady + kMasterInterestTime;
  const bool is_current = now().steady < surveyed_until_ && can_ask(surveyed_.node);
  if (!is_current) polls_at_ = now().steady;
  return (is_current ? surveyed_ : Offer{}).encode();
}

std::vector<NodeId> MasterChoice::witnesses() const {
  std::vector<NodeId> nodes = candidates();
  const std::set<NodeId> near(nodes.begin(), nodes.end());
  for (const Member& member : core().layout()->members) {
    if (!near.contains(member.id) && !server_.failover.lacks_port(member.id))
      nodes.push_back(member.id);
  }
  std::erase(nodes, core().id());
  return nodes;
}

Task<std::optional<MasterChoice::Offer>> MasterChoice::ask_witness(NodeId witness) {
  const Bytes request = peer_request(PeerRequest::witnessed_offer, {});
  const Instant deadline = now().steady + kPollPatience;
  while (true) {
    std::optional<Offer> offer = co_await ask(witness, request);
    // A nil node means that the witness has yet to find out.
    if (!offer || !offer->node.is_nil() || now().steady >= deadline) co_return offer;
    co_await server_.context.service.pause(kPollCheckInterval);
  }
}

Task<std::optional<MasterChoice::Offer>> MasterChoice::agreed_offer() {
  Survey found = co_await survey();
  if (found.unreached.empty()) co_return found.best;
  const std::vector<NodeId> near = candidates();
  const std::vector<NodeId> others = witnesses();
  bool has_answer = found.best.node != core().id();
  int asked_count = 0;
  for (const NodeId& witness : others) {
    // A distant node only shows that this node's links work.
    const bool is_useless = has_answer && std::ranges::count(near, witness) == 0;
    if (found.unreached.empty() || is_useless || asked_count == kWitnessCount) break;
    if (!can_ask(witness)) continue;
    ++asked_count;
    const std::optional<Offer> offer = co_await ask_witness(witness);
    has_answer = has_answer || offer.has_value();
    if (!offer || offer->rank() < found.best.rank()) continue;
    const auto earlier = std::ranges::find(found.unreached, offer->node);
    if (earlier != found.unreached.end()) found.best = *offer;
    found.unreached.erase(earlier, found.unreached.end());
  }
  if (has_answer) co_return found.best;
  const auto is_suspect = [this](const NodeId& node) { return core().is_suspect(node); };
  if (others.size() > 1 && !std::ranges::all_of(others, is_suspect)) co_return std::nullopt;
  // It may have noticed the loss of its quorums since the survey.
  co_return own_offer();
}

Task<MasterChoice::Offer> MasterChoice::improve(Offer best) {
  if (Offer own = own_offer(); best.node.is_nil() || own.served > best.served)
    best = std::move(own);
  if (best.served >= Failover::existing(core()).count()) co_return best;
  // Nodes of every release answer this request.
  const Bytes request = peer_request(PeerRequest::count_served, {});
  std::vector<Bytes> answers = co_await server_.context.service.peers().ask_all(request);
  // Clients take another address for a failover, so the order of arrival must not matter.
  std::ranges::sort(answers);
  for (const Bytes& answer : answers) {
    ByteReader in(answer);
    if (const std::size_t count = in.varint(); count > best.served) {
      best = {.served = count, .address = std::string(in.raw(in.left()))};
    }
  }
  co_return best;
}

bool MasterChoice::is_conclusive(const Offer& best) const {
  return best.served >= Failover::existing(core()).count() ||
         (core().layout() != nullptr && core().availability().reaches_majority());
}

std::optional<std::string> MasterChoice::guess(const Offer& best) const {
  std::vector<std::string> guesses;
  for (Failover::Peer& peer : server_.failover.peers(now(), core())) {
    if (peer.is_member && !peer.is_reachable) guesses.push_back(std::move(peer.address));
  }
  if (best.served > 0) guesses.push_back(best.address);
  if (guesses.empty()) return std::nullopt;
  const Duration outage = server_.failover.outage_time(now().steady);
  const auto turn = static_cast<std::size_t>(outage.nanoseconds / kMasterGuessTime.nanoseconds);
  return guesses[turn % guesses.size()];
}

Task<std::optional<std::string>> MasterChoice::name() {
  asked_until_ = now().steady + kMasterInterestTime;
  const Instant deadline = now().steady + kPollPatience;
  for (const std::size_t before = choice_count_;
       choice_count_ == before && now().steady < deadline;) {
    start_poll(true);
    if (choice_count_ == before) co_await server_.context.service.pause(kPollCheckInterval);
  }
  const Offer best = chosen_ && chosen_->node != core().id() ? *chosen_ : own_offer();
  std::optional<std::string> address = is_conclusive(best) ? best.address : guess(best);
  has_guessed_ = has_guessed_ || address != named_;
  co_return address;
}

bool MasterChoice::has_clients() const {
  return server_.context.options.resp_agrees_on_master &&
         (now().steady < asked_until_ || server_.broker.has_subscribers(kSwitchChannel));
}

void MasterChoice::follow() {
  if (is_polling_ || now().steady < polls_at_) return;
  if (has_clients()) return start_poll(true);
  named_.clear();
  has_guessed_ = false;
  if (now().steady >= asked_until_) chosen_.reset();
  polls_at_ = now().steady + kMasterPollInterval;
  if (now().steady < witness_until_) start_poll(false);
}

Instant MasterChoice::next_timer() const {
  const Broker& broker = server_.broker;
  const bool may_poll = now().steady < std::max(witness_until_, asked_until_) ||
                        broker.name_count(SubscriptionKind::pattern) != 0 ||
                        broker.subscriber_count(SubscriptionKind::channel, kSwitchChannel) != 0;
  return may_poll && !is_polling_ ? polls_at_ : Instant::far_future();
}

void MasterChoice::start_poll(bool is_for_clients) {
  if (std::exchange(is_polling_, true)) return;
  poll_ = poll(is_for_clients);
  poll_.start();
}

Task<> MasterChoice::poll(bool is_for_clients) {
  if (is_for_clients) {
    std::optional<Offer> start = Offer{};
    if (server_.context.options.resp_agrees_on_master) start = co_await agreed_offer();
    if (start) {
      const Offer best = co_await improve(*start);
      if (is_conclusive(best)) announce(best.address);
      chosen_ = best;
    }
    ++choice_count_;
  } else {
    co_await survey();
  }
  polls_at_ = now().steady + kMasterPollInterval;
  is_polling_ = false;
}

void MasterChoice::announce(const std::string& address) {
  const NodeOptions& options = server_.context.options;
  const std::string before = named_.empty() ? address : named_;
  named_ = address;
  const bool is_news = std::exchange(has_guessed_, false) || before != address;
  if (!is_news || !options.resp_agrees_on_master) return;
  Publication event{false, Bytes(kSwitchChannel), options.resp_service_name};
  for (const std::string& each : {before, address}) {
    for (const std::string& part : ip_and_port(each)) event.message += " " + part;
  }
  server_.broker.deliver(event, [](const ClientProof&) { return true; });
}

}  // namespace dynakv::resp
