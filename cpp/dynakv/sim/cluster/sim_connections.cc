#include "dynakv/sim/cluster/sim_connections.h"

#include <utility>

namespace dynakv {
namespace {

constexpr Duration kRedialMin = milliseconds(50);
constexpr Duration kRedialMean = milliseconds(200);
constexpr Duration kLateDialMax = seconds(2);

}  // namespace

SimConnections::SimConnections(const Dependencies& dependencies, Random random, int node_count)
    : world_(dependencies.world),
      endpoints_(dependencies.endpoints),
      network_(dependencies.network),
      random_(random),
      node_count_(node_count) {
  resize(node_count);
}

bool SimConnections::are_all_nodes_connected() const {
  const auto count = static_cast<std::size_t>(node_count_);
  return node_links_up_ == count * (count - 1);
}

void SimConnections::add_client() {
  resize(host_count() + 1);
  is_client_.back() = true;
}

void SimConnections::add_node() {
  resize(host_count() + 1);
  ++node_count_;
}

void SimConnections::connect_all(int host) {
  for (int other = 0; other < host_count(); ++other) {
    if (other == host) continue;
    if (!is_client(other)) dial_after(host, other, {});
    if (!is_client(host)) dial_after(other, host, {});
  }
}

void SimConnections::process_started(int node) {
  for (int other = 0; other < host_count(); ++other) {
    if (other != node && is_up(other, node)) lose_later(other, node, milliseconds(1));
  }
  connect_all(node);
}

void SimConnections::process_ended(int node, Duration notice_min, Duration notice_mean) {
  network_.end_process(node);
  for (int other = 0; other < host_count(); ++other) {
    if (other == node) continue;
    set_up(node, other, false);
    ++connection(node, other).epoch;
    network_.reset(node, other);
    network_.reset(other, node);
    connection(other, node).is_orphaned = true;
    if (is_up(other, node)) lose_later(other, node, notice_min + exponential(random_, notice_mean));
  }
}

void SimConnections::disconnect_all(int node) {
  for (int other = 0; other < host_count(); ++other) {
    if (other == node) continue;
    if (!is_client(other)) lose(node, other);
    lose(other, node);
  }
}

void SimConnections::reset(int a, int b) {
  lose(a, b);
  lose(b, a);
}

void SimConnections::time_out(int a, int b, Duration notice_mean) {
  for (const auto& [from, to] : {std::pair{a, b}, std::pair{b, a}}) {
    const Duration notice = seconds(1) + exponential(random_, notice_mean);
    if (is_up(from, to)) lose_later(from, to, notice);
  }
}

void SimConnections::end_if_blocked(int from, int to) {
  if (is_client(to)) return;  // a client's connection is ended from the client's side
  const bool was_blocked = network_.is_blocked(from, to) || network_.is_blocked(to, from);
  if (was_blocked && is_up(from, to)) lose_later(from, to, {});
}

bool SimConnections::draw_reset() {
  const std::uint32_t permille = world_.disturbances().reset_permille;
  return permille > 0 && random_.chance(permille, 1000);
}

bool SimConnections::is_serving(int host) const {
  return endpoints_.is_running(host) && !endpoints_.is_paused(host);
}

void SimConnections::resize(int count) {
  connections_.resize(static_cast<std::size_t>(count));
  is_client_.resize(connections_.size());
  for (auto& row : connections_) row.resize(connections_.size());
}

void SimConnections::set_up(int from, int to, bool up) {
  bool& was_up = connection(from, to).is_up;
  if (was_up == up) return;
  was_up = up;
  if (is_client(from) || is_client(to)) return;
  up ? ++node_links_up_ : --node_links_up_;
}

void SimConnections::dial_after(int from, int to, Duration delay) {
  Connection& way = connection(from, to);
  if (way.is_dialling || way.is_up) return;
  way.is_dialling = true;
  Duration jitter = exponential(random_, milliseconds(1));
  const std::uint32_t late = world_.disturbances().late_dial_permille;
  if (late > 0 && random_.chance(late, 1000)) {
    jitter = Duration{random_.between(0, kLateDialMax.nanoseconds)};
  }
  world_.events().schedule_in(delay + jitter, [this, from, to] { dial(from, to); });
}

void SimConnections::dial(int from, int to) {
  Connection& way = connection(from, to);
  way.is_dialling = false;
  if (way.is_up || !endpoints_.is_running(from)) return;
  const bool reachable = is_serving(to) && is_serving(from) && !network_.is_blocked(from, to) &&
                         !network_.is_blocked(to, from);
  if (reachable) return establish(from, to);
  dial_after(from, to, kRedialMin + exponential(random_, kRedialMean));
}

std::optional<Hello> SimConnections::say_hello(int by, int to, Handshakes sides) {
  const Greeter& speaker = endpoints_.greeter(by);
  const Greeter& listener = endpoints_.greeter(to);
  Hello hello = speaker.hello_for(listener.own_id());
  const auto outcome = sides.listener.handle_message(listener, hello);
  if (outcome.verdict == Handshake::Verdict::ready) return hello;
  world_.trace({world_.events().now(), "hello refused", to, by, outcome.refusal.error.message});
  endpoints_.refused(by, sides.speaker.handle_message(speaker, outcome.refusal).refusal);
  return std::nullopt;
}

void SimConnections::establish(int from, int to) {
  Handshake accepted = Handshake::accepted();
  Handshake dialled = Handshake::dialled();
  if (!say_hello(from, to, {dialled, accepted})) return dial_after(from, to, seconds(1));
  std::optional<Hello> answer = say_hello(to, from, {accepted, dialled});
  if (!answer) return dial_after(from, to, seconds(1));
  set_up(from, to, true);
  Connection& way = connection(from, to);
  way.peer = endpoints_.id_of(to);
  way.is_orphaned = false;
  ++way.epoch;
  // What is under way on the peer's connection still arrives.
  if (is_client(from) || !has_accepted(from, to)) network_.reset(from, to);
  if (is_client(from)) {
    set_up(to, from, true);
    ++connection(to, from).epoch;
    network_.reset(to, from);
  }
  endpoints_.peer_up(from, std::move(*answer));
}

void SimConnections::lose(int from, int to) {
  Connection& way = connection(from, to);
  if (!way.is_up) return;
  set_up(from, to, false);
  ++way.epoch;
  network_.reset(from, to);
  if (is_client(to)) return;  // the client notices, and redials
  if (is_client(from)) set_up(to, from, false);
  if (!is_up(to, from)) network_.reset(to, from);
  endpoints_.peer_down(from, way.peer);
  dial_after(from, to, kRedialMin);
}

void SimConnections::lose_later(int from, int to, Duration delay) {
  const std::uint64_t epoch = connection(from, to).epoch;
  world_.events().schedule_in(delay, [this, from, to, epoch] {
    if (connection(from, to).epoch == epoch) lose(from, to);
  });
}

}  // namespace dynakv
