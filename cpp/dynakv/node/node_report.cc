// What a NodeLoop reports of its node: status, counters and log lines.
#include <algorithm>
#include <utility>

#include "dynakv/adapters/system_clock.h"
#include "dynakv/adapters/system_directories.h"
#include "dynakv/node/node_loop.h"

namespace dynakv {
namespace {

/// Disk space is low below this share of the file system. Puts are refused below 5 % or 1 GiB,
/// whichever is less.
constexpr std::uint64_t kLowSpacePercent = 10;

}  // namespace

NodeStatus NodeLoop::status() const {
  NodeStatus status{.id = core().id(),
                    .name = core().name(),
                    .address = address_,
                    .incarnation = core().incarnation(),
                    .ready = core().is_ready(),
                    .recovering = core().lacks_what_is_read(),
                    .running = true,
                    .slots = core().slots_owned(),
                    .counters = core().counters()};
  if (const Layout* layout = core().layout()) status.layout = layout->version;
  status.peers = core().peer_statuses(system_now());
  status.counters.merge(own_counters());
  return status;
}

std::map<std::string, std::uint64_t> NodeLoop::own_counters() const {
  std::map<std::string, std::uint64_t> counters;
  const auto count = [&](const char* name, std::uint64_t value) {
    counters[std::string("node.") + name] = value;
  };
  const TransportCounters& transport = links_.transport().counters();
  const LinkCounters& links = links_.counters();
  const StepCounters& steps = runner_->counters();
  count("steps", steps.steps);
  count("batches", steps.batches);
  count("syncs", counters_.syncs);
  count("sends_dropped", counters_.sends_dropped + links.sends_missed);
  count("frames_too_large", counters_.frames_too_large);
  count("reading_pauses", counters_.reading_pauses);
  count("disk_full_retries", steps.disk_full_retries);
  count("messages_received", links.messages_received);
  count("dials", links.dials);
  count("handshakes_refused", links.handshakes_refused);
  count("handshakes_timed_out", links.handshakes_timed_out);
  count("protocol_errors", links.protocol_errors);
  count("faults_lost", links_.lost_to_faults());
  count("certificate_expiry", tls_ == nullptr ? 0 : static_cast<std::uint64_t>(tls_->expires_at()));
  count("turns", reactor_.counters().turns);
  count("reads", transport.reads);
  count("writes", transport.writes);
  count("bytes_read", transport.bytes_read);
  count("bytes_written", transport.bytes_written);
  count("connections", links_.transport().connection_count());
  count("connections_accepted", transport.accepted);
  count("connections_refused_full", transport.refused_full);
  count("connections_closed_stalled", transport.closed_stalled);
  count("reads_held", transport.reads_held);
  count("requests_skipped", counters_.requests_skipped);
  count("connections_closed_full", counters_.connections_closed_full);
  count("requests_denied", counters_.requests_denied);
  for (const auto& [name, value] : store_->gauges()) count(name.c_str(), value);
  count("handshakes_failed", counters_.handshakes_failed);
  count("resource_shortages", counters_.resource_shortages);
  count("start_time", static_cast<std::uint64_t>(started_at_.milliseconds / 1000));
  count("disk_full", is_disk_full() ? 1 : 0);  // after gauges(), which checks the free space
  const auto space =
      store_->is_on_disk() ? disk_space(store_directory(options_.data_dir)) : std::nullopt;
  count("disk_low", space && space->free_bytes < space->total_bytes / 100 * kLowSpacePercent);
  if (space) {
    count("disk_free_bytes", space->free_bytes);
    count("disk_total_bytes", space->total_bytes);
  }
  return counters;
}

void NodeLoop::add_own_counters(StatusReply& reply) const {
  for (const auto& [name, value] : own_counters()) reply.counters.emplace_back(name, value);
  std::ranges::sort(reply.counters);
}

bool NodeLoop::is_disk_full() const {
  return store_->condition() == StoreCondition::disk_full || runner_->has_held_batch();
}

void NodeLoop::follow_disk() {
  const bool is_full = is_disk_full();
  if (std::exchange(was_disk_full_, is_full) == is_full) return;
  log_.write(is_full ? LogLevel::error : LogLevel::warning,
             is_full ? "the disk is full; puts are refused until space is freed"
                     : "the disk has free space again; puts are accepted");
}

std::string NodeLoop::name_of_peer(const NodeId& peer) const {
  const MemberState* known = core().membership().find(peer);
  return known != nullptr && !known->name.empty() ? printable(known->name)
                                                  : name_in(core().layout(), peer);
}

void NodeLoop::warn_throttled(LogThrottle& throttle, const std::string& topic,
                              const std::string& line) {
  if (!log_.is_on(LogLevel::warning)) return;
  if (const auto admitted = throttle.admit(link_now().steady, topic, line)) {
    log_.write(LogLevel::warning, *admitted);
  }
}

void NodeLoop::handle_handshake_failed(const HandshakeFailure& failure) {
  ++counters_.handshakes_failed;
  const std::string line = std::string(failure.dialled ? "handshake with " : "handshake from ") +
                           printable(failure.address, kAddressBytesMax) +
                           " failed: " + failure.reason;
  // Each accepted connection comes from another port.
  const std::string peer =
      failure.dialled ? failure.address : failure.address.substr(0, failure.address.rfind(':'));
  warn_throttled(handshake_throttle_, peer + " " + failure.reason, line);
  if (!failure.dialled || tls_ == nullptr) return;
  const std::lock_guard lock(board_mutex_);
  board_.handshake_failure = line;
}

void NodeLoop::handle_resource_shortage(const std::string& reason) {
  ++counters_.resource_shortages;
  warn_throttled(shortage_throttle_, reason, reason);
}

Bytes NodeLoop::encoded_layout() const {
  const Layout* layout = core().layout();
  return layout == nullptr ? Bytes() : encode_layout(*layout);
}

void NodeLoop::publish() {
  const bool ready = core().is_ready();
  const std::size_t connected = links_.up_count();
  const std::lock_guard lock(board_mutex_);
  if (board_.ready == ready && board_.connected_peer_count == connected &&
      board_.id == core().id()) {
    return;
  }
  board_.id = core().id();
  board_.ready = ready;
  board_.connected_peer_count = connected;
  board_changed_.notify_all();
}

NodeBoard NodeLoop::board() const {
  const std::lock_guard lock(board_mutex_);
  return board_;
}

void NodeLoop::close(const Status& end_status) {
  NodeStatus last = status();
  last.running = false;
  last.ready = false;
  Bytes layout = encoded_layout();
  const bool failed = !end_status && end_.load() == End::none;
  if (failed) log_.write(LogLevel::error, "stopped for good: " + end_status.error().message);
  const Status closed = failed ? end_status : fail(ErrorCode::closed, "the node was stopped");
  links_.transport().close_all();
  if (http_ != nullptr) http_->close();
  {
    const std::lock_guard lock(board_mutex_);
    board_.ready = false;
    board_.ended = true;
    board_.connected_peer_count = 0;
    // A node that has left the cluster has done what it was asked for.
    const bool has_left = failed && end_status.error().code == ErrorCode::closed;
    board_.end_status = has_left ? Status{} : end_status;
    if (failed) board_.failure = end_status.error();
    board_.last_status = std::move(last);
    board_.last_layout = std::move(layout);
  }
  runner_->abandon(closed);
  local_.close();
  mailbox_.close();
  syncer_.reset();
  reader_.reset();
  runner_.reset();
  store_.reset();
  board_changed_.notify_all();
}

}  // namespace dynakv
