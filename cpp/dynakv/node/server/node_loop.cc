#include "dynakv/node/server/node_loop.h"

#include <algorithm>
#include <chrono>
#include <exception>
#include <thread>
#include <utility>

#include "dynakv/adapters/json/json_parser.h"
#include "dynakv/adapters/system/system_clock.h"
#include "dynakv/adapters/system/system_directories.h"
#include "dynakv/base/spare_blocks.h"
#include "dynakv/node/disk/discardable_store.h"
#include "dynakv/node/net/reported_settings.h"
#include "dynakv/node/observe/activity_report.h"
#include "dynakv/node/resp/execution/interpreter.h"
#include "dynakv/node/support/process_rings.h"
#include "dynakv/protocol/messages/admin/status_messages.h"
#include "dynakv/protocol/messages/membership/layout_messages.h"
#include "dynakv/protocol/messages/replication/peer_call_messages.h"
#include "dynakv/protocol/requests/admission/admission.h"
#include "dynakv/protocol/routing/request_error.h"

namespace dynakv {
namespace {

/// Between two looks for tasks of a paused node.
constexpr std::chrono::milliseconds kPausedLook{2};

/// Carries what ends the run up to run(), through Asio's frames, which let exceptions pass.
struct StoppedForGood {
  Error error;
};

/// Of front-end work in one turn. Handing their requests to the core may take as long again.
constexpr Duration kFrontendSlice = milliseconds(5);

/// An exception may leave the core in mid-step, so it must end more than the connection that has
/// delivered the input.
template <typename Input>
void enter_core(const Input& input) {
  try {
    input();
  } catch (const std::exception& error) {
    throw StoppedForGood{
        {ErrorCode::internal, std::string("internal check failed: ") + error.what()}};
  }
}

}  // namespace

NodeLoop::NodeLoop(const NodeOptions& options, std::shared_ptr<DurableStore> store, Random random)
    : options_(options),
      log_(options.log_level, options.log_format, options.name),
      store_(std::move(store)),
      links_(reactor_,
             {.transport = {.connection_count_max = options.connection_count_max,
                            .stall_timeout = options.output_stall_timeout,
                            .serves_peers = true},
              .handshake_timeout = options.handshake_timeout,
              .wire_version = options.wire_version,
              .client_count_max = options.client_count_max},
             *this, random.stream("links")),
      observer_(options_, links_, log_, random),
      backups_(*store_, options_, [this] { reactor_.wake(); }) {
  if (serves_data_ || !options_.http.empty()) {
    service_ = std::make_unique<DataService>(options_, random.stream("data service"), process_ring);
    observer_.follow(*service_);
    service_->set_slice([this] { return is_slice_over(); });
    service_->peers().connect({[this] { return callable_peers(); },
                               [this](const NodeId& id) { return core().is_suspect(id); },
                               [this](Send call) { sender_.send(call); }});
  }
}

Status NodeLoop::open(const StartEvidence& evidence, Random random) {
  protect_data();
  if (Status listening = listen(); !listening) return listening;
  check_for_stall();  // clients can connect from here on, and the start may take long
  if (const Status valid = validate_advertised(address_); !valid) return valid;
  if (Status started = start_core(evidence, random); !started) return started;
  if (!options_.cluster_on_disk.is_nil()) {
    log_.write(LogLevel::warning, "storage is 'memory', so this node starts without its data in " +
                                      printable(options_.data_dir, 1024));
  }
  if (Status written = runner_->end_step(link_now()); !written) return written;
  if (runner_->has_held_batch()) {
    return fail(ErrorCode::disk_full, "the disk is full; free some space and restart the node");
  }
  if (runner_->begin_sync()) {
    if (Status synced = runner_->end_sync(link_now(), store_->sync()); !synced) return synced;
  }
  disk_ = std::make_unique<DiskDriver>(options_, *store_, *runner_, clock_,
                                       [this] { reactor_.wake(); });
  links_.set_faults(options_.link_faults);
  follow_peers();
  access_.follow_users(core().layout());
  monitor_.follow_placement(core());
  end_turn();
  return {};
}

Status NodeLoop::start_core(const StartEvidence& evidence, Random random) {
  NodeCoreOptions core_options;
  core_options.name = options_.name;
  core_options.address = address_;
  core_options.zone = options_.zone;
  core_options.capacity_percent = options_.capacity_percent;
  core_options.contact_points = options_.contact_points;
  core_options.rejoin = options_.rejoin;
  core_options.accept_backup = options_.accept_backup;
  interpreter_ = resp::make_interpreter(options_.script_timeout);
  core_options.interpreter = interpreter_.get();
  core_options.parse_json = parse_json;
  core_options.ring_source = process_ring;
  core_options.protocol = options_.protocol;
  core_options.protocol.summaries.is_on &= store_->is_on_disk();
  core_options.effects_wait_for_sync = options_.durability == Durability::group;
  runner_ = std::make_unique<StepRunner>(std::move(core_options), *store_, random);
  if (Status started = runner_->start(link_now(), evidence); !started) return started;
  finder_.emplace(ClusterFinder::Dependencies{core(), address_, reactor_, access_.tls(), log_,
                                              options_.contact_points},
                  random.stream("cluster finder"));
  if (!options_.first_cluster) return {};
  // An error is reported at once, and success only when the step is released.
  const auto outcome = std::make_shared<Status>();
  form_cluster(*options_.first_cluster, [outcome](const Status& status) { *outcome = status; });
  return *outcome;
}

void NodeLoop::protect_data() {
  if (!store_->is_on_disk()) return;
  // The data directory itself and a configured backup directory may be shared with other programs.
  std::vector<std::string> own{store_directory(options_.data_dir)};
  if (options_.backup_dir.empty()) own.push_back(backup_directory(options_));
  for (const std::string& directory : own) {
    if (const Status closed = close_to_others(directory); !closed) {
      log_.write(LogLevel::warning, "other users can read the data: " + closed.error().message);
    }
  }
}

Status NodeLoop::listen() {
  if (Status loaded = access_.load_certificates(); !loaded) return loaded;
  if (access_.tls() != nullptr) links_.set_filters(*access_.tls());
  board_.edit([&](NodeBoard& board) { board.certificate_problem = access_.certificate_problem(); });
  const bool any_interface = access_.allows_any_interface();
  const auto listening = links_.transport().listen(options_.listen, any_interface);
  if (!listening) return fail(listening.error());
  address_ = options_.advertise.empty() ? *listening : options_.advertise;
  return frontends_.open({.options = options_,
                          .node_address = address_,
                          .host = *this,
                          .platform = system_platform(reactor_),
                          .problems = monitor_,
                          .tls = access_.tls(),
                          .meter = observer_.meter(),
                          .service = service_.get(),
                          .hot_keys = &observer_.hot_keys()},
                         any_interface);
}

void NodeLoop::run() {
  SpareBlocks spare;
  const SpareBlocks::Use use(spare);
  Status end_status;
  try {
    log_.write(LogLevel::info, "listening on " + address_);
    while (end_.load() == End::none) {
      turn();
      wait_while_paused();
    }
    if (end_.load() == End::graceful) end_status = end_gracefully();
  } catch (const StoppedForGood& stopped) {
    end_status = fail(stopped.error);
  } catch (const std::exception& error) {
    end_status = fail(ErrorCode::internal, std::string("internal check failed: ") + error.what());
  }
  close(end_status);
}

void NodeLoop::drain() {
  clock_.expire();
  // Front ends come first, because withdrawing their clients' waits takes requests.
  frontends_.begin_stop();
  drained_by_ = system_now().steady + options_.drain_timeout;
  if (!paused_) end_turn();
  while (!paused_ && frontends_.is_draining() && system_now().steady < drained_by_) turn();
  runner_->begin_stop();
  drained_by_ = system_now().steady + options_.drain_timeout;
  end_turn();
  while (!paused_ && !runner_->is_settled() && system_now().steady < drained_by_) turn();
}

Status NodeLoop::end_gracefully() {
  log_.write(LogLevel::info, "stopping");
  drain();
  clock_.expire();
  if (Status synced = disk_->finish_sync(); !synced) return synced;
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
  clock_.begin_wait();
  const bool has_drained = reactor_.run_turn();
  end_turn();
  stalls_.end_turn(has_drained);
  const Duration idle = clock_.take_idle();
  runner_->note_idle(idle);
  if (idle == Duration{} || disk_->is_behind()) return;
  links_.note_spare_time(idle);
  frontends_.note_spare_time(idle);
}

void NodeLoop::end_turn() {
  if (service_ != nullptr) slice_end_ = system_now().steady + kFrontendSlice;
  do {
    run_timers();
    if (runner_->has_open_step()) finish_step();
    if (runner_->has_early_effects()) {
      release();
      links_.transport().flush();
    }
    if (const Status good = disk_->advance(); !good) stop_for_good(good.error());
    release();
    backpressure_.limit_input(*runner_);
    links_.grant_turns(link_now().steady);
    // A connection that fails here is news for the core: another step.
    links_.transport().flush();
    frontends_.flush();
    if (service_ != nullptr) {
      backpressure_.note_frontend_bytes(frontends_.held_bytes() + service_->held_bytes());
    }
    backpressure_.reclaim_memory(*runner_, link_now().steady);
  } while (runner_->has_open_step() || sender_.has_own_answers() ||
           (has_service_work() && !is_slice_over()));
  board_.publish(core().id(), core().is_ready(), links_.up_count());
  arm_alarm();
}

void NodeLoop::run_timers() {
  const Now now = link_now();
  runner_->wake(now);
  if (finder_->advance(now)) {
    peers_.note_change();
    follow_peers();
  }
  if (const auto& failure = finder_->failure()) stop_for_good(*failure);
  links_.run_timers(now.steady);
  frontends_.run_timers(now.steady);
  for (Send& answer : backups_.take_answers()) send(answer);
  for (auto& [from, message] : sender_.take_own_answers()) {
    handle_peer_message(from, std::move(message));
  }
  if (service_ != nullptr) advance_service();
}

void NodeLoop::check_for_stall() {
  if (!serves_data_) return;
  const auto stall = stalls_.check(system_now().steady);
  if (!stall) return;
  clock_.expire();
  frontends_.note_stall(*stall);
}

void NodeLoop::advance_service() {
  check_for_stall();
  service_->begin_turn(link_now(), core());
  do {
    service_->advance();
    frontends_.serve();
  } while (service_->has_work() && !is_slice_over());
  const Instant end = system_now().steady + kFrontendSlice;
  while (takes_local_requests() && runner_->step_bytes() <= options_.unsynced_bytes_max) {
    auto request = service_->take_request();
    if (!request) return;
    handle_peer_message(service_->id(), std::move(*request));
    if (system_now().steady >= end) return;
  }
}

bool NodeLoop::is_slice_over() const { return system_now().steady >= slice_end_; }

bool NodeLoop::has_service_work() const {
  if (service_ == nullptr) return false;
  return service_->has_work() || (service_->has_requests() && takes_local_requests());
}

void NodeLoop::finish_step() {
  if (const Status ended = runner_->end_step(link_now()); !ended) stop_for_good(ended.error());
  store_->note_busy(link_now().steady, core().is_busy(link_now()));
  follow_peers();
  access_.follow_users(core().layout());
  if (logins_.follow(core().layout())) links_.close_revoked(logins_);
  disk_watch_.follow(link_now().steady, *runner_);
  monitor_.follow_clock(core().clock_status());
  monitor_.follow_health(link_now(), core());
  monitor_.follow_lag(link_now().steady, core().partitions_behind());
  monitor_.follow_placement(core());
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
  if (auto* status = get_if<StatusReply>(&effect.message.body)) add_own_counters(*status);
  write_replies_ += holds_alternative<WriteReply>(effect.message.body) ? 1U : 0U;
  const ExplainRecord record = observer_.take_record(effect);
  const bool is_local = effect.to.size() == 1 && observer_.is_local(effect.to.front());
  if (!is_local && !sender_.send(effect)) return;
  observer_.note_reply(link_now().steady, effect, record, core());
  if (is_local) service_->receive(std::move(effect.message));
}

void NodeLoop::arm_alarm() {
  Instant next = std::min({runner_->next_wake(), links_.next_timer(), frontends_.next_timer(),
                           finder_->next_timer(), stalls_.next_timer(), drained_by_});
  if (service_ != nullptr) next = std::min(next, service_->next_timer());
  if (has_service_work()) next = link_now().steady;
  if (next != Instant::far_future()) reactor_.set_alarm(next, system_now().steady);
}

void NodeLoop::adopt_layout(const Layout& layout, std::function<void(const Status&)> done) {
  peers_.note_change();
  runner_->adopt_layout(link_now(), layout, std::move(done));
}

void NodeLoop::form_cluster(const FirstCluster& first, std::function<void(const Status&)> done) {
  peers_.note_change();
  runner_->form_cluster(link_now(), first, std::move(done));
}

void NodeLoop::handle_peer_up(const Hello& hello) {
  // While a cluster forms, this is how its members' ids become known.
  peers_.note_change();
  runner_->handle_peer_up(link_now(), hello);
  log_.write(LogLevel::info, "connected to " + printable(hello.name));
  finder_->note_peer_up(hello);
  monitor_.compare_settings(hello);
  frontends_.handle_peer_up(hello.sender, decode_padding(hello.padding).settings);
}

void NodeLoop::complete_padding(HelloPadding& padding, bool is_for_client) const {
  padding.settings = is_for_client ? settings_for_clients(options_) : shared_settings(options_);
  if (is_for_client) return;
  frontends_.introduce(padding.settings);
  padding.first_cluster = core().formation_terms();
  const Layout* layout = core().layout();
  if (layout == nullptr || layout->find(core().id()) == nullptr) padding.disk = disk_watch_.size();
}

void NodeLoop::handle_peer_down(const NodeId& peer) {
  log_.write(LogLevel::warning, "lost the connection to " + name_of_peer(peer));
  runner_->handle_peer_down(link_now(), peer);
  if (service_ != nullptr) service_->peers().handle_peer_down(peer);
}

void NodeLoop::expect(std::span<const Message> messages) {
  enter_core([&] { runner_->expect(messages); });
}

void NodeLoop::handle_peer_message(const NodeId& from, Message&& message) {
  if (const auto* backup = get_if<BackupRequest>(&message.body)) {
    return backups_.begin({from, message.id}, *backup);
  }
  if (const auto* asked = get_if<StatusRequest>(&message.body)) {
    if (asked->reclaims_space) store_->reclaim_space();
    if (asked->wants_activity) return report_activity({from, message.id});
  }
  if (const auto* call = get_if<PeerCall>(&message.body)) {
    Send answer({from}, message.id, PeerAnswer{answer_call(call->payload)});
    return static_cast<void>(sender_.send(answer));
  }
  if (auto* answer = get_if<PeerAnswer>(&message.body)) {
    if (service_ == nullptr) return;
    return service_->peers().handle_answer({from, message.id}, std::move(answer->payload));
  }
  observer_.note_request(link_now().steady, from, message, core());
  enter_core([&] { runner_->handle_message(link_now(), from, std::move(message)); });
}

void NodeLoop::report_activity(const Origin& client) {
  const ClientProof* proof = links_.proof_of(client.node);
  if (proof == nullptr) return;
  NodeActivity activity = observer_.activity(link_now().steady);
  Send answer({client.node}, client.request, activity_reply(core(), std::move(activity), *proof));
  (void)sender_.send(answer);
}

Bytes NodeLoop::answer_call(BytesView payload) const {
  if (payload == kReplicasCall) return encode_replicas(core());
  return service_ != nullptr ? service_->peers().answer(payload) : Bytes();
}

ShortList<NodeId> NodeLoop::callable_peers() const {
  ShortList<NodeId> peers;
  if (core().layout() == nullptr) return peers;
  // Also those that have not joined yet, because they have clients too.
  for (const auto& [id, state] : core().membership().states()) {
    if (links_.is_up(id)) peers.push_back(id);
  }
  return peers;
}

void NodeLoop::handle_message_skipped(const NodeId& from, RequestId id) {
  ++requests_skipped_;
  Send answer({from}, id, refused(no_room_error()));
  send(answer);
}

void NodeLoop::handle_refusal(const Refusal& refusal) {
  peers_.note_change();
  board_.edit([&](NodeBoard& board) { board.refusal = refusal.error.message; });
  const IdentityClaim& claim = refusal.claim;
  if (!claim.by.is_nil() && claim.cluster == options_.cluster_on_disk) {
    stop_for_good({ErrorCode::invalid_argument,
                   "storage is 'memory', but " + printable(options_.data_dir, 1024) +
                       " holds this node's data in the cluster; start it with storage 'rocksdb' "
                       "or, to discard that data, move the directory away"});
  }
  const NodeId before = core().id();
  enter_core([&] { runner_->handle_refusal(link_now(), refusal); });
  if (core().id() == before) return;
  log_.write(LogLevel::warning,
             "taking over the identity of the lost node with this name, and recovering its data");
  links_.hang_up_all("the node has a new identity");
  peers_.forget_contacts();
}

void NodeLoop::handle_dial_failed(const std::string& address, const std::string& reason) {
  if (log_.is_on(LogLevel::debug)) log_.write(LogLevel::debug, address + ": " + reason);
}

void NodeLoop::handle_handshake_failed(const HandshakeFailure& failure) {
  monitor_.handle_handshake_failed(failure);
  if (failure.dialled) finder_->note_failed_dial(failure.address);
  if (!failure.dialled || access_.tls() == nullptr) return;
  board_.edit([&](NodeBoard& board) { board.handshake_failure = NodeMonitor::describe(failure); });
}

void NodeLoop::handle_wake() { mailbox_.run_all(); }

void NodeLoop::post(Mailbox::Task task) {
  if (mailbox_.post(std::move(task)) == 1) reactor_.wake();
}

void NodeLoop::request_end(End end) {
  End none = End::none;
  end_.compare_exchange_strong(none, end);
  reactor_.wake();
}

NodeStatus NodeLoop::status() const {
  NodeStatus status{.id = core().id(),
                    .name = core().name(),
                    .address = address_,
                    .incarnation = core().incarnation(),
                    .ready = core().is_ready(),
                    .recovering = core().lacks_what_is_read(),
                    .catching_up = !core().has_caught_up(),
                    .running = true,
                    .slots = core().slots_owned(),
                    .counters = core().counters(),
                    .buckets = core().top_buckets(kTopBucketCount),
                    .user_traffic = observer_.traffic().users().totals(),
                    .bucket_traffic = observer_.traffic().buckets().totals()};
  if (const Layout* layout = core().layout()) {
    status.layout = layout->version;
    status.is_cut_off = !core().availability().serves_any(options_.resp_uses_local_quorum);
  }
  status.symptom = core().symptoms(system_now())[core().id()];
  status.peers = core().peer_statuses(system_now());
  status.counters.merge(own_counters());
  return status;
}

std::map<std::string, std::uint64_t> NodeLoop::own_counters() const {
  const LoopCounters counted{
      .syncs = disk_ != nullptr ? disk_->sync_count() : 0,
      .frames_too_large = sender_.too_large_count(),
      .requests_skipped = requests_skipped_,
      .write_replies = write_replies_,
      .frontend_denials = service_ != nullptr ? service_->requests_denied() : 0,
      .last_backup_time = backups_.last_backup().started_at()};
  auto values = monitor_.counters({counted, reactor_, links_, access_, backpressure_, *runner_});
  values.merge(disk_watch_.counters(*runner_));
  frontends_.add_to(values);
  return values;
}

void NodeLoop::add_own_counters(StatusReply& reply) const {
  for (const auto& [name, value] : own_counters()) reply.counters.emplace_back(name, value);
  std::ranges::sort(reply.counters);
}

std::string NodeLoop::name_of_peer(const NodeId& peer) const {
  const MemberState* known = core().membership().find(peer);
  return known != nullptr && !known->name.empty() ? printable(known->name)
                                                  : name_in(core().layout(), peer);
}

Bytes NodeLoop::encoded_layout() const {
  const Layout* layout = core().layout();
  return layout == nullptr ? Bytes() : encode_layout(*layout);
}

void NodeLoop::close(const Status& end_status) {
  NodeStatus last = status();
  last.running = false;
  last.ready = false;
  Bytes layout = encoded_layout();
  const bool failed = !end_status && end_.load() == End::none;
  const bool has_yielded = finder_->failure().has_value();
  const bool may_discard = is_discardable(core(), *store_, write_replies_ != 0);
  if (has_yielded) {
    log_.write(LogLevel::warning, "stopping, because this node is a member of another cluster");
  } else if (failed) {
    log_.write(LogLevel::error, "stopped by a fatal error: " + end_status.error().message);
  }
  const Status closed = failed ? end_status : fail(ErrorCode::closed, "the node was stopped");
  links_.transport().close_all();
  finder_->close();
  frontends_.close();
  log_.flush();
  board_.edit([&](NodeBoard& board) {
    board.ready = false;
    board.ended = true;
    board.connected_peer_count = 0;
    // A node that has left the cluster has done what it was asked for.
    const bool has_left = failed && end_status.error().code == ErrorCode::closed;
    board.end_status = has_left || has_yielded ? Status{} : end_status;
    if (has_yielded) board.former_cluster = finder_->contacts();
    if (failed) board.failure = end_status.error();
    board.last_status = std::move(last);
    board.last_layout = std::move(layout);
    board.is_discardable = may_discard;
  });
  runner_->abandon(closed);
  mailbox_.close();
  disk_.reset();
  runner_.reset();
  store_.reset();
  board_.announce();
}

void NodeLoop::stop_for_good(const Error& error) { throw StoppedForGood{error}; }

}  // namespace dynakv
