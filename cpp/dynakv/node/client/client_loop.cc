#include "dynakv/node/client/client_loop.h"

#include <algorithm>
#include <chrono>
#include <exception>
#include <utility>

#include "dynakv/adapters/system/system_clock.h"
#include "dynakv/base/prefetch.h"
#include "dynakv/node/net/reported_settings.h"
#include "dynakv/node/support/process_rings.h"
#include "dynakv/protocol/client/gather_gets.h"
#include "dynakv/protocol/messages/admin/status_messages.h"
#include "dynakv/protocol/messages/client/write_request.h"
#include "dynakv/protocol/routing/request_error.h"

namespace dynakv {
namespace {

/// How long run() waits for the next help(). Longer than a program usually takes between two
/// requests; and a request that nobody waits for begins so much later.
constexpr std::chrono::milliseconds kHelpPause{2};

/// So many corked batches begin together: nodes then work while the next ones are made.
constexpr std::size_t kCorkedCountMax = 32;
/// After this time they begin with any turn, and there is one in each second at least.
constexpr Duration kCorkPatience = milliseconds(5);

/// So many operations start together, and wait for memory together.
constexpr std::size_t kAdmittedCountMax = 32;

ErrorReply ended(const Operation& operation, const std::string& why, bool started) {
  const bool is_write = std::holds_alternative<WriteOperation>(operation);
  return {.error = {ErrorCode::closed, why}, .in_doubt = started && is_write};
}

/// A node would take the request for a malformed one, and close the connection.
std::optional<UnsentAnswer> answer_to_oversized_value(const Body& body) {
  const auto* write = get_if<WriteRequest>(&body);
  if (write == nullptr || write->value.size() <= kValueBytesHardMax) return std::nullopt;
  const std::string subject = write->kind == WriteKind::merge ? "the object to merge" : "the value";
  return answer_to_unsent(
      body, {ErrorCode::value_too_large, subject + " has " + std::to_string(write->value.size()) +
                                             " bytes; the limit of one request is 16 MiB"});
}

}  // namespace

ClientLoop::ClientLoop(std::vector<std::string> contact_points, const ClientOptions& options,
                       Random random, ClientDoor door)
    : contact_points_(std::move(contact_points)),
      session_(options, random.stream("session"), process_ring),
      id_(session_.id()),
      has_login_(!door.login.user.empty()),
      tls_(std::move(door.tls)),
      links_(reactor_,
             {.message_bytes_max = kClientMessageBytesMax, .login = std::move(door.login)}, *this,
             random.stream("links")) {
  if (tls_ != nullptr) links_.set_filters(*tls_);
  publish_time();
  session_.on_retry = [this](const NodeError& error) {
    note_event(false, "retrying a request that failed at node " +
                          name_in(layout_.get(), error.node) + ": " +
                          std::string(error_name(error.code)));
  };
}

void ClientLoop::set_layout(const Layout& layout, WallTime cluster_time) {
  session_.cluster_time().note(link_now().steady, cluster_time.milliseconds);
  publish_time();
  session_.set_layout(link_now(), layout, out_);
  board_.layout = std::make_shared<const Layout>(layout);
}

void ClientLoop::note_event(bool is_warning, std::string text) {
  events_.add({is_warning, std::move(text), link_now().wall});
}

void ClientLoop::run() {
  std::unique_lock turns(turns_mutex_);
  try {
    session_.open(link_now(), out_);
    end_turn();
    while (!end_requested_.load() && !has_failed_) {
      turn();
      // In this order: whoever submits something counts it first, and then says so.
      must_run_.store(false);
      const bool is_idle = in_flight_.load() == 0 && !end_requested_.load();
      if (is_idle && was_waited_for_.exchange(false)) make_way(turns);
    }
    now_.reset();
    session_.close(link_now(), out_);
    perform_effects();
  } catch (const std::exception&) {
    // A check failed in the session: what is in flight ends below, nothing is started any more.
  }
  close();
  has_ended_ = true;
}

void ClientLoop::turn() {
  const SpareBlocks::Use use(spare_);
  now_.reset();
  reactor_.run_turn();
  if (link_now().steady - mail_taken_at_ >= kCorkPatience) handle_wake();
  end_turn();
}

void ClientLoop::make_way(std::unique_lock<std::mutex>& turns) {
  // This thread does not even wait for the turns: each help() would wake it as it ends.
  turns.unlock();
  {
    std::unique_lock lock(way_mutex_);
    std::uint64_t seen = 0;
    do {
      seen = helps_.load();
      way_changed_.wait_for(lock, kHelpPause, [this] { return must_run_.load(); });
    } while (!must_run_.load() && (helps_.load() != seen || seen % 2 != 0));
  }
  turns.lock();
}

void ClientLoop::take_over_soon() {
  must_run_.store(true);
  way_changed_.notify_one();
}

void ClientLoop::help(const Batch::Parts& batch, Duration timeout) {
  const std::unique_lock turns(turns_mutex_, std::try_to_lock);
  if (!turns) {
    was_waited_for_.store(true);
    return take_over_soon();
  }
  if (has_ended_) return;
  helps_.fetch_add(1);
  const Instant end = system_now().steady + timeout;
  try {
    while (!batch.is_done.load() && !end_requested_.load() && !has_failed_) {
      const Instant now = system_now().steady;
      if (now >= end) break;
      reactor_.set_alarm(end, now);
      turn();
    }
  } catch (const std::exception&) {
    has_failed_ = true;
  }
  helps_.fetch_add(1);
  if (in_flight_.load() != 0 || end_requested_.load() || has_failed_) take_over_soon();
}

void ClientLoop::end_turn() {
  publish_time();
  do {
    run_timers();
    follow_layout();
    perform_effects();
    links_.transport().flush();
  } while (!out_.empty());
  finish_woken_waits();
  publish();  // First, so that a task that wakes finds its operation in the counters.
  completions_.push(std::exchange(finished_, {}));
  const Instant next = std::min({timers_.next(), links_.next_timer(), silent_links_.next_timer()});
  if (next != Instant::far_future()) reactor_.set_alarm(next, system_now().steady);
}

Now ClientLoop::link_now() {
  if (!now_) now_ = system_now();
  return *now_;
}

void ClientLoop::run_timers() {
  const Now now = link_now();
  while (const auto timer = timers_.take_due(now.steady)) {
    if (timer->kind == TimerKind::watch) {
      watches_.handle_timer(*timer, out_);
    } else {
      session_.handle_timer(now, *timer, out_);
    }
  }
  links_.run_timers(now.steady);
  silent_links_.advance(now.steady);
}

void ClientLoop::handle_refusal(const Refusal& refusal) {
  // Once there is a layout, a node of another cluster refuses with the same code.
  is_login_refused_ = (has_login_ || layout_ == nullptr) && refusal.error.code == ErrorCode::auth &&
                      links_.up_count() == 0;
  changed_ = true;
  // Before that, another contact point may still accept the client.
  if (is_login_refused_ && layout_ != nullptr) session_.fail_all(refusal.error, out_);
}

void ClientLoop::handle_peer_up(const Hello& hello) {
  is_login_refused_ = false;
  handshake_failure_.clear();
  unreachable_.erase(hello.address);
  note_event(false, "connected to node " + hello.name + " at " + hello.address);
  node_settings_[hello.sender] = reported_settings(hello);
  session_.handle_peer_up(link_now(), hello, out_);
  watches_.handle_peer_up(link_now(), out_);
  changed_ = true;
}

void ClientLoop::handle_peer_down(const NodeId& peer) {
  ++counters_.disconnects;
  if (!end_requested_.load()) {
    note_event(true, "lost the connection to node " + name_in(layout_.get(), peer));
  }
  node_settings_.erase(peer);
  silent_links_.note_heard(peer);
  session_.handle_peer_down(link_now(), peer, out_);
  watches_.handle_peer_down(link_now(), peer, out_);
}

void ClientLoop::handle_peer_message(const NodeId& from, Message&& message) {
  silent_links_.note_heard(from);
  if (WatchTable::is_for_watch(message.id)) {
    return watches_.handle_message(link_now(), from, message, out_);
  }
  if (auto* status = get_if<StatusReply>(&message.body)) status->settings = node_settings_[from];
  session_.handle_message(link_now(), from, std::move(message), out_);
}

void ClientLoop::handle_dial_failed(const std::string& address, const std::string& reason) {
  changed_ = true;
  if (layout_ == nullptr) contact_errors_[address] = reason;
  if (reason != kReplacedReason && unreachable_.insert(address).second) {
    note_event(true, "cannot connect to " + address + ": " + reason);
  }
}

void ClientLoop::handle_handshake_failed(const HandshakeFailure& failure) {
  handshake_failure_ = "the last handshake with " + failure.address + " failed: " + failure.reason;
}

void ClientLoop::follow_layout() {
  if (dials_contacts_ != session_.is_cut_off()) {
    dials_contacts_ = !dials_contacts_;
    links_.set_contacts(dials_contacts_ ? contact_points_ : std::vector<std::string>());
  }
  const std::uint64_t revision = session_.layout_revision();
  if (std::exchange(followed_layout_, revision) == revision) return;
  layout_ = std::make_shared<const Layout>(*session_.layout());
  std::vector<Links::Target> targets;
  for (const Member& member : layout_->members) targets.push_back({member.id, member.address});
  links_.set_targets(targets);
  watches_.follow_layout(link_now(), out_);
  changed_ = true;
  // Before the replies of this turn: who changed the layout then finds it changed.
  const std::lock_guard lock(board_mutex_);
  board_.layout = layout_;
}

void ClientLoop::post(Mailbox::Task task) {
  if (mailbox_.post(std::move(task)) > 0) reactor_.wake();
}

void ClientLoop::submit(std::shared_ptr<Batch::Parts> batch) {
  Batch::Parts& parts = *batch;
  const bool is_tagged = parts.tagged;
  const bool may_wait = is_tagged && parts.replies.size() == 1;
  in_flight_.fetch_add(parts.replies.size());
  parts.self = std::move(batch);
  // Two pointers fit into the task itself.
  const std::size_t waiting =
      mailbox_.post([this, &parts](bool running) { running ? admit(parts) : refuse(parts); });
  // In this order: set_corked() looks for tasks after it has taken the cork out.
  if (waiting == 0 || (may_wait && is_corked_.load() && waiting < kCorkedCountMax)) return;
  reactor_.wake();
  if (is_tagged) take_over_soon();
}

void ClientLoop::set_corked(bool is_corked) {
  is_corked_.store(is_corked);
  if (is_corked || !mailbox_.has_tasks()) return;
  reactor_.wake();
  take_over_soon();
}

void ClientLoop::handle_wake() {
  mailbox_.run_all();
  start_admitted();
  mail_taken_at_ = link_now().steady;
}

void ClientLoop::refuse(Batch::Parts& parts) {
  in_flight_.fetch_sub(parts.replies.size(), std::memory_order_relaxed);
  for (std::size_t i = 0; i < parts.replies.size(); ++i) {
    parts.replies[i] = {OperationId{i}, ended(parts.operations[i], "the client is closed", false)};
  }
  const std::shared_ptr<Batch> batch = parts.finish();
  if (parts.tagged) completions_.push({batch});
}

void ClientLoop::cancel(std::shared_ptr<Batch::Parts> batch) {
  post([this, batch = std::move(batch)](bool running) {
    if (!running) return;
    start_admitted();
    cancel_started(*batch);
  });
}

void ClientLoop::forget_flow(FlowId flow) {
  post([this, flow](bool running) {
    if (!running) return;
    start_admitted();
    session_.forget_flow(flow);
  });
}

void ClientLoop::remember(FlowId flow, std::vector<SeenKey> keys) {
  // No wake-up: only later operations depend on it, and their tasks follow this one.
  mailbox_.post([this, flow, keys = std::move(keys)](bool running) {
    if (!running) return;
    start_admitted();
    session_.remember(flow, keys);
  });
}

void ClientLoop::await_change(WatchWait wait, std::shared_ptr<Batch::Parts> batch) {
  Batch::Parts& parts = *batch;
  parts.self = std::move(batch);
  post([this, &parts, wait = std::move(wait)](bool running) {
    if (!running) return refuse(parts);
    finish_woken_waits();
    waits_.emplace(wait.watch, &parts);
    watches_.wait(link_now(), wait, out_);
  });
}

void ClientLoop::end_watch(WatchId watch) {
  post([this, watch](bool running) {
    if (running) watches_.end(watch, out_);
  });
}

void ClientLoop::finish_woken_waits() {
  for (const WatchId watch : watches_.take_woken()) {
    while (const auto wait = waits_.extract(watch)) finish_batch(*wait.mapped());
  }
}

void ClientLoop::request_end() {
  end_requested_.store(true);
  reactor_.wake();
  take_over_soon();
}

void ClientLoop::admit(Batch::Parts& parts) {
  if (parts.operations.empty()) return finish_batch(parts);
  parts.first_id = operation_count_ + 1;
  counters_.operations_started += parts.operations.size();
  for (std::size_t i = 0; i < parts.operations.size(); ++i) {
    places_.add(OperationId{++operation_count_}, Place{&parts, i});
    // The caller's core has written it.
    prefetch(&parts.operations[i], sizeof(Operation));
    admitted_.push_back(&parts.operations[i]);
    if (admitted_.size() == kAdmittedCountMax) start_admitted();
  }
}

void ClientLoop::start_admitted() {
  session_.expect(admitted_);
  std::uint64_t id = operation_count_ - admitted_.size();
  for (Operation* operation : admitted_) {
    // A get is small. As a copy it leaves its key to the caller's thread, whose allocator is slow
    // to use again what others have freed.
    const bool is_get = std::holds_alternative<GetOperation>(*operation);
    session_.start(link_now(), OperationId{++id},
                   is_get ? Operation(*operation) : Operation(std::move(*operation)), out_);
  }
  admitted_.clear();
}

void ClientLoop::finish_batch(Batch::Parts& parts) {
  std::shared_ptr<Batch> batch = parts.finish();
  if (parts.tagged) finished_.push_back(std::move(batch));
}

void ClientLoop::cancel_started(const Batch::Parts& parts) {
  for (std::size_t i = 0; i < parts.operations.size(); ++i) {
    const OperationId id{parts.first_id + i};
    if (places_.find(id) == places_.end()) {
      if (const auto* get = std::get_if<GetOperation>(&parts.operations[i])) session_.discard(*get);
      continue;
    }
    session_.withdraw(link_now(), id, out_);
    const bool in_doubt = session_.cancel(id);
    end_operation({id, ErrorReply{.error = {ErrorCode::closed, "the operation was cancelled"},
                                  .in_doubt = in_doubt}});
  }
}

void ClientLoop::perform_effects() {
  std::vector<Effect> effects = out_.take();
  gather_gets(effects);
  for (Effect& effect : effects) {
    if (auto* to_send = std::get_if<Send>(&effect)) {
      send(*to_send);
    } else if (auto* reply = std::get_if<Reply>(&effect)) {
      end_operation(std::move(*reply));
    } else if (const auto* timer = std::get_if<SetTimer>(&effect)) {
      timers_.set(timer->timer, timer->at);
    } else if (const auto* cancelled = std::get_if<CancelTimer>(&effect)) {
      timers_.cancel(cancelled->timer);
    }
  }
}

void ClientLoop::send(Send& effect) {
  const bool is_known = std::all_of(effect.to.begin(), effect.to.end(), [&](const NodeId& to) {
    return links_.peers().knows(to, effect.message.body);
  });
  auto answer = answer_to_oversized_value(effect.message.body);
  if (!answer && is_known && links_.send(effect.to, effect.message)) {
    for (const NodeId& to : effect.to) silent_links_.note_sent(link_now().steady, to);
    return;
  }
  // Newer or larger than the node takes: answered here, as the node would.
  if (!answer) {
    answer = is_known ? answer_to_too_large(effect.message.body)
                      : answer_to_unsent(effect.message.body, too_old_error());
  }
  if (!answer || !answer->is_for_sender) return;
  for (const NodeId& to : effect.to) {
    handle_peer_message(to, {effect.message.id, answer->body});
  }
}

void ClientLoop::end_operation(Reply&& reply) {
  const auto found = places_.find(reply.operation);
  if (found == places_.end()) return;
  const Place place = found->second;
  places_.erase(found);
  auto* failed = get_if<ErrorReply>(&reply.outcome);
  if (failed != nullptr && failed->error.code == ErrorCode::no_nodes_available &&
      !handshake_failure_.empty()) {
    failed->error.message += "; " + handshake_failure_;
    if (is_login_refused_) failed->error.code = ErrorCode::auth;
  }
  finish_place(place, std::move(reply));
}

void ClientLoop::finish_place(const Place& place, Reply&& reply) {
  ++counters_.operations_ended;
  in_flight_.fetch_sub(1, std::memory_order_relaxed);
  Batch::Parts& parts = *place.batch;
  reply.operation = OperationId{place.index};
  parts.replies[place.index] = std::move(reply);
  if (--parts.waiting == 0) finish_batch(parts);
}

void ClientLoop::publish() {
  const std::lock_guard lock(board_mutex_);
  counters_.wakes = reactor_.counters().wakes;
  board_.counters = counters_;
  if (!std::exchange(changed_, false)) return;
  board_.layout = layout_;
  board_.contact_errors = contact_errors_;
  board_.is_login_refused = is_login_refused_;
  board_.connected =
      layout_ != nullptr && links_.up_count() > 0 && links_.peers().targets_are_settled();
  board_changed_.notify_all();
}

void ClientLoop::close() {
  // After a failed check the session may have forgotten some.
  while (!places_.empty()) {
    const auto [id, place] = *places_.begin();
    end_operation({id, ended(place.batch->operations[place.index], "the client was closed", true)});
  }
  for (const auto& [watch, parts] : std::exchange(waits_, {})) finish_batch(*parts);
  completions_.push(std::exchange(finished_, {}));
  mailbox_.close();
  links_.transport().close_all();
  changed_ = true;
  publish();
  const std::lock_guard lock(board_mutex_);
  board_.ended = true;
  board_changed_.notify_all();
}

bool ClientLoop::wait_connected(Duration timeout) const {
  std::unique_lock lock(board_mutex_);
  return board_changed_.wait_for(lock, std::chrono::nanoseconds(timeout.nanoseconds),
                                 [this] { return board_.connected || board_.ended; });
}

void ClientLoop::publish_time() {
  time_offset_.store(session_.cluster_time().offset(link_now()), std::memory_order_relaxed);
}

WallTime ClientLoop::cluster_time() const {
  return ReportedTime::time_at(system_now().steady, time_offset_.load(std::memory_order_relaxed));
}

ClientBoard ClientLoop::board() const {
  const std::lock_guard lock(board_mutex_);
  return board_;
}

}  // namespace dynakv
