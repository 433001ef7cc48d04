#include "dynakv/node/resp/command_table.h"

#include <algorithm>
#include <unordered_map>
#include <utility>

#include "dynakv/node/resp/data_commands.h"
#include "dynakv/node/resp/handlers.h"

namespace dynakv::resp {
namespace {

constexpr KeyPositions kNoKeys{0, 0, 0};
constexpr KeyPositions kOneKey{1, 1, 1};
constexpr KeyPositions kTwoKeys{1, 2, 1};
constexpr KeyPositions kAllKeys{1, -1, 1};
constexpr KeyPositions kPairs{1, -1, 2};
constexpr KeyPositions kCountedKeys{.count_at = 1};
constexpr std::size_t kCommandNameBytesMax = 32;

// clang-format off
constexpr Command kCommands[] = {
    {"ping", "connection", -1, kNoKeys, kNone, ping},
    {"echo", "connection", 2, kNoKeys, kNone, echo},
    {"hello", "connection", -1, kNoKeys, kNoAuth | kNoScript, hello},
    {"auth", "connection", -2, kNoKeys, kNoAuth | kNoScript, auth,
     "Takes a DynaKV user and password, and needs TLS."},
    {"select", "connection", 2, kNoKeys, kNone, select_database,
     "Database n is the bucket `db<n>`, from 0 to 15."},
    {"quit", "connection", -1, kNoKeys, kNoAuth | kNoScript | kNoQueue, quit},
    {"reset", "connection", 1, kNoKeys, kNoAuth | kNoScript | kNoQueue, reset},
    {"client", "connection", -2, kNoKeys, kNoScript, client,
     "ID, GETNAME, SETNAME, INFO and LIST. SETINFO, NO-EVICT, NO-TOUCH and the like do nothing."},
    {"readonly", "connection", 1, kNoKeys, kNone, acknowledge,
     "No effect: every node serves reads and writes."},
    {"readwrite", "connection", 1, kNoKeys, kNone, acknowledge,
     "No effect."},
    {"unwatch", "connection", 1, kNoKeys, kNoScript, acknowledge,
     "No effect, because WATCH is refused."},
    {"multi", "batch", 1, kNoKeys, kNoScript | kNoQueue, multi,
     "The commands run in order, without isolation or rollback."},
    {"exec", "batch", 1, kNoKeys, kNoScript | kNoQueue, exec},
    {"discard", "batch", 1, kNoKeys, kNoScript | kNoQueue, discard},
    {"command", "server", -1, kNoKeys, kNone, command,
     "Also COUNT, INFO, LIST and GETKEYS."},
    {"info", "server", -1, kNoKeys, kNone, info,
     "Describes this node. Key counts are estimates, and `expires` is always 0."},
    {"role", "server", 1, kNoKeys, kNoScript, role,
     "Always a master without replicas."},
    {"time", "server", 1, kNoKeys, kNone, server_time},
    {"wait", "server", 3, kNoKeys, kNoScript | kBlocking, wait_for_replicas,
     "Returns W - 1 at once: every write has waited for them."},
    {"config", "server", -2, kNoKeys, kNoScript, config,
     "GET, RESETSTAT, and SET of encoding thresholds, which has no effect."},
    {"slowlog", "server", -2, kNoKeys, kNone, slowlog,
     "GET, LEN and RESET. Entries omit the arguments."},
    {"latency", "server", -2, kNoKeys, kNoScript, latency,
     "Reports no events."},
    {"function", "server", -2, kNoKeys, kNoScript, function,
     "Only FLUSH and LIST; there are never any functions."},
    {"memory", "server", -2, kNoKeys, kNone, memory,
     "Only USAGE: the encoded size of one replica."},
    {"dbsize", "server", 1, kNoKeys, kRead, dbsize,
     "Exact up to 10,000 keys, and an estimate beyond."},
    {"flushdb", "server", -1, kNoKeys, kWrite, flush,
     "Deletes key by key; `dynakv bucket clear` is faster for large databases."},
    {"flushall", "server", -1, kNoKeys, kWrite, flush,
     "As FLUSHDB, and needs the right to write to every database in use."},
    {"del", "keys", -2, kAllKeys, kWrite | kEachKey, del},
    {"unlink", "keys", -2, kAllKeys, kWrite | kEachKey, del},
    {"exists", "keys", -2, kAllKeys, kRead | kEachKey, exists},
    {"touch", "keys", -2, kAllKeys, kRead | kEachKey, exists},
    {"type", "keys", 2, kOneKey, kRead, type},
    {"scan", "keys", -2, kNoKeys, kRead, scan,
     "A cursor is valid at every node."},
    {"keys", "keys", 2, kNoKeys, kRead, keys},
    {"randomkey", "keys", 1, kNoKeys, kRead, randomkey},
    {"rename", "keys", 3, kTwoKeys, kWrite, rename_key,
     "Writes the target, and then deletes the source."},
    {"renamenx", "keys", 3, kTwoKeys, kWrite | kStrict, rename_key,
     "As RENAME."},
    {"copy", "keys", -3, kTwoKeys, kWrite, copy},
    {"expire", "keys", -3, kOneKey, kWrite, expire,
     "An expiry after the year 9999 is shortened to its end."},
    {"pexpire", "keys", -3, kOneKey, kWrite, expire},
    {"expireat", "keys", -3, kOneKey, kWrite, expire},
    {"pexpireat", "keys", -3, kOneKey, kWrite, expire},
    {"ttl", "keys", 2, kOneKey, kRead, ttl},
    {"pttl", "keys", 2, kOneKey, kRead, ttl},
    {"expiretime", "keys", 2, kOneKey, kRead, ttl},
    {"pexpiretime", "keys", 2, kOneKey, kRead, ttl},
    {"persist", "keys", 2, kOneKey, kWrite | kMerges, persist},
    {"get", "strings", 2, kOneKey, kRead, get},
    {"set", "strings", -3, kOneKey, kWrite | kStrict, set,
     "NX is not a safe lock during a failover."},
    {"setex", "strings", 4, kOneKey, kWrite, setex},
    {"psetex", "strings", 4, kOneKey, kWrite, setex},
    {"setnx", "strings", 3, kOneKey, kWrite | kStrict, setnx,
     "Not a safe lock during a failover."},
    {"mget", "strings", -2, kAllKeys, kRead | kEachKey, mget},
    {"mset", "strings", -3, kPairs, kWrite | kEachKey, mset,
     "Not atomic."},
    {"msetnx", "strings", -3, kPairs, kWrite, msetnx,
     "Reads all keys, and then writes them."},
    {"getex", "strings", -2, kOneKey, kWrite, getex},
    {"getdel", "strings", 2, kOneKey, kWrite, getdel},
    {"getset", "strings", 3, kOneKey, kWrite, getset},
    {"strlen", "strings", 2, kOneKey, kRead, string_length},
    {"getrange", "strings", 4, kOneKey, kRead, getrange},
    {"substr", "strings", 4, kOneKey, kRead, getrange},
    {"setrange", "strings", 4, kOneKey, kWrite, setrange},
    {"append", "strings", 3, kOneKey, kWrite, append},
    {"incr", "strings", 2, kOneKey, kWrite, incr},
    {"decr", "strings", 2, kOneKey, kWrite, incr},
    {"incrby", "strings", 3, kOneKey, kWrite, incr},
    {"decrby", "strings", 3, kOneKey, kWrite, incr},
    {"incrbyfloat", "strings", 3, kOneKey, kWrite, incrbyfloat},
    {"hset", "hashes", -4, kOneKey, kWrite, hset},
    {"hmset", "hashes", -4, kOneKey, kWrite, hset},
    {"hsetnx", "hashes", 4, kOneKey, kWrite, hsetnx},
    {"hget", "hashes", 3, kOneKey, kRead, hget},
    {"hmget", "hashes", -3, kOneKey, kRead, hmget},
    {"hgetall", "hashes", 2, kOneKey, kRead, hgetall,
     "Fields come in byte order, also from HKEYS and HVALS."},
    {"hkeys", "hashes", 2, kOneKey, kRead, hgetall},
    {"hvals", "hashes", 2, kOneKey, kRead, hgetall},
    {"hdel", "hashes", -3, kOneKey, kWrite, hdel},
    {"hexists", "hashes", 3, kOneKey, kRead, hexists},
    {"hlen", "hashes", 2, kOneKey, kRead, hlen},
    {"hstrlen", "hashes", 3, kOneKey, kRead, hstrlen},
    {"hincrby", "hashes", 4, kOneKey, kWrite, hincrby},
    {"hincrbyfloat", "hashes", 4, kOneKey, kWrite, hincrbyfloat},
    {"hscan", "hashes", -3, kOneKey, kRead, scan_elements,
     "Returns all fields in one page."},
    {"hrandfield", "hashes", -2, kOneKey, kRead, hrandfield},
    {"sadd", "sets", -3, kOneKey, kWrite, change_members},
    {"srem", "sets", -3, kOneKey, kWrite, change_members},
    {"smembers", "sets", 2, kOneKey, kRead, smembers},
    {"sismember", "sets", 3, kOneKey, kRead, sismember},
    {"smismember", "sets", -3, kOneKey, kRead, sismember},
    {"scard", "sets", 2, kOneKey, kRead, scard},
    {"sscan", "sets", -3, kOneKey, kRead, scan_elements,
     "Returns all members in one page."},
    {"srandmember", "sets", -2, kOneKey, kRead, srandmember},
    {"spop", "sets", -2, kOneKey, kWrite, spop},
    {"smove", "sets", 4, kTwoKeys, kWrite, smove,
     "Adds to the target, and then removes from the source."},
    {"sunion", "sets", -2, kAllKeys, kRead, combine_sets},
    {"sinter", "sets", -2, kAllKeys, kRead, combine_sets},
    {"sdiff", "sets", -2, kAllKeys, kRead, combine_sets},
    {"sunionstore", "sets", -3, kAllKeys, kWrite, combine_sets},
    {"sinterstore", "sets", -3, kAllKeys, kWrite, combine_sets},
    {"sdiffstore", "sets", -3, kAllKeys, kWrite, combine_sets},
    {"sintercard", "sets", -3, kCountedKeys, kRead, sintercard},
};

constexpr RefusedCommands kRefused[] = {
    {"watch", "transactions with isolation need a single primary"},
    {"eval evalsha eval_ro evalsha_ro script fcall fcall_ro",
     "scripts and functions need atomic access to several keys"},
    {"lpush rpush lpushx rpushx lpop rpop blpop brpop lmpop blmpop llen lrange lindex linsert lrem "
     "lset ltrim lpos lmove blmove rpoplpush brpoplpush sort sort_ro",
     "lists are not supported; use a collection through the HTTP API"},
    {"zadd zrem zcard zcount zscore zmscore zincrby zrank zrevrank zrange zrevrange zrangebyscore "
     "zrevrangebyscore zrangebylex zrevrangebylex zrangestore zlexcount zremrangebyscore "
     "zremrangebyrank zremrangebylex zpopmin zpopmax bzpopmin bzpopmax zmpop bzmpop zrandmember "
     "zscan zunion zunionstore zinter zintercard zinterstore zdiff zdiffstore",
     "sorted sets are not supported; use a collection through the HTTP API"},
    {"xadd xlen xrange xrevrange xread xreadgroup xgroup xack xclaim xautoclaim xdel xtrim xinfo "
     "xpending xsetid",
     "streams are not supported; use a collection through the HTTP API"},
    {"subscribe unsubscribe psubscribe punsubscribe ssubscribe sunsubscribe publish spublish "
     "pubsub monitor", "publish and subscribe is not supported"},
    {"setbit getbit bitcount bitpos bitop bitfield bitfield_ro pfadd pfcount pfmerge geoadd "
     "geodist geohash geopos geosearch geosearchstore georadius georadiusbymember lcs",
     "bitmaps, HyperLogLog, geospatial indexes and LCS are not supported"},
    {"replicaof slaveof sync psync replconf failover cluster asking migrate",
     "every node serves every key, and the cluster replicates by itself"},
    {"save bgsave bgrewriteaof lastsave dump restore shutdown acl module debug object move swapdb",
     "administer the cluster with the dynakv command"},
};
// clang-format on

}  // namespace

std::span<const Command> commands() { return kCommands; }

std::span<const RefusedCommands> refused_commands() { return kRefused; }

const Command* find_command(BytesView name) {
  static const auto kByName = [] {
    std::unordered_map<std::string_view, const Command*> by_name;
    for (const Command& each : kCommands) by_name.emplace(each.name, &each);
    return by_name;
  }();
  if (name.size() > kCommandNameBytesMax) return nullptr;
  const auto found = kByName.find(lower_case(name));
  return found != kByName.end() ? found->second : nullptr;
}

bool Command::accepts(std::size_t argument_count) const {
  return arity >= 0 ? std::cmp_equal(argument_count, arity)
                    : std::cmp_greater_equal(argument_count, -arity);
}

std::optional<Right> Command::right() const {
  if (has(kWrite)) return Right::write;
  return has(kRead) ? std::optional(Right::read) : std::nullopt;
}

ArgumentViews Command::keys_in(std::span<const BytesView> arguments) const {
  if (keys.count_at != 0) {
    const auto at = static_cast<std::size_t>(keys.count_at);
    const auto rest = arguments.subspan(at + 1);
    const std::int64_t count = parse_integer(arguments[at]).value_or(0);
    if (count < 0 || std::cmp_greater(count, rest.size())) return {};
    return {rest.begin(), rest.begin() + count};
  }
  ArgumentViews found;
  if (keys.step == 0) return found;
  const int last = keys.last < 0 ? static_cast<int>(arguments.size()) + keys.last : keys.last;
  for (int i = keys.first; i <= last; i += keys.step) {
    found.push_back(arguments[static_cast<std::size_t>(i)]);
  }
  return found;
}

}  // namespace dynakv::resp
