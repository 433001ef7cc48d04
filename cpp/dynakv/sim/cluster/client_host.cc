#include "dynakv/sim/cluster/client_host.h"

#include <utility>
#include <variant>
#include <vector>

namespace dynakv {

ClientHost::ClientHost(SimWorld& world, Setup setup, Random random)
    : world_(world), setup_(std::move(setup)), session_(setup_.options, random, setup_.rings) {}

void ClientHost::open(const Layout* layout) {
  Outbox out;
  layout != nullptr ? session_.set_layout(now(), *layout, out) : session_.open(now(), out);
  take_effects(out);
}

void ClientHost::start(OperationId id, AnyOperation&& operation) {
  Outbox out;
  session_.start(now(), id, std::move(operation), out);
  take_effects(out);
}

void ClientHost::cancel(OperationId id) {
  Outbox out;
  session_.withdraw(now(), id, out);
  const bool in_doubt = session_.cancel(id);
  take_effects(out);
  setup_.on_reply({id, ErrorReply{.error = {ErrorCode::closed, "the operation was cancelled"},
                                  .in_doubt = in_doubt}});
}

void ClientHost::await_change(WatchWait wait) {
  Outbox out;
  watches_.wait(now(), std::move(wait), out);
  take_effects(out);
}

void ClientHost::end_watch(WatchId watch) {
  Outbox out;
  watches_.end(watch, out);
  take_effects(out);
}

void ClientHost::deliver(const NodeId& sender, Message&& message) {
  Outbox out;
  if (WatchTable::is_for_watch(message.id)) {
    watches_.handle_message(now(), sender, message, out);
  } else {
    session_.handle_message(now(), sender, std::move(message), out);
  }
  take_effects(out);
}

void ClientHost::peer_up(const Hello& hello) {
  Outbox out;
  session_.handle_peer_up(now(), hello, out);
  watches_.handle_peer_up(now(), out);
  take_effects(out);
}

void ClientHost::peer_down(const NodeId& peer) {
  Outbox out;
  session_.handle_peer_down(now(), peer, out);
  watches_.handle_peer_down(now(), peer, out);
  take_effects(out);
}

void ClientHost::take_effects(Outbox& out) {
  if (session_.layout() != nullptr) watches_.follow_layout(now(), out);
  for (const WatchId watch : watches_.take_woken()) {
    world_.events().schedule_in({}, [this, watch] { setup_.on_woken(watch); });
  }
  std::vector<Effect> effects = out.take();
  gather_gets(effects, setup_.gather_count_min);
  for (Effect& effect : effects) {
    if (auto* message = std::get_if<Send>(&effect)) {
      world_.send(setup_.host, message->to, message->message);
    } else if (auto* set = std::get_if<SetTimer>(&effect)) {
      timers_[set->timer] = set->at;
      schedule_timer(set->timer, set->at);
    } else if (auto* reply = std::get_if<Reply>(&effect)) {
      setup_.on_reply(std::move(*reply));
    }
  }
}

void ClientHost::schedule_timer(TimerId timer, Instant at) {
  world_.events().schedule(world_.when(setup_.host, at), [this, timer, at] {
    const auto set_now = timers_.find(timer);
    if (set_now == timers_.end() || set_now->second != at) return;
    if (now().steady < at) return schedule_timer(timer, at);
    timers_.erase(set_now);
    Outbox out;
    timer.kind == TimerKind::watch ? watches_.handle_timer(timer, out)
                                   : session_.handle_timer(now(), timer, out);
    take_effects(out);
  });
}

}  // namespace dynakv
