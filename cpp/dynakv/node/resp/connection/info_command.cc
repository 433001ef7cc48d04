// INFO, with the fields that dashboards for Redis read.

#include <algorithm>
#include <array>
#include <charconv>
#include <string>
#include <utility>

#include "dynakv/adapters/system/os.h"
#include "dynakv/node/resp/connection/handlers.h"
#include "dynakv/protocol/messages/client/write_reply.h"

namespace dynakv::resp {
namespace {

std::string info_line(const char* name, const std::string& value) {
  return name + (":" + value) + "\r\n";
}

std::string info_line(const char* name, std::uint64_t value) {
  return info_line(name, std::to_string(value));
}

std::string with_decimals(double value, int decimals) {
  std::array<char, 64> digits{};
  const auto written = std::to_chars(digits.data(), digits.data() + digits.size(), value,
                                     std::chars_format::fixed, decimals);
  return {digits.data(), written.ptr};
}

/// A size in bytes, and in mebibytes under the name's `_human` variant.
std::string size_lines(const std::string& name, std::uint64_t bytes) {
  const double mebibytes = static_cast<double>(bytes) / (1 << 20);
  return info_line(name.c_str(), bytes) +
         info_line((name + "_human").c_str(), with_decimals(mebibytes, 2) + "M");
}

std::string memory_lines(const os::ProcessUsage& usage) {
  const double ratio = static_cast<double>(usage.resident_bytes) /
                       static_cast<double>(std::max<std::uint64_t>(usage.private_bytes, 1));
  return size_lines("used_memory", usage.private_bytes) +
         size_lines("used_memory_rss", usage.resident_bytes) +
         size_lines("used_memory_peak", usage.peak_resident_bytes) +
         info_line("mem_fragmentation_ratio", with_decimals(ratio, 2));
}

std::string command_lines(const CommandStats& stats) {
  std::string lines;
  for (std::size_t row = 0; row < stats.by_command.size(); ++row) {
    const auto& [calls, time, rejected, failed] = stats.by_command[row];
    if (calls == 0 && rejected == 0) continue;
    const std::int64_t usec = time.nanoseconds / 1000;
    const double mean = calls == 0 ? 0 : static_cast<double>(usec) / static_cast<double>(calls);
    lines += "cmdstat_" + std::string(commands()[row].name) + ":calls=" + std::to_string(calls) +
             ",usec=" + std::to_string(usec) + ",usec_per_call=" + with_decimals(mean, 2) +
             ",rejected_calls=" + std::to_string(rejected) +
             ",failed_calls=" + std::to_string(failed) + "\r\n";
  }
  return lines;
}

std::string error_lines(const CommandStats& stats) {
  std::string lines;
  for (const auto& [code, count] : stats.by_error) {
    lines += "errorstat_" + code + ":count=" + std::to_string(count) + "\r\n";
  }
  return lines;
}

std::string keyspace_line(const Bytes& bucket, std::uint64_t key_count) {
  return info_line(bucket.c_str(), "keys=" + std::to_string(key_count) + ",expires=0,avg_ttl=0");
}

/// Leaves out those that cannot be counted now: INFO must also work during a failure.
Task<std::string> strong_keyspace_lines(Call& call) {
  constexpr Duration kCountTimeout = milliseconds(500);
  const Caller& caller = call.session.caller;
  std::vector<Bytes> buckets;
  std::vector<AnyOperation> counts;
  Program program;
  program.commands.push_back({"dbsize"});
  for (int index = 0; index < kDatabaseCount; ++index) {
    if (call.database.other(index).kind() != DatabaseKind::strong) continue;
    counts.emplace_back(WriteOperation{.bucket = buckets.emplace_back(bucket_of_database(index)),
                                       .kind = WriteKind::program,
                                       .value = encode_program(program),
                                       .options = {.timeout = kCountTimeout},
                                       .is_read_only = true});
  }
  const std::vector<Outcome> outcomes = co_await caller.service().run(caller.proof, counts);
  std::string lines;
  for (std::size_t i = 0; i < outcomes.size(); ++i) {
    const auto* counted = get_if<WriteReply>(&outcomes[i]);
    if (counted == nullptr) continue;
    const ShortList<Bytes> replies = decode_program_result(counted->result).replies;
    const Bytes reply = replies.empty() ? ":0\r\n" : replies.front();
    const std::int64_t count = parse_integer(reply.substr(1, reply.size() - 3)).value_or(0);
    if (count > 0) lines += keyspace_line(buckets[i], static_cast<std::uint64_t>(count));
  }
  co_return lines;
}

/// Of `crdt` databases. Extrapolates from this node's replicas, so it needs no request.
std::string keyspace_lines(const Session& session, const NodeStatus& status) {
  const Layout* layout = session.caller.service().layout();
  const auto owned = status.slots.find(status.id);
  if (layout == nullptr || owned == status.slots.end() || owned->second == 0) return {};
  std::string lines;
  for (int index = 0; index < kDatabaseCount; ++index) {
    const Bytes bucket = bucket_of_database(index);
    const auto counted = std::ranges::find(status.buckets, bucket, &CountedBucket::name);
    if (counted == status.buckets.end() || counted->counts.keys == 0 ||
        layout->properties_of(bucket).is_single_partition ||
        !check_right(layout, session.caller.proof, NeededRight{Right::read, bucket})) {
      continue;
    }
    const auto copies = static_cast<std::uint64_t>(layout->properties_of(bucket).n);
    const auto usual_copies = static_cast<std::uint64_t>(layout->defaults().n);
    const std::uint64_t count =
        counted->counts.keys * kSlotCount * usual_copies / (owned->second * copies);
    lines += keyspace_line(bucket, count);
  }
  return lines;
}

std::vector<std::pair<std::string, std::string>> info_sections(const Session& session) {
  const Server& server = session.server;
  NodeStatus status = server.context.host.status();
  const auto uptime_s = static_cast<std::uint64_t>(
      (session.caller.service().now().steady - server.started_at).milliseconds() / 1000);
  const os::ProcessUsage usage = os::process_usage();
  return {
      {"Server",
       info_line("redis_version", kRedisVersion) + info_line("redis_mode", "standalone") +
           info_line("server_name", "dynakv") + info_line("dynakv_node", printable(status.name)) +
           info_line("os", os::description()) + info_line("arch_bits", 8 * sizeof(void*)) +
           info_line("process_id", std::to_string(os::process_id())) +
           info_line("run_id", to_string(status.id)) + info_line("tcp_port", server.port) +
           info_line("uptime_in_seconds", uptime_s) +
           info_line("uptime_in_days", uptime_s / 86'400)},
      {"Clients", info_line("connected_clients", server.sessions.size()) +
                      info_line("maxclients", kConnectionCountMax) +
                      info_line("blocked_clients", server.blocked_count)},
      {"Memory", memory_lines(usage) +
                     info_line("number_of_cached_scripts", server.scripts.size()) +
                     "maxmemory:0\r\nmaxmemory_policy:noeviction\r\n"},
      {"Persistence", "loading:0\r\n"},
      {"Stats",
       info_line("total_connections_received", server.connections_accepted) +
           info_line("total_commands_processed", server.stats.call_count) +
           info_line("total_error_replies", server.stats.error_count) +
           info_line("rejected_connections", status.counters["node.resp_connections_refused"]) +
           info_line("evicted_clients", server.connections_evicted) +
           info_line("keyspace_hits", server.lookups.hits) +
           info_line("keyspace_misses", server.lookups.misses) +
           info_line("pubsub_channels", server.broker.name_count(SubscriptionKind::channel)) +
           info_line("pubsub_patterns", server.broker.name_count(SubscriptionKind::pattern)) +
           "evicted_keys:0\r\n"},
      {"Replication", "role:master\r\nconnected_slaves:0\r\n"},
      {"CPU", info_line("used_cpu_sys", with_decimals(usage.system_seconds, 6)) +
                  info_line("used_cpu_user", with_decimals(usage.user_seconds, 6))},
      {"Commandstats", command_lines(server.stats)},
      {"Errorstats", error_lines(server.stats)},
      {"Cluster", "cluster_enabled:0\r\n"},
      {"Keyspace", keyspace_lines(session, status)},
  };
}

}  // namespace

Task<> info(Call& call) {
  std::string text;
  const auto sections = info_sections(call.session);
  for (const auto& section : sections) {
    const std::string name = lower_case(section.first);
    const bool is_default = name != "commandstats";
    const auto selects = [&](const Bytes& word) {
      return is_keyword(word, name) || is_keyword(word, "all") ||
             (is_default && is_keyword(word, "default")) || is_keyword(word, "everything");
    };
    if (call.arguments.size() > 1 ? std::ranges::none_of(call.from(1), selects) : !is_default)
      continue;
    text += (text.empty() ? "# " : "\r\n# ") + section.first + "\r\n" + section.second;
    if (name == "keyspace") text += co_await strong_keyspace_lines(call);
  }
  call.reply.verbatim(text);
}

}  // namespace dynakv::resp
