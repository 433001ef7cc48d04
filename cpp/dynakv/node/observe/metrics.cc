#include "dynakv/node/observe/metrics.h"

#include <array>
#include <charconv>
#include <map>
#include <string_view>

#include "dynakv/protocol/messages/peer_state.h"

namespace dynakv {
namespace {

// clang-format off
constexpr MetricRow kRows[] = {
    // Requests, as coordinator and as replica.
    {"gets", "dynakv_coordinated_gets_total", "Gets that this node answered."},
    {"writes", "dynakv_coordinated_writes_total", "Puts and deletes that this node coordinated."},
    {"scans", "dynakv_scan_pages_total", "Pages of keys that this node put together."},
    {"forwarded", "dynakv_forwarded_total", "Requests passed on to an owner of their key."},
    {"refused", "dynakv_refused_total", "Requests refused before they began."},
    {"replica_gets", "dynakv_replica_gets_total", "Reads for other coordinators."},
    {"replica_puts", "dynakv_replica_puts_total", "Writes for other coordinators."},
    {"in_flight", "dynakv_in_flight_requests", "Requests under way."},
    {"in_flight_bytes", "dynakv_in_flight_bytes", "Memory that requests and answers hold."},
    // What brings copies together.
    {"hints_made", "dynakv_hints_made_total", "Hints that this node had others keep."},
    {"hints_stored", "dynakv_hints_stored_total", "Hints that this node took for others."},
    {"hints_delivered", "dynakv_hints_delivered_total", "Hints brought to their owners."},
    {"hints_refused", "dynakv_hints_refused_total", "Hints refused for want of room."},
    {"hints_malformed", "dynakv_hints_malformed_total", "Stored hints that cannot be read."},
    {"hints_pending", "dynakv_hints_pending", "Hints that wait for their owners."},
    {"hints_pending_bytes", "dynakv_hints_pending_bytes", "Their size."},
    {"read_repairs", "dynakv_read_repairs_total", "Owners brought up to date by a read."},
    {"anti_entropy_comparisons", "dynakv_anti_entropy_comparisons_total", "Merkle trees compared."},
    {"anti_entropy_sent", "dynakv_anti_entropy_sent_total", "Objects sent after a comparison."},
    {"anti_entropy_received", "dynakv_anti_entropy_received_total", "Objects received so."},
    {"recovered_records", "dynakv_recovered_records_total", "Objects copied back after a loss."},
    {"recoveries", "dynakv_recoveries_total", "Losses that were made good."},
    {"slots_to_copy", "dynakv_slots_to_copy", "Slots whose copies here do not count yet."},
    // Deletes.
    {"tombstones", "dynakv_tombstones", "Deleted keys that are not forgotten yet."},
    {"tombstones_blocked", "dynakv_tombstones_blocked", "Those that wait for a member."},
    {"tombstones_reaped", "dynakv_tombstones_reaped_total", "Deleted keys that were forgotten."},
    {"contexts_shortened", "dynakv_contexts_shortened_total", "Contexts that lost old actors."},
    // Identity.
    {"actors_minted", "dynakv_actors_minted_total", "New identities for writes in a slot."},
    {"actors_retired", "dynakv_actors_retired_total", "Identities given up."},
    {"rollbacks_found", "dynakv_rollbacks_found_total", "Times this node had forgotten writes."},
    {"rejoins", "dynakv_rejoins_total", "Takeovers of a lost node of this name."},
    // Members and layouts.
    {"gossip_rounds", "dynakv_gossip_rounds_total", "Rounds of gossip begun."},
    {"suspicions", "dynakv_suspicions_total", "Times that a silent member was suspected."},
    {"names_refused", "dynakv_names_refused_total", "Nodes not taken up in the membership."},
    {"layouts_proposed", "dynakv_layouts_proposed_total", "Layouts proposed by this node."},
    {"layouts_chosen", "dynakv_layouts_chosen_total", "Those that a majority took."},
    {"layouts_learned", "dynakv_layouts_learned_total", "Layouts learned from others."},
    {"layout_conflicts", "dynakv_layout_conflicts_total", "Different layouts of one version."},
    {"handed_over", "dynakv_handed_over_total", "Objects given to new owners."},
    {"leftovers", "dynakv_leftovers", "1: copies may be left of slots that moved away."},
    {"clock_skew_ms", "dynakv_clock_skew_seconds", "Of the member that is furthest off."},
    {"node.start_time", "dynakv_start_time_seconds", "Unix time at which the node started."},
    // The disk.
    {"node.disk_full", "dynakv_disk_full", "1 while puts are refused for lack of disk space."},
    {"node.disk_low", "dynakv_disk_low", "1 while less than 10 % of the file system is free."},
    {"node.disk_free_bytes", "dynakv_disk_free_bytes", "Free space for the data directory."},
    {"node.disk_total_bytes", "dynakv_disk_total_bytes", "Size of its file system."},
    {"node.store_live_bytes", "dynakv_store_live_bytes", "Data that RocksDB needs, about."},
    {"node.store_memtable_bytes", "dynakv_store_memtable_bytes", "Writes not in tables yet."},
    {"node.store_table_reader_bytes", "dynakv_store_table_reader_bytes", "Filters and indexes."},
    {"node.store_records_estimate", "dynakv_store_records", "Records, about."},
    {"node.store_compaction_debt_bytes", "dynakv_store_compaction_debt_bytes", "To be rewritten."},
    {"node.store_background_errors", "dynakv_store_background_errors", "RocksDB writes no more."},
    {"node.store_block_cache_bytes", "dynakv_store_block_cache_bytes", "Blocks kept in memory."},
    {"object_bytes", "dynakv_object_bytes", "About what the objects take on the disk."},
    {"node.steps", "dynakv_steps_total", "Steps of the node's loop."},
    {"node.batches", "dynakv_batches_total", "Write batches."},
    {"node.syncs", "dynakv_syncs_total", "Syncs of the log."},
    {"node.disk_full_retries", "dynakv_disk_full_retries_total", "Looks for room on a full disk."},
    // Connections.
    {"node.turns", "dynakv_turns_total", "Turns of the event loop."},
    {"node.connections", "dynakv_connections", "Open connections."},
    {"node.connections_accepted", "dynakv_connections_accepted_total", "Connections accepted."},
    {"node.connections_refused_full", "dynakv_connections_refused_total", "Closed: too many."},
    {"node.connections_closed_stalled", "dynakv_connections_stalled_total", "Closed: nobody read."},
    {"node.requests_denied", "dynakv_requests_denied_total", "Asked for by users who may not."},
    {"node.connections_closed_full", "dynakv_connections_evicted_total", "Closed: memory is full."},
    {"node.certificate_expiry", "dynakv_certificate_expiry_seconds",
     "Unix time of the earliest expiry in the node's certificate chain; 0 without TLS."},
    {"node.handshakes_failed", "dynakv_handshakes_failed_total",
     "Handshakes that failed in TLS or were refused by either side; the log names the cause."},
    {"node.resource_shortages", "dynakv_resource_shortages_total",
     "Connections not accepted or opened: no file descriptors, or too many connections."},
    {"node.dials", "dynakv_dials_total", "Connections begun."},
    {"node.handshakes_refused", "dynakv_handshakes_refused_total", "Strangers not let in."},
    {"node.handshakes_timed_out", "dynakv_handshakes_timed_out_total", "Silent strangers."},
    {"node.protocol_errors", "dynakv_protocol_errors_total", "Connections that sent nonsense."},
    {"node.messages_received", "dynakv_messages_received_total", "Messages received."},
    {"node.reads", "dynakv_socket_reads_total", "Reads from sockets."},
    {"node.writes", "dynakv_socket_writes_total", "Writes to sockets."},
    {"node.bytes_read", "dynakv_received_bytes_total", "Bytes received."},
    {"node.bytes_written", "dynakv_sent_bytes_total", "Bytes sent."},
    {"node.reads_held", "dynakv_reads_held_total", "Clients left unread until they read."},
    {"node.reading_pauses", "dynakv_reading_pauses_total", "Turns that waited for syncs."},
    {"node.requests_skipped", "dynakv_requests_skipped_total", "Dropped unread: no memory."},
    {"node.sends_dropped", "dynakv_sends_dropped_total", "Messages that could not be sent."},
    {"node.frames_too_large", "dynakv_frames_too_large_total", "Messages larger than allowed."},
    {"node.faults_lost", "dynakv_faults_lost_total", "Messages lost to faults made on purpose."},
};
// clang-format on

void describe(std::string& text, const std::string& name, const char* type, const char* help) {
  text += "# HELP " + name + " " + help + "\n# TYPE " + name + " " + type + "\n";
}

/// Independent of the process's locale, unlike printf.
std::string number(double value) {
  std::array<char, 32> digits{};
  const auto written = std::to_chars(digits.data(), digits.data() + digits.size(), value,
                                     std::chars_format::general, 9);
  return {digits.data(), written.ptr};
}

void add_requests(std::string& text, const RequestMeter& requests) {
  const std::string total = "dynakv_requests_total";
  describe(text, total, "counter", "Requests of clients, by what became of them.");
  for (const auto& [which, count] : requests.outcomes()) {
    const auto& [verb, outcome] = which;
    text += total + "{verb=\"" + verb + "\",outcome=\"" + outcome + "\"} " + std::to_string(count) +
            "\n";
  }
  const std::string name = "dynakv_request_duration_seconds";
  describe(text, name, "histogram", "How long requests of clients took at this node.");
  for (const auto& [verb, histogram] : requests.durations()) {
    const std::string label = "verb=\"" + verb + "\"";
    std::uint64_t so_far = 0;
    for (std::size_t i = 0; i < histogram.counts.size(); ++i) {
      so_far += histogram.counts[i];
      const bool is_last = i == RequestMeter::kBoundsMs.size();
      const std::string bound = is_last ? "+Inf" : number(RequestMeter::kBoundsMs[i] / 1000);
      text += name + "_bucket{" + label + ",le=\"" + bound + "\"} " + std::to_string(so_far) + "\n";
    }
    text += name + "_sum{" + label + "} " +
            number(static_cast<double>(histogram.sum.nanoseconds) / 1e9) + "\n";
    text += name + "_count{" + label + "} " + std::to_string(so_far) + "\n";
  }
}

}  // namespace

std::span<const MetricRow> metric_rows() { return kRows; }

bool is_disk_full(const NodeStatus& status) {
  const auto found = status.counters.find("node.disk_full");
  return found != status.counters.end() && found->second != 0;
}

bool accepts_writes(const NodeStatus& status) { return status.ready && !is_disk_full(status); }

std::string metrics_text(const NodeStatus& status, const RequestMeter& requests) {
  std::string text;
  const auto gauge = [&text](const char* name, const char* help, std::uint64_t value) {
    describe(text, name, "gauge", help);
    text += std::string(name) + " " + std::to_string(value) + "\n";
  };
  gauge("dynakv_ready", "1: the node accepts writes.", accepts_writes(status) ? 1 : 0);
  gauge("dynakv_recovering", "1: some of its copies do not count yet.", status.recovering ? 1 : 0);
  gauge("dynakv_layout_version", "Of the layout that it has.", to_number(status.layout));
  std::map<PeerState, std::uint64_t> members;
  std::uint64_t connected = 0;
  for (const PeerStatus& peer : status.peers) {
    if (!peer.in_layout) continue;
    ++members[peer.state];
    connected += peer.connected ? 1 : 0;
  }
  gauge("dynakv_members_connected", "Other members with a connection.", connected);
  describe(text, "dynakv_members", "gauge", "Other members, by what this node thinks of them.");
  for (const PeerState state : kPeerStates) {
    text += std::string("dynakv_members{state=\"") + name_of(state) + "\"} " +
            std::to_string(members[state]) + "\n";
  }
  add_requests(text, requests);
  for (const MetricRow& row : kRows) {
    const auto counter = status.counters.find(row.counter);
    if (counter == status.counters.end()) continue;
    describe(text, row.name, row.only_grows() ? "counter" : "gauge", row.help);
    const double value = static_cast<double>(counter->second);
    text += std::string(row.name) + " " +
            (row.is_in_ms() ? number(value / 1000) : std::to_string(counter->second)) + "\n";
  }
  return text;
}

}  // namespace dynakv
