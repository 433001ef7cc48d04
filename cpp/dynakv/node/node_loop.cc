#include "dynakv/node/node_loop.h"

#include <algorithm>
#include <chrono>
#include <exception>
#include <thread>
#include <utility>

#include "dynakv/adapters/system_clock.h"
#include "dynakv/base/spare_blocks.h"
#include "dynakv/node/slow_requests.h"
#include "dynakv/protocol/admission.h"
#include "dynakv/protocol/request_error.h"

namespace dynakv {
namespace {

/// Messages that find room where larger ones do not, bytes: all answers without a value.
constexpr std::size_t kSmallMessageBytes = 4u << 10;
/// How long there may be no room before clients that hold some of it lose it. A busy node has room
/// again and again.
constexpr Duration kFullPatience = seconds(1);
/// Between two looks for tasks of a paused node.
constexpr std::chrono::milliseconds kPausedLook{2};

NodeId local_id(Random random) { return {random.next(), random.next()}; }

/// Carries what ends the run up to run(), through Asio's frames, which let exceptions pass.
struct StoppedForGood {
  Error error;
};

}  // namespace

NodeLoop::NodeLoop(const NodeOptions& options, std::unique_ptr<DurableStore> store, Random random)
    : options_(options),
      log_(options.log_level, options.log_format, options.name),
      store_(std::move(store)),
      local_(local_id(random.stream("local requests"))),
      links_(reactor_,
             {.transport = {.connection_count_max = options.connection_count_max,
                            .stall_timeout = options.output_stall_timeout},
              .handshake_timeout = options.handshake_timeout,
              .wire_version = options.wire_version},
             *this, random.stream("links")),
      backups_(*store_, backup_directory(options_), [this] { reactor_.wake(); }) {}

Status NodeLoop::open(const StartEvidence& evidence, Random random) {
  started_at_ = link_now().wall;
  protect_data();
  if (const Status encrypted = use_tls(); !encrypted) return encrypted;
  const bool any_interface = options_.insecure || tls_ != nullptr;
  const auto listening = links_.transport().listen(options_.listen, any_interface);
  if (!listening) return fail(listening.error());
  address_ = options_.advertise.empty() ? *listening : options_.advertise;
  if (const Status opened = open_http(any_interface); !opened) return opened;
  if (const Status valid = validate_advertised(address_); !valid) return valid;
  NodeCoreOptions core_options;
  core_options.name = options_.name;
  core_options.address = address_;
  core_options.zone = options_.zone;
  core_options.capacity_percent = options_.capacity_percent;
  core_options.contact_points = options_.contact_points;
  core_options.rejoin = options_.rejoin;
  core_options.accept_backup = options_.accept_backup;
  core_options.protocol = options_.protocol;
  core_options.effects_wait_for_sync = options_.durability == Durability::group;
  runner_ = std::make_unique<StepRunner>(std::move(core_options), *store_, random);
  if (Status started = runner_->start(link_now(), evidence); !started) return started;
  if (Status written = runner_->end_step(link_now()); !written) return written;
  if (runner_->has_held_batch()) {
    return fail(ErrorCode::disk_full, "the disk is full; make room and start the node again");
  }
  if (runner_->begin_sync()) {
    if (Status synced = runner_->end_sync(link_now(), store_->sync()); !synced) return synced;
  }
  // Memory has nothing to sync, and nothing to read.
  const auto wake = [this] { reactor_.wake(); };
  const bool is_on_disk = options_.storage == StorageKind::rocksdb;
  if (is_on_disk && options_.durability == Durability::group) {
    syncer_ = std::make_unique<Syncer>([this] { return store_->sync(); },
                                       [] { return system_now().steady; }, wake);
  }
  if (is_on_disk) {
    reader_ = std::make_unique<Helper>(
        "dynakv read",
        [this] {
          store_->finish_reads();
          return Status();
        },
        wake);
    fetchers_ = std::make_unique<Fetchers>(
        kFetcherCount, [this](std::span<const Bytes> keys) { return store_->fetch(keys); }, wake);
  }
  links_.set_faults(options_.link_faults);
  follow_peers();
  follow_users();
  end_turn();
  return {};
}

void NodeLoop::run() {
  SpareBlocks spare;
  const SpareBlocks::Use use(spare);
  Status end_status;
  try {
    log_.write(LogLevel::info, "listens on " + address_);
    while (end_.load() == End::none) {
      turn();
      wait_while_paused();
    }
    if (end_.load() == End::graceful) end_status = end_gracefully();
  } catch (const StoppedForGood& stopped) {
    end_status = fail(stopped.error);
  } catch (const std::exception& error) {
    end_status = fail(ErrorCode::internal, std::string("a check failed: ") + error.what());
  }
  close(end_status);
}

void NodeLoop::drain() {
  now_.reset();
  runner_->begin_stop();
  drained_by_ = system_now().steady + options_.drain_timeout;
  end_turn();
  while (!paused_ && !runner_->is_settled() && system_now().steady < drained_by_) turn();
}

Status NodeLoop::end_gracefully() {
  log_.write(LogLevel::info, "stops");
  drain();
  now_.reset();
  if (syncer_ != nullptr && syncer_->is_busy()) {
    if (Status synced = syncer_->wait(); !synced) return synced;
  }
  if (Status stopped = runner_->stop(link_now()); !stopped) return stopped;
  release();
  links_.transport().flush();
  return {};
}

void NodeLoop::wait_while_paused() {
  while (paused_ && end_.load() == End::none) {
    std::this_thread::sleep_for(kPausedLook);
    mailbox_.run_all();
  }
}

void NodeLoop::turn() {
  now_.reset();
  reactor_.run_turn();
  end_turn();
}

void NodeLoop::end_turn() {
  do {
    run_timers();
    if (runner_->has_open_step()) finish_step();
    advance_reads();
    advance_durability();
    release();
    limit_input();
    // A connection that fails here is news for the core: another step.
    links_.transport().flush();
    if (http_ != nullptr) http_->flush();
    make_room();
  } while (runner_->has_open_step() || !own_answers_.empty() ||
           (local_.has_waiting() && takes_local_requests()));
  publish();
  arm_alarm();
}

Now NodeLoop::link_now() {
  if (!now_) now_ = system_now();
  return *now_;
}

void NodeLoop::run_timers() {
  const Now now = link_now();
  runner_->wake(now);
  links_.run_timers(now.steady);
  if (http_ != nullptr) http_->run_timers(now.steady);
  for (Send& answer : backups_.take_answers()) send(answer);
  for (auto& [from, message] : std::exchange(own_answers_, {})) {
    handle_peer_message(from, std::move(message));
  }
  take_local_requests();
}

void NodeLoop::finish_step() {
  if (const Status ended = runner_->end_step(link_now()); !ended) stop_for_good(ended.error());
  store_->note_busy(link_now().steady, core().is_busy(link_now()));
  follow_peers();
  follow_users();
  follow_disk();
}

void NodeLoop::advance_reads() {
  if (reader_ == nullptr) return;
  if (const auto result = reader_->take_result()) {
    if (!*result) stop_for_good(result->error());
    runner_->end_reads(link_now());
  }
  if (!reader_->is_busy() && runner_->begin_reads()) reader_->request();
  advance_fetches();
}

void NodeLoop::advance_fetches() {
  for (const std::uint64_t id : fetchers_->take_ended()) runner_->end_fetch(link_now(), id);
  while (auto wish = runner_->take_fetch()) fetchers_->add(std::move(*wish));
  if (const Status good = fetchers_->advance(); !good) stop_for_good(good.error());
}

void NodeLoop::advance_durability() {
  if (syncer_ == nullptr) {
    // There is nothing to sync, or nothing waits for it.
    if (runner_->begin_sync()) (void)runner_->end_sync(link_now(), {});
    return;
  }
  if (const auto result = syncer_->take_result()) end_sync(*result);
  if (syncer_->is_busy() || !runner_->begin_sync()) return;
  ++counters_.syncs;
  const auto result = syncer_->begin();
  if (!result) return;
  now_.reset();  // it took its time
  end_sync(*result);
}

void NodeLoop::end_sync(const Status& result) {
  if (const Status ended = runner_->end_sync(link_now(), result); !ended) {
    stop_for_good(ended.error());
  }
}

void NodeLoop::release() {
  while (auto step = runner_->take_released()) {
    for (Effect& effect : step->effects) {
      if (auto* to_send = std::get_if<Send>(&effect)) send(*to_send);
    }
    step->tell_waiters({});
  }
}

void NodeLoop::send(Send& effect) {
  if (auto* status = std::get_if<StatusReply>(&effect.message.body)) add_own_counters(*status);
  const ExplainRecord record =
      meter_ == nullptr ? nullptr : meter_->take_record(effect.to.front(), effect.message);
  if (effect.to.size() == 1 && effect.to.front() == local_.id()) {
    note_reply(effect, record);
    return local_.deliver(std::move(effect.message));
  }
  const auto unsent = std::remove_if(effect.to.begin(), effect.to.end(), [&](const NodeId& to) {
    return is_unknown_to(to, effect.message) || finds_no_room(to, effect.message);
  });
  effect.to.erase(unsent, effect.to.end());
  if (effect.to.empty()) return;
  if (!links_.send(effect.to, effect.message)) return answer_too_large(effect);
  note_reply(effect, record);
}

void NodeLoop::note_reply(const Send& effect, const ExplainRecord& record) {
  if (meter_ == nullptr) return;
  const auto ended = meter_->note_reply(link_now().steady, effect.to.front(), effect.message);
  const bool is_slow = ended && options_.slow_request > Duration{} &&
                       ended->took >= options_.slow_request && log_.is_on(LogLevel::warning);
  if (is_slow) log_.write(LogLevel::warning, describe_slow(*ended, record, core().layout()));
}

bool NodeLoop::is_unknown_to(const NodeId& to, const Message& message) {
  if (links_.knows(to, message.body)) return false;
  auto answer = answer_to_unsent(message.body, too_old_error());
  if (answer) own_answers_.push_back({to, {message.id, std::move(answer->body)}});
  return true;
}

bool NodeLoop::finds_no_room(const NodeId& to, const Message& message) {
  const std::size_t waiting = links_.output_bytes(to);
  if (waiting <= options_.output_bytes_max) return false;
  // Small messages, most of them answers, have room of their own; so have small answers together.
  const bool is_small = message_bytes(message.body) <= kSmallMessageBytes ||
                        std::holds_alternative<MultiGetReply>(message.body);
  if (is_small && waiting <= 2 * options_.output_bytes_max) return false;
  ++counters_.sends_dropped;
  auto answer = answer_to_unsent(
      message.body,
      {ErrorCode::overloaded,
       "too many answers wait for the other side to read them; ask for less at once"});
  // What a request would have done is not known here: its sender's timers take care of it.
  if (is_small || !answer || answer->is_for_sender) return true;
  Send instead({to}, message.id, std::move(answer->body));
  send(instead);
  return true;
}

void NodeLoop::answer_too_large(Send& effect) {
  ++counters_.frames_too_large;
  auto answer = answer_to_too_large(effect.message.body);
  if (!answer) return;
  if (answer->is_for_sender) {
    for (const NodeId& to : effect.to) {
      own_answers_.push_back({to, {effect.message.id, answer->body}});
    }
    return;
  }
  effect.message.body = std::move(answer->body);
  send(effect);
}

void NodeLoop::limit_input() {
  is_input_held_ = runner_->waiting().effect_count() > options_.unsynced_effect_count_max ||
                   runner_->waiting().bytes() > options_.unsynced_bytes_max;
  if (is_input_held_) ++counters_.reading_pauses;
  links_.transport().set_reading_paused(is_input_held_);
}

std::size_t NodeLoop::in_flight_bytes() {
  runner_->note_driver_bytes(links_.held_bytes() + local_bytes_.load());
  return runner_->in_flight_bytes();
}

bool NodeLoop::has_room() {
  return in_flight_bytes() < options_.protocol.admission.in_flight_bytes_max;
}

void NodeLoop::make_room() {
  const Instant now = link_now().steady;
  full_since_ = has_room() ? Instant::far_future() : std::min(full_since_, now);
  if (now - full_since_ < kFullPatience) return;
  counters_.connections_closed_full += links_.hang_up_largest_clients(
      options_.protocol.admission.in_flight_bytes_max / 2, "it held memory that others wait for");
  full_since_ = Instant::far_future();
}

void NodeLoop::arm_alarm() {
  const Instant http = http_ == nullptr ? Instant::far_future() : http_->next_timer();
  const Instant next = std::min({runner_->next_wake(), links_.next_timer(), http, drained_by_});
  if (next != Instant::far_future()) reactor_.set_alarm(next, system_now().steady);
}

void NodeLoop::follow_peers() {
  const std::uint64_t revision = core().peers_revision();
  if (!std::exchange(peers_changed_, false) && revision == followed_peers_) return;
  followed_peers_ = revision;
  std::vector<Links::Target> targets;
  std::vector<std::string> contacts;
  for (Member& peer : core().peers()) {
    if (peer.id.is_nil()) {
      contacts.push_back(std::move(peer.address));
    } else {
      targets.push_back({peer.id, std::move(peer.address)});
    }
  }
  links_.set_targets(targets);
  links_.set_contacts(std::move(contacts));
}

void NodeLoop::adopt_layout(const Layout& layout, std::function<void(const Status&)> done) {
  peers_changed_ = true;
  runner_->adopt_layout(link_now(), layout, std::move(done));
}

void NodeLoop::form_cluster(const FirstCluster& first, std::function<void(const Status&)> done) {
  peers_changed_ = true;
  runner_->form_cluster(link_now(), first, std::move(done));
}

void NodeLoop::handle_peer_up(const Hello& hello) {
  // While a cluster forms, this is how its members' ids become known.
  peers_changed_ = true;
  runner_->handle_peer_up(link_now(), hello);
  log_.write(LogLevel::info, "connected to " + printable(hello.name));
}

void NodeLoop::handle_peer_down(const NodeId& peer) {
  log_.write(LogLevel::warning, "lost the connection to " + name_of_peer(peer));
  runner_->handle_peer_down(link_now(), peer);
}

void NodeLoop::handle_peer_message(const NodeId& from, Message&& message) {
  if (const auto* backup = std::get_if<BackupRequest>(&message.body)) {
    return backups_.begin({from, message.id}, *backup);
  }
  if (meter_ != nullptr) meter_->note_message(link_now().steady, from, message);
  runner_->handle_message(link_now(), from, std::move(message));
}

void NodeLoop::handle_message_skipped(const NodeId& from, RequestId id) {
  ++counters_.requests_skipped;
  Send answer({from}, id, refused(no_room_error()));
  send(answer);
}

void NodeLoop::handle_refusal(const Refusal& refusal) {
  peers_changed_ = true;
  {
    const std::lock_guard lock(board_mutex_);
    board_.refusal = refusal.error.message;
  }
  const NodeId before = core().id();
  runner_->handle_refusal(link_now(), refusal);
  if (core().id() == before) return;
  log_.write(LogLevel::warning,
             "takes over the identity of the lost node of its name, and recovers its data");
  links_.hang_up_all("the node has a new identity");
}

void NodeLoop::handle_dial_failed(const std::string& address, const std::string& reason) {
  if (log_.is_on(LogLevel::debug)) log_.write(LogLevel::debug, address + ": " + reason);
}

void NodeLoop::handle_wake() { mailbox_.run_all(); }

void NodeLoop::post(Mailbox::Task task) {
  if (mailbox_.post(std::move(task)) == 1) reactor_.wake();
}

void NodeLoop::submit(LocalRequest request, LocalDone done) {
  const std::size_t bytes = bytes_of(request);
  const auto settle = [this, bytes] {
    --local_count_;
    local_bytes_ -= bytes;
  };
  // Both are counted before either is looked at, or two threads could pass the bound together.
  const std::size_t others = local_count_.fetch_add(1);
  const std::size_t bytes_of_others = local_bytes_.fetch_add(bytes);
  if (others >= options_.local_request_count_max ||
      (others > 0 && bytes_of_others + bytes > options_.local_request_bytes_max)) {
    settle();
    return done(refused(ErrorCode::overloaded,
                        "this node has too many requests of its own process; slow down"));
  }
  // A std::function is copied where it goes, and a request may be large.
  auto shared = std::make_shared<LocalRequest>(std::move(request));
  auto settled = [settle, done = std::move(done)](Body reply) {
    settle();
    done(std::move(reply));
  };
  post([this, shared, settled](bool running) {
    if (running) return local_.add(std::move(*shared), settled);
    settled(refused(ErrorCode::closed, "the node has ended; nothing was changed"));
  });
}

void NodeLoop::take_local_requests() {
  if (!takes_local_requests()) return;
  const Layout* layout = core().layout();
  const LayoutVersion version = layout == nullptr ? LayoutVersion{} : layout->version;
  // The others wait for the next step: answers are kept until theirs ends.
  while (runner_->step_bytes() <= options_.unsynced_bytes_max) {
    auto message = local_.begin_next(version);
    if (!message) return;
    handle_peer_message(local_.id(), std::move(*message));
  }
}

void NodeLoop::request_end(End end) {
  End none = End::none;
  end_.compare_exchange_strong(none, end);
  reactor_.wake();
}

void NodeLoop::stop_for_good(const Error& error) { throw StoppedForGood{error}; }

}  // namespace dynakv
