#include "dynakv/node/observe/metrics.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <map>
#include <string_view>

#include "dynakv/base/text.h"
#include "dynakv/domain/layout/layout.h"
#include "dynakv/protocol/messages/admin/peer_state.h"
#include "dynakv/protocol/strong/catch_up/database_replicas.h"

namespace dynakv {
namespace {

// clang-format off
constexpr MetricRow kRows[] = {
    // Requests, as coordinator and as replica.
    {"gets", "dynakv_coordinated_gets_total", "Gets coordinated by this node."},
    {"writes", "dynakv_coordinated_writes_total",
     "Puts, deletes and operations on data types coordinated by this node."},
    {"scans", "dynakv_scan_pages_total", "Scan pages coordinated by this node."},
    {"range_pages", "dynakv_range_pages_total", "Pages of collections coordinated by this node."},
    {"forwarded", "dynakv_forwarded_total", "Requests forwarded to an owner of the key."},
    {"node.uploads_delayed", "dynakv_uploads_delayed_total",
     "Requests of 64 KiB or more that waited for their turn."},
    {"refused", "dynakv_refused_total", "Requests rejected by admission control."},
    {"replica_gets", "dynakv_replica_gets_total",
     "Replica reads served for other coordinators, which may be clients."},
    {"replica_puts", "dynakv_replica_puts_total", "Replica writes applied for other coordinators."},
    {"in_flight", "dynakv_in_flight_requests", "Requests in flight."},
    {"in_flight_bytes", "dynakv_in_flight_bytes",
     "Memory held by in-flight requests and replies, in bytes."},
    {"watches", "dynakv_watches", "Watches that are registered at this node."},
    {"watch_notices", "dynakv_watch_notices_total", "Notices of changes sent to watchers."},
    {"watches_refused", "dynakv_watches_refused_total",
     "Registrations refused because of a limit; these watchers poll."},
    {"feed_pages", "dynakv_feed_pages_total", "Pages of journals sent to the readers of feeds."},
    {"feed_slots_unlisted", "dynakv_feed_slots_unlisted",
     "Slots whose copied keys may not be in the journals yet, summed over the feeds."},
    {"feed_keys_listed", "dynakv_feed_keys_listed_total",
     "Copied keys that were journaled because their slot's owners differed."},
    {"index_slots_unbuilt", "dynakv_index_slots_unbuilt",
     "Slots whose objects may lack their entries, summed over the indexes."},
    {"indexes_to_erase", "dynakv_indexes_to_erase", "Dropped indexes that still have entries."},
    {"indexes_corrupt", "dynakv_indexes_corrupt",
     "Indexes in which a query has met a corrupt entry; drop and create them again."},
    // Strong buckets.
    {"strong_proposals", "dynakv_strong_proposals_total",
     "Proposals for strong partitions made by this node; each holds one or more operations."},
    {"strong_opens", "dynakv_strong_opens_total",
     "Strong partitions that this node opened under a new ballot."},
    {"strong_ballots_lost", "dynakv_strong_ballots_lost_total",
     "Rounds that this node gave up, mostly to another proposer."},
    {"strong_catch_ups", "dynakv_strong_catch_ups_total",
     "Strong partitions that this node copied because it had missed effects."},
    {"strong_partitions_behind", "dynakv_strong_partitions_behind",
     "Strong partitions in which this node has missed effects and is catching up."},
    {"strong_slots_to_copy", "dynakv_strong_slots_to_copy",
     "Slots of strong buckets that this node has yet to copy from their other owners."},
    {"strong_slots_blocked", "dynakv_strong_slots_blocked",
     "Strong slots that this node cannot copy, because too few reachable owners have their data."},
    {"unmarked_retries", "dynakv_unmarked_retries_total",
     "Retried writes that could not void their earlier attempts, because the key's context is "
     "too large."},
    // What brings copies together.
    {"hints_made", "dynakv_hints_made_total",
     "Hints created for writes that this node coordinated."},
    {"hints_stored", "dynakv_hints_stored_total", "Hints stored on this node for other nodes."},
    {"hints_delivered", "dynakv_hints_delivered_total", "Hints delivered to their owners."},
    {"hints_refused", "dynakv_hints_refused_total",
     "Hints refused because of a size or age limit, or a full disk."},
    {"hints_malformed", "dynakv_hints_malformed_total", "Stored hints that cannot be read."},
    {"hints_pending", "dynakv_hints_pending", "Hints waiting for delivery."},
    {"hints_pending_bytes", "dynakv_hints_pending_bytes",
     "Size of the hints waiting for delivery, in bytes."},
    {"read_repairs", "dynakv_read_repairs_total", "Replicas updated by read repair."},
    {"anti_entropy_comparisons", "dynakv_anti_entropy_comparisons_total",
     "Merkle tree comparisons made by anti-entropy."},
    {"anti_entropy_sent", "dynakv_anti_entropy_sent_total", "Objects sent by anti-entropy."},
    {"anti_entropy_received", "dynakv_anti_entropy_received_total",
     "Objects received by anti-entropy."},
    {"recovered_records", "dynakv_recovered_records_total",
     "Objects copied from other owners after data loss or a slot move."},
    {"recoveries", "dynakv_recoveries_total", "Recoveries completed."},
    {"slots_to_copy", "dynakv_slots_to_copy",
     "Slots still to be copied to this node; they do not count towards read quorums."},
    // Stored data.
    {"buckets", "dynakv_buckets", "Buckets that have objects on this node."},
    {"keys", "dynakv_keys", "Keys with a value on this node."},
    {"keys_with_siblings", "dynakv_keys_with_siblings", "Keys with siblings on this node."},
    {"slots_uncounted", "dynakv_slots_uncounted", "Slots missing from the bucket statistics."},
    {"slots_to_erase", "dynakv_slots_to_erase", "Slots of cleared buckets that await erasure."},
    // Deletes.
    {"tombstones", "dynakv_tombstones", "Tombstones not yet reaped."},
    {"tombstones_blocked", "dynakv_tombstones_blocked",
     "Tombstones whose reaping is blocked by a member."},
    {"reap_pass_ms", "dynakv_reap_pass_seconds",
     "Duration of a pass over this node's tombstones; it grows while reaping falls behind."},
    {"tombstones_reaped", "dynakv_tombstones_reaped_total", "Tombstones reaped."},
    {"expired_values_dropped", "dynakv_expired_values_dropped_total",
     "Expired values that this node freed without a reap round, in replicas and in hints."},
    {"contexts_shortened", "dynakv_contexts_shortened_total",
     "Contexts from which obsolete actors were removed."},
    // Identity.
    {"actors_minted", "dynakv_actors_minted_total", "Actors (per-slot writer identities) created."},
    {"actors_retired", "dynakv_actors_retired_total", "Actors retired."},
    {"merkle_trees_corrected", "dynakv_merkle_trees_corrected_total",
     "Slots whose Merkle trees did not match their objects, and were rebuilt."},
    {"rollbacks_found", "dynakv_rollbacks_found_total",
     "Rollbacks detected: the node had lost writes that it once held."},
    {"rejoins", "dynakv_rejoins_total",
     "Times this node took over the identity of a lost node with the same name."},
    // Members and layouts.
    {"gossip_rounds", "dynakv_gossip_rounds_total", "Gossip rounds started."},
    {"suspicions", "dynakv_suspicions_total", "Times an unresponsive member was marked suspect."},
    {"names_refused", "dynakv_names_refused_total", "Nodes refused entry to the membership table."},
    {"layouts_proposed", "dynakv_layouts_proposed_total", "Layouts proposed by this node."},
    {"layouts_chosen", "dynakv_layouts_chosen_total", "Proposed layouts accepted by a majority."},
    {"layouts_learned", "dynakv_layouts_learned_total", "Layouts learned from other nodes."},
    {"layout_conflicts", "dynakv_layout_conflicts_total",
     "Times a peer reported a different layout with the same version."},
    {"handed_over", "dynakv_handed_over_total", "Objects handed over to new owners."},
    {"leftovers", "dynakv_leftovers",
     "1 while data of slots that the node does not own may await cleanup."},
    {"clock_skew_ms", "dynakv_clock_skew_seconds",
     "Largest wall clock difference to another member, in seconds."},
    {"clock_ahead_ms", "dynakv_clock_ahead_seconds",
     "By how much this node's clock is ahead of the cluster's time; 0 if they agree."},
    {"clock_behind_ms", "dynakv_clock_behind_seconds",
     "By how much this node's clock is behind the cluster's time; 0 if they agree."},
    {"node.settings_differ", "dynakv_settings_differ",
     "1 while the node's configuration does not match the cluster."},
    {"node.start_time", "dynakv_start_time_seconds", "Unix time at which the node started."},
    // The disk.
    {"node.last_backup_time", "dynakv_last_backup_time_seconds",
     "Unix time at which the last complete cluster backup began; 0 if this node knows of none."},
    {"node.disk_full", "dynakv_disk_full", "1 while puts are refused for lack of disk space."},
    {"node.disk_low", "dynakv_disk_low", 
     "1 while less than 10 % of the file system, or less than twice the reserve, is free."},
    {"node.disk_reserve_bytes", "dynakv_disk_reserve_bytes",
     "Free space that is kept for deletes, flushes and compactions, in bytes."},
    {"node.disk_free_bytes", "dynakv_disk_free_bytes",
     "Free space on the file system of the data directory, in bytes."},
    {"node.disk_total_bytes", "dynakv_disk_total_bytes",
     "Size of the file system of the data directory, in bytes."},
    {"node.store_live_bytes", "dynakv_store_live_bytes",
     "Estimated size of the live data in RocksDB, in bytes."},
    {"node.store_reclaimable_bytes", "dynakv_store_reclaimable_bytes",
     "Estimated disk space that deleted and replaced data still takes, in bytes."},
    {"node.store_reclaims", "dynakv_store_reclaims_total",
     "Compactions of the whole store begun to reclaim disk space."},
    {"node.store_reclaiming", "dynakv_store_reclaiming", "1 while disk space is being reclaimed."},
    {"node.store_scrubbed_bytes", "dynakv_store_scrubbed_bytes_total",
     "Bytes whose checksums were verified in the background."},
    {"node.corrupt_files", "dynakv_corrupt_files", "SST files that are known to be corrupt."},
    {"node.store_memtable_bytes", "dynakv_store_memtable_bytes",
     "Size of the RocksDB memtables, in bytes."},
    {"node.store_table_reader_bytes", "dynakv_store_table_reader_bytes",
     "Memory used by SST file filters and indexes, in bytes."},
    {"node.store_records_estimate", "dynakv_store_records", "Estimated number of records."},
    {"node.store_compaction_debt_bytes", "dynakv_store_compaction_debt_bytes",
     "Estimated bytes pending compaction."},
    {"node.store_background_errors", "dynakv_store_background_errors",
     "RocksDB background errors; they stop writes."},
    {"node.store_block_cache_bytes", "dynakv_store_block_cache_bytes",
     "Memory used by the RocksDB block cache, in bytes."},
    {"cache_hits", "dynakv_cache_hits_total",
     "Reads of objects that the object cache answered."},
    {"cache_misses", "dynakv_cache_misses_total", "Objects that had to be read from the store."},
    {"node.store_page_cache_reads", "dynakv_store_page_cache_reads_total",
     "Blocks that the block cache lacked, and that were read from the page cache at once."},
    {"node.store_fetches", "dynakv_store_fetches_total",
     "Objects that were read on another thread, because they are large or may need the disk."},
    {"object_bytes", "dynakv_object_bytes", "Estimated size of the objects on disk, in bytes."},
    {"node.steps", "dynakv_steps_total", "Steps (batches of inputs) processed by the node."},
    {"node.batches", "dynakv_batches_total", "Write batches applied to the store."},
    {"node.syncs", "dynakv_syncs_total", "WAL syncs."},
    {"node.disk_full_retries", "dynakv_disk_full_retries_total",
     "Write retries while the disk was full."},
    // Connections.
    {"node.turns", "dynakv_turns_total", "Event loop iterations."},
    {"node.connections", "dynakv_connections", "Open connections."},
    {"node.connections_accepted", "dynakv_connections_accepted_total", "Connections accepted."},
    {"node.connections_refused_full", "dynakv_connections_refused_total",
     "Connections refused at the connection limit."},
    {"node.connections_closed_stalled", "dynakv_connections_stalled_total",
     "Connections closed because the peer stopped reading."},
    {"node.requests_denied", "dynakv_requests_denied_total",
     "Requests denied because the user lacks permission."},
    {"node.connections_closed_full", "dynakv_connections_evicted_total",
     "Connections closed to free memory."},
    {"node.certificate_expiry", "dynakv_certificate_expiry_seconds",
     "Unix time of the earliest expiry in the node's certificate chain; 0 without TLS."},
    {"node.handshakes_failed", "dynakv_handshakes_failed_total",
     "Handshakes that failed in TLS or were refused by either side; the log names the cause."},
    {"node.resource_shortages", "dynakv_resource_shortages_total",
     "Connections refused or closed: too few file descriptors, or too many connections."},
    {"node.logins_failed", "dynakv_logins_failed_total",
     "Logins with a wrong user or password, on any port."},
    {"node.connection_exceptions", "dynakv_connection_exceptions_total",
     "Connections closed because of an internal error; the log names the cause."},
    {"node.dials", "dynakv_dials_total", "Outgoing connection attempts."},
    {"node.handshakes_refused", "dynakv_handshakes_refused_total",
     "Handshakes refused by this node."},
    {"node.handshakes_timed_out", "dynakv_handshakes_timed_out_total",
     "Handshakes that timed out."},
    {"node.protocol_errors", "dynakv_protocol_errors_total",
     "Connections closed because of a protocol error."},
    {"node.messages_received", "dynakv_messages_received_total", "Messages received."},
    {"node.reads", "dynakv_socket_reads_total", "Reads from sockets."},
    {"node.writes", "dynakv_socket_writes_total", "Writes to sockets."},
    {"node.bytes_read", "dynakv_received_bytes_total", "Bytes received."},
    {"node.bytes_written", "dynakv_sent_bytes_total", "Bytes sent."},
    {"node.reads_held", "dynakv_reads_held_total",
     "Times reading from a client was paused until it read its replies."},
    {"node.reading_pauses", "dynakv_reading_pauses_total",
     "Event loop iterations in which input was paused to wait for WAL syncs."},
    {"node.requests_skipped", "dynakv_requests_skipped_total",
     "Requests dropped unread at the memory limit."},
    {"node.write_replies", "dynakv_write_replies_total",
     "Successful replies to writes, transactions and commands of strong Redis databases."},
    {"node.sends_dropped", "dynakv_sends_dropped_total", "Messages that could not be sent."},
    {"node.frames_too_large", "dynakv_frames_too_large_total",
     "Messages that exceeded the size limit."},
    {"node.faults_lost", "dynakv_faults_lost_total", "Messages dropped by fault injection."},
    // Front ends.
    {"node.resp_connections", "dynakv_resp_connections", "Open connections of the Redis protocol."},
    {"node.resp_blocked_clients", "dynakv_resp_blocked_clients",
     "Connections of the Redis protocol that wait in a blocking command."},
    {"node.resp_commands", "dynakv_resp_commands_total", "Redis commands processed."},
    {"node.resp_errors", "dynakv_resp_errors_total", "Redis commands answered with an error."},
    {"node.resp_outage_errors", "dynakv_resp_outage_errors_total",
     "Redis commands that got TRYAGAIN or INDOUBT, or whose connection was closed instead."},
    {"node.resp_serving", "dynakv_resp_serving",
     "1 if the node has a quorum for every Redis database and is not leaving, otherwise 0."},
    {"node.resp_connections_shed", "dynakv_resp_connections_shed_total",
     "Connections of the Redis protocol closed so that their clients use another node."},
    {"node.resp_connections_refused", "dynakv_resp_connections_refused_total",
     "Connections of the Redis protocol refused at the connection limit."},
    {"node.resp_connections_evicted", "dynakv_resp_connections_evicted_total",
     "Connections of the Redis protocol closed to free memory."},
    {"node.http_api_requests", "dynakv_http_api_requests_total", "Requests to the HTTP API."},
    {"node.http_api_errors", "dynakv_http_api_errors_total",
     "Requests to the HTTP API answered with a 5xx status."},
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
  describe(text, total, "counter", "Client requests, by operation and outcome.");
  for (const auto& [which, count] : requests.outcomes()) {
    const auto& [verb, outcome] = which;
    text += total + "{verb=\"" + verb + "\",outcome=\"" + outcome + "\"} " + std::to_string(count) +
            "\n";
  }
  const std::string name = "dynakv_request_duration_seconds";
  describe(text, name, "histogram", "Latency of client requests at this node, in seconds.");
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

/// A name as a label value. Control characters, backslashes and non-ASCII bytes appear as \xNN.
std::string label_value(BytesView name) {
  std::string value;
  for (const char each : name) {
    const auto byte = static_cast<unsigned char>(each);
    if (byte < 0x20 || byte > 0x7e || each == '\\') {
      value += "\\\\x" + to_hex({&each, 1});
      continue;
    }
    if (each == '"') value += '\\';
    value += each;
  }
  return value;
}

void add_buckets(std::string& text, const std::vector<CountedBucket>& buckets) {
  const auto add = [&](const std::string& name, const char* help, auto measure) {
    describe(text, name, "gauge", help);
    for (const auto& [bucket, counts] : buckets) {
      text += name + "{bucket=\"" + label_value(bucket) + "\"} ";
      text += std::to_string(counts.*measure) + "\n";
    }
  };
  add("dynakv_bucket_keys", "Keys of the bucket with a value on this node.", &BucketCounts::keys);
  add("dynakv_bucket_bytes", "Uncompressed size of the bucket on this node.", &BucketCounts::bytes);
  add("dynakv_bucket_tombstones", "Tombstones of the bucket on this node.",
      &BucketCounts::tombstones);
  add("dynakv_bucket_keys_with_siblings", "Keys of the bucket with siblings on this node.",
      &BucketCounts::keys_with_siblings);
}

void add_traffic(std::string& text, const NodeStatus& status) {
  const auto add = [&](const char* name, const char* help, auto measure) {
    const bool is_user = std::string_view(name).find("_user_") != std::string_view::npos;
    describe(text, name, "counter", help);
    for (const Traffic& each : is_user ? status.user_traffic : status.bucket_traffic) {
      text += name + std::string(is_user ? "{user=\"" : "{bucket=\"") + label_value(each.name);
      text += "\"} " + std::to_string(each.*measure) + "\n";
    }
  };
  add("dynakv_user_requests_total", "Data requests from clients, by user.", &Traffic::requests);
  add("dynakv_user_received_bytes_total", "Size of the values in clients' requests, by user.",
      &Traffic::bytes_received);
  add("dynakv_user_sent_bytes_total", "Size of the data in replies to clients, by user.",
      &Traffic::bytes_sent);
  add("dynakv_bucket_requests_total", "Data requests from clients, by bucket.", &Traffic::requests);
  add("dynakv_bucket_received_bytes_total", "Size of the values in clients' requests, by bucket.",
      &Traffic::bytes_received);
  add("dynakv_bucket_sent_bytes_total", "Size of the data in replies to clients, by bucket.",
      &Traffic::bytes_sent);
}

void add_sick_nodes(std::string& text, const NodeStatus& status) {
  describe(text, "dynakv_sick_node", "gauge",
           "1 for each node that this node finds sick, including itself, with the symptom.");
  const auto add = [&text](BytesView name, Symptom symptom) {
    if (symptom == Symptom::none) return;
    text += "dynakv_sick_node{name=\"" + label_value(name) + "\",symptom=\"" + name_of(symptom) +
            "\"} 1\n";
  };
  add(status.name, status.symptom);
  for (const PeerStatus& peer : status.peers) add(peer.name, peer.symptom);
}

void add_datacenter_lags(std::string& text, const NodeStatus& status) {
  describe(text, "dynakv_datacenter_lag_seconds", "gauge",
           "Age of the oldest write that this node has yet to deliver to a member there.");
  std::map<std::string, Duration> lags;
  for (const PeerStatus& peer : status.peers) {
    if (!peer.in_layout) continue;
    Duration& lag = lags[datacenter_of(peer.zone)];
    lag = std::max(lag, peer.lag);
  }
  for (const auto& [datacenter, lag] : lags) {
    text += "dynakv_datacenter_lag_seconds{datacenter=\"" + label_value(datacenter) + "\"} " +
            std::to_string(lag.milliseconds() / 1000) + "\n";
  }
}

void add_corrupt_files(std::string& text, const NodeStatus& status) {
  describe(text, "dynakv_corrupt_file", "gauge",
           "1 for each of the first eight corrupt SST files.");
  for (const auto& [name, value] : status.counters) {
    if (!name.starts_with(kCorruptFilePrefix)) continue;
    text += "dynakv_corrupt_file{file=\"" + name.substr(kCorruptFilePrefix.size()) + "\"} 1\n";
  }
}

}  // namespace

std::span<const MetricRow> metric_rows() { return kRows; }

bool is_disk_full(const NodeStatus& status) {
  const auto found = status.counters.find("node.disk_full");
  return found != status.counters.end() && found->second != 0;
}

bool accepts_writes(const NodeStatus& status) {
  return status.ready && !status.is_cut_off && !is_disk_full(status);
}

std::string database_metrics_text(const NodeCore& core) {
  std::string text;
  if (core.layout() == nullptr) return text;
  std::string metric;
  const auto begin = [&](const char* name, const char* help) {
    describe(text, metric = name, "gauge", help);
  };
  const auto add = [&](BytesView bucket, std::uint64_t value) {
    text += metric + "{bucket=\"" + label_value(bucket) + "\"} " + std::to_string(value) + "\n";
  };
  begin("dynakv_database_has_quorum",
        "1 while this node reaches a majority of the strong database's owners.");
  const Availability availability = core.availability();
  for (const Bytes& name : strong::reported_databases(*core.layout()))
    add(name, availability.serves(name, false));
  const std::vector<DatabaseReplica> replicas = core.database_replicas();
  begin("dynakv_database_keys", "Keys in this owner's replica of the strong database.");
  for (const auto& each : replicas) add(each.bucket, each.key_count);
  begin("dynakv_database_proposer", "1 while this owner is the strong database's proposer.");
  for (const auto& each : replicas) add(each.bucket, each.is_proposer);
  begin("dynakv_database_lagging",
        "1 while this owner has missed writes of the strong database, or reaches no majority.");
  for (const auto& each : replicas) add(each.bucket, each.is_lagging);
  const std::vector<JournalState> journals = core.journals();
  begin("dynakv_feed_journal_bytes", "Size of the entries in this node's journal of the feed.");
  for (const auto& each : journals) add(each.bucket, each.end - each.floor);
  begin("dynakv_feed_journal_oldest_timestamp_seconds",
        "Unix time of the oldest entry in this node's journal of the feed.");
  for (const auto& each : journals) {
    if (each.oldest_ms > 0) add(each.bucket, static_cast<std::uint64_t>(each.oldest_ms / 1000));
  }
  return text;
}

std::string metrics_text(const NodeStatus& status, const RequestMeter& requests) {
  std::string text;
  const auto gauge = [&text](const char* name, const char* help, std::uint64_t value) {
    describe(text, name, "gauge", help);
    text += std::string(name) + " " + std::to_string(value) + "\n";
  };
  gauge("dynakv_ready", "1 while the node accepts writes.", accepts_writes(status) ? 1 : 0);
  gauge("dynakv_recovering",
        "1 while some replicas are being recovered and do not count towards read quorums.",
        status.recovering ? 1 : 0);
  gauge("dynakv_layout_version", "Version of the node's current layout.", to_number(status.layout));
  std::map<PeerState, std::uint64_t> members;
  std::uint64_t connected = 0;
  for (const PeerStatus& peer : status.peers) {
    if (!peer.in_layout) continue;
    ++members[peer.state];
    connected += peer.connected ? 1 : 0;
  }
  gauge("dynakv_members_connected", "Other members connected to this node.", connected);
  describe(text, "dynakv_members", "gauge", "Other members, by state as seen from this node.");
  for (const PeerState state : kPeerStates) {
    text += std::string("dynakv_members{state=\"") + name_of(state) + "\"} " +
            std::to_string(members[state]) + "\n";
  }
  add_sick_nodes(text, status);
  add_datacenter_lags(text, status);
  add_requests(text, requests);
  add_traffic(text, status);
  add_buckets(text, status.buckets);
  add_corrupt_files(text, status);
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
