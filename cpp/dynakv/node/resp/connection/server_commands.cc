// Commands that describe the server, as clients and monitoring tools expect them.
#include <algorithm>
#include <limits>
#include <map>
#include <string>
#include <utility>

#include "dynakv/domain/object/object_format.h"
#include "dynakv/node/resp/command_keys.h"
#include "dynakv/node/resp/connection/handlers.h"
#include "dynakv/node/resp/execution/commands.h"
#include "dynakv/node/resp/execution/trial_partition.h"
#include "dynakv/node/resp/glob.h"

namespace dynakv::resp {
namespace {

constexpr std::size_t kAnyCount = std::numeric_limits<std::size_t>::max();

/// They tune encodings and files that do not exist here, so setting them promises nothing.
constexpr std::pair<const char*, const char*> kThresholds[] = {
    {"hash-max-listpack-entries", "128"}, {"hash-max-listpack-value", "64"},
    {"hash-max-ziplist-entries", "128"},  {"hash-max-ziplist-value", "64"},
    {"set-max-intset-entries", "512"},    {"set-max-listpack-entries", "128"},
    {"set-max-listpack-value", "64"},     {"zset-max-listpack-entries", "128"},
    {"zset-max-listpack-value", "64"},    {"zset-max-ziplist-entries", "128"},
    {"zset-max-ziplist-value", "64"},     {"list-max-listpack-size", "-2"},
    {"list-max-ziplist-size", "-2"},      {"list-compress-depth", "0"},
    {"stream-node-max-entries", "100"},   {"stream-node-max-bytes", "4096"},
    {"rdb-key-save-delay", "0"},
};

constexpr std::pair<CommandFlag, const char*> kReportedFlags[] = {
    {kWrite, "write"},       {kRead, "readonly"},  {kNoScript, "noscript"},
    {kBlocking, "blocking"}, {kNoAuth, "no_auth"},
};

std::map<std::string, std::string> settings_of(const Server& server) {
  const NodeOptions& options = server.context.options;
  const bool is_on_disk = options.storage == StorageKind::rocksdb;
  std::map<std::string, std::string> settings = server.settings;
  settings.insert(std::begin(kThresholds), std::end(kThresholds));
  settings["appendonly"] = is_on_disk ? "yes" : "no";
  settings["appendfsync"] = is_on_disk && options.durability == Durability::group ? "always" : "no";
  settings["databases"] = std::to_string(kDatabaseCount);
  settings["maxclients"] = std::to_string(kConnectionCountMax);
  settings["maxmemory"] = settings["timeout"] = "0";
  settings["maxmemory-policy"] = "noeviction";
  settings["port"] = std::to_string(server.port);
  settings["proto-max-bulk-len"] = std::to_string(options.protocol.admission.value_bytes_max);
  settings["save"] = settings["notify-keyspace-events"] = "";
  return settings;
}

Task<> get_settings(Call& call) {
  const auto all = settings_of(call.session.server);
  std::map<std::string, std::string> settings;
  for (const Bytes& pattern : call.from(2)) {
    const Glob glob(lower_case(pattern_argument(pattern)));
    for (const auto& setting : all) {
      if (glob.matches(setting.first)) settings.insert(setting);
    }
    co_await call.pacer().pace();
  }
  call.reply.map(settings.size());
  for (const auto& [name, value] : settings) {
    call.reply.bulk(name);
    call.reply.bulk(value);
  }
}

void set_settings(Call& call) {
  if (call.arguments.size() % 2 != 0) throw arity_error("config|set");
  const auto present = settings_of(call.session.server);
  std::map<std::string, std::string> changed;
  for (std::size_t i = 2; i < call.arguments.size(); i += 2) {
    const std::string name = lower_case(call.arguments[i]);
    // A setting may be given the value that it has anyway.
    if (const auto at = present.find(name);
        at != present.end() && at->second == call.arguments[i + 1])
      continue;
    if (std::ranges::none_of(kThresholds, [&](const auto& each) { return name == each.first; })) {
      throw CommandError("ERR CONFIG SET of '" + printable(name) +
                         "' is not supported; DynaKV nodes have their own configuration");
    }
    changed[name] = std::to_string(integer_argument(call.arguments[i + 1]));
  }
  for (auto& [name, value] : changed) call.session.server.settings[name] = std::move(value);
  call.reply.ok();
}

/// A lower bound on the replicas of a key in any datacenter.
int fewest_local_owners(const Layout& layout, int n) {
  std::map<std::string, int> member_counts;
  for (const Member& member : layout.members) ++member_counts[datacenter_of(member.zone)];
  int fewest = n / static_cast<int>(std::max<std::size_t>(member_counts.size(), 1));
  for (const auto& [datacenter, count] : member_counts) fewest = std::min(fewest, count);
  return fewest;
}

void describe_command(const Command& described, RespWriter& reply) {
  constexpr int kUnusedFieldCount = 4;  // ACL categories, tips, key specifications, subcommands
  reply.array(6 + kUnusedFieldCount);
  reply.bulk(described.name);
  reply.integer(described.arity);
  // Redis reports neither of these, although the commands need that right.
  const CommandFlag hidden = described.has(kScript)    ? kWrite
                             : described.has(kWatches) ? kRead
                                                       : kNone;
  std::vector<BytesView> flags;
  for (const auto& [flag, name] : kReportedFlags) {
    if (described.has(flag) && flag != hidden) flags.emplace_back(name);
  }
  if (has_movable_keys(described)) flags.emplace_back("movablekeys");
  reply.set(flags.size());
  for (const BytesView flag : flags) reply.status(flag);
  reply.integer(described.keys.first);
  reply.integer(described.keys.last);
  reply.integer(described.keys.step);
  for (int i = 0; i < kUnusedFieldCount; ++i) reply.set(0);
}

}  // namespace

Task<> command(Call& call) {
  RespWriter& reply = call.reply;
  if (call.arguments.size() == 1 ||
      (call.arguments.size() == 2 && is_keyword(call.arguments[1], "info"))) {
    reply.array(commands().size());
    for (const Command& each : commands()) describe_command(each, reply);
  } else if (is_subcommand(call, "count", 2, 2)) {
    reply.count(commands().size());
  } else if (is_subcommand(call, "list", 2, 2)) {
    reply.array(commands().size());
    for (const Command& each : commands()) reply.bulk(each.name);
  } else if (is_subcommand(call, "info", 3, kAnyCount)) {
    reply.array(call.from(2).size());
    for (const Bytes& name : call.from(2)) {
      const Command* found = find_command(name);
      found != nullptr ? describe_command(*found, reply) : reply.null();
      if (reply.is_pause_due()) co_await call.pacer().pace();
    }
  } else if (is_subcommand(call, "getkeys", 3, kAnyCount)) {
    reply.bulks(reported_keys(views_of(call.from(2))));
  } else {
    throw unknown_subcommand(call);
  }
  co_return;
}

Task<> role(Call& call) {
  call.reply.array(3);
  call.reply.bulk("master");
  call.reply.integer(0);  // the replication offset
  call.reply.array(0);    // its replicas
  co_return;
}

Task<> server_time(Call& call) {
  // Clients derive deadlines from the reply, so it waits for a poll of the clocks as a write does.
  DataService& service = call.session.caller.service();
  const Instant end = service.now().steady + seconds(2);
  while (service.is_time_in_doubt() && service.now().steady < end) {
    co_await service.pause(milliseconds(2));
  }
  call.session.server.runtime.time.write(call.wall(), call.reply);
}

Task<> wait_for_replicas(Call& call) {
  integer_argument(call.arguments[1]);
  if (integer_argument(call.arguments[2], "ERR timeout is not an integer or out of range") < 0) {
    throw CommandError("ERR timeout is negative");
  }
  const Layout* layout = call.session.caller.service().layout();
  const BucketProperties* bucket =
      layout != nullptr ? &layout->properties_of(call.database.bucket()) : nullptr;
  const bool is_strong = bucket != nullptr && bucket->is_strong();
  const bool is_local = call.session.caller.quorum.is_by_datacenter();
  call.reply.integer(bucket == nullptr ? 0
                     : is_strong       ? bucket->n / 2
                     : is_local        ? fewest_local_owners(*layout, bucket->n) / 2
                                       : bucket->w.count_of(bucket->n) - 1);
  co_return;
}

Task<> config(Call& call) {
  Server& server = call.session.server;
  if (is_subcommand(call, "get", 3, kAnyCount)) {
    co_await get_settings(call);
  } else if (is_subcommand(call, "set", 4, kAnyCount)) {
    set_settings(call);
  } else if (is_subcommand(call, "resetstat", 2, 2)) {
    server.stats = {};
    server.lookups = {};
    call.reply.ok();
  } else {
    throw unknown_subcommand(call);
  }
  co_return;
}

Task<> slowlog(Call& call) {
  constexpr std::int64_t kUsualCount = 10;
  std::deque<SlowCommand>& slow = call.session.server.slow_log.entries;
  RespWriter& reply = call.reply;
  if (is_subcommand(call, "len", 2, 2)) {
    reply.count(slow.size());
  } else if (is_subcommand(call, "reset", 2, 2)) {
    slow.clear();
    reply.ok();
  } else if (is_subcommand(call, "get", 2, 3)) {
    const std::int64_t wanted =
        call.arguments.size() == 3 ? integer_argument(call.arguments[2]) : kUsualCount;
    const std::size_t count =
        wanted < 0 ? slow.size() : std::min(slow.size(), static_cast<std::size_t>(wanted));
    reply.array(count);
    for (std::size_t i = 0; i < count; ++i) {
      reply.array(6);
      reply.count(slow[i].id);
      reply.integer(slow[i].at.milliseconds / 1000);
      reply.integer(slow[i].took.nanoseconds / 1000);
      const Caller& caller = call.session.caller;
      const Bytes bucket = bucket_of_database(slow[i].database);
      const bool is_shown =
          check_right(caller.service().layout(), caller.proof, NeededRight{Right::read, bucket})
              .has_value();
      reply.bulks(std::span(slow[i].words).first(is_shown ? slow[i].words.size() : 1));
      reply.bulk(is_shown ? slow[i].address : "");
      reply.bulk(is_shown ? slow[i].client_name : "");
    }
  } else {
    throw unknown_subcommand(call);
  }
  co_return;
}

Task<> latency(Call& call) {
  if (is_subcommand(call, "latest", 2, 2) || is_subcommand(call, "history", 3, 3)) {
    call.reply.array(0);
  } else if (is_subcommand(call, "histogram", 2, kAnyCount)) {
    call.reply.map(0);
  } else if (is_subcommand(call, "reset", 2, kAnyCount)) {
    call.reply.integer(0);
  } else {
    throw unknown_subcommand(call);
  }
  co_return;
}

Task<> memory(Call& call) {
  if (!is_subcommand(call, "usage", 3, 5)) throw unknown_subcommand(call);
  const Bytes& key = call.arguments[2];
  Object object = co_await call.database.fetch(key);
  const auto snapshot = call.database.snapshot(key, std::move(object));
  if (Key(snapshot->partition(), key).exists()) {
    call.reply.count(key.size() + encode_object(snapshot->object()).size());
  } else {
    call.reply.null();
  }
}

Task<> function(Call& call) {
  if (is_subcommand(call, "flush", 2, 3)) {
    call.reply.ok();
  } else if (is_subcommand(call, "list", 2, kAnyCount)) {
    call.reply.array(0);
  } else {
    throw CommandError("ERR functions are not supported; use EVAL");
  }
  co_return;
}

}  // namespace dynakv::resp
