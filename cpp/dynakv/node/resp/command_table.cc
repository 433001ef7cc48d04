#include <algorithm>
#include <unordered_map>

#include "dynakv/node/resp/commands.h"
#include "dynakv/node/resp/handlers.h"

namespace dynakv::resp {
namespace {

constexpr KeyPositions kNoKeys{0, 0, 0};
constexpr KeyPositions kOneKey{1, 1, 1};
constexpr KeyPositions kTwoKeys{1, 2, 1};
constexpr KeyPositions kAllKeys{1, -1, 1};
constexpr KeyPositions kPairs{1, -1, 2};
constexpr std::optional<Right> kAnyone;
constexpr std::size_t kCommandNameBytesMax = 32;

// clang-format off
constexpr Command kCommands[] = {
    {"ping", "connection", -1, kNoKeys, kAnyone, ping},
    {"echo", "connection", 2, kNoKeys, kAnyone, echo},
    {"hello", "connection", -1, kNoKeys, kAnyone, hello},
    {"auth", "connection", -2, kNoKeys, kAnyone, auth,
     "Takes a DynaKV user and password, and needs TLS."},
    {"select", "connection", 2, kNoKeys, kAnyone, select_database,
     "Database n is the bucket `db<n>`, from 0 to 15."},
    {"quit", "connection", -1, kNoKeys, kAnyone, quit},
    {"reset", "connection", 1, kNoKeys, kAnyone, reset},
    {"client", "connection", -2, kNoKeys, kAnyone, client,
     "ID, GETNAME, SETNAME, INFO and LIST. SETINFO, NO-EVICT, NO-TOUCH and the like do nothing."},
    {"readonly", "connection", 1, kNoKeys, kAnyone, acknowledge,
     "No effect: every node serves reads and writes."},
    {"readwrite", "connection", 1, kNoKeys, kAnyone, acknowledge,
     "No effect."},
    {"unwatch", "connection", 1, kNoKeys, kAnyone, acknowledge,
     "No effect, because WATCH is refused."},
    {"multi", "batch", 1, kNoKeys, kAnyone, multi,
     "The commands run in order, without isolation or rollback."},
    {"exec", "batch", 1, kNoKeys, kAnyone, exec},
    {"discard", "batch", 1, kNoKeys, kAnyone, discard},
    {"command", "server", -1, kNoKeys, kAnyone, command,
     "Also COUNT, INFO, LIST and GETKEYS."},
    {"info", "server", -1, kNoKeys, kAnyone, info,
     "Describes this node. Key counts are estimates, and `expires` is always 0."},
    {"role", "server", 1, kNoKeys, kAnyone, role,
     "Always a master without replicas."},
    {"time", "server", 1, kNoKeys, kAnyone, server_time},
    {"wait", "server", 3, kNoKeys, kAnyone, wait_for_replicas,
     "Returns W - 1 at once: every write has waited for them."},
    {"config", "server", -2, kNoKeys, kAnyone, config,
     "GET, RESETSTAT, and SET of encoding thresholds, which has no effect."},
    {"slowlog", "server", -2, kNoKeys, kAnyone, slowlog,
     "GET, LEN and RESET. Entries omit the arguments."},
    {"latency", "server", -2, kNoKeys, kAnyone, latency,
     "Reports no events."},
    {"function", "server", -2, kNoKeys, kAnyone, function,
     "Only FLUSH and LIST; there are never any functions."},
    {"memory", "server", -2, kNoKeys, kAnyone, memory,
     "Only USAGE: the encoded size of one replica."},
    {"dbsize", "server", 1, kNoKeys, Right::read, dbsize,
     "Exact up to 10,000 keys, and an estimate beyond."},
    {"flushdb", "server", -1, kNoKeys, Right::write, flush,
     "Deletes key by key; `dynakv bucket clear` is faster for large databases."},
    {"flushall", "server", -1, kNoKeys, kAnyone, flush,
     "As FLUSHDB, and needs the right to write to every database in use."},
    {"del", "keys", -2, kAllKeys, Right::write, del},
    {"unlink", "keys", -2, kAllKeys, Right::write, del},
    {"exists", "keys", -2, kAllKeys, Right::read, exists},
    {"touch", "keys", -2, kAllKeys, Right::read, exists},
    {"type", "keys", 2, kOneKey, Right::read, type},
    {"scan", "keys", -2, kNoKeys, Right::read, scan,
     "A cursor is valid at every node."},
    {"keys", "keys", 2, kNoKeys, Right::read, keys},
    {"randomkey", "keys", 1, kNoKeys, Right::read, randomkey},
    {"rename", "keys", 3, kTwoKeys, Right::write, rename_key,
     "Writes the target, and then deletes the source."},
    {"renamenx", "keys", 3, kTwoKeys, Right::write, rename_key,
     "As RENAME."},
    {"copy", "keys", -3, kTwoKeys, Right::write, copy},
    {"expire", "keys", -3, kOneKey, Right::write, expire,
     "An expiry after the year 9999 is shortened to its end."},
    {"pexpire", "keys", -3, kOneKey, Right::write, expire},
    {"expireat", "keys", -3, kOneKey, Right::write, expire},
    {"pexpireat", "keys", -3, kOneKey, Right::write, expire},
    {"ttl", "keys", 2, kOneKey, Right::read, ttl},
    {"pttl", "keys", 2, kOneKey, Right::read, ttl},
    {"expiretime", "keys", 2, kOneKey, Right::read, ttl},
    {"pexpiretime", "keys", 2, kOneKey, Right::read, ttl},
    {"persist", "keys", 2, kOneKey, Right::write, persist},
    {"get", "strings", 2, kOneKey, Right::read, get},
    {"set", "strings", -3, kOneKey, Right::write, set,
     "NX is not a safe lock during a failover."},
    {"setex", "strings", 4, kOneKey, Right::write, setex},
    {"psetex", "strings", 4, kOneKey, Right::write, setex},
    {"setnx", "strings", 3, kOneKey, Right::write, setnx,
     "Not a safe lock during a failover."},
    {"mget", "strings", -2, kAllKeys, Right::read, mget},
    {"mset", "strings", -3, kPairs, Right::write, mset,
     "Not atomic."},
    {"msetnx", "strings", -3, kPairs, Right::write, mset,
     "Reads all keys, and then writes them."},
    {"getex", "strings", -2, kOneKey, Right::write, getex},
    {"getdel", "strings", 2, kOneKey, Right::write, getdel},
    {"getset", "strings", 3, kOneKey, Right::write, getset},
    {"strlen", "strings", 2, kOneKey, Right::read, string_length},
    {"getrange", "strings", 4, kOneKey, Right::read, getrange},
    {"substr", "strings", 4, kOneKey, Right::read, getrange},
    {"setrange", "strings", 4, kOneKey, Right::write, setrange},
    {"append", "strings", 3, kOneKey, Right::write, append},
    {"incr", "strings", 2, kOneKey, Right::write, incr},
    {"decr", "strings", 2, kOneKey, Right::write, incr},
    {"incrby", "strings", 3, kOneKey, Right::write, incr},
    {"decrby", "strings", 3, kOneKey, Right::write, incr},
    {"incrbyfloat", "strings", 3, kOneKey, Right::write, incrbyfloat},
    {"hset", "hashes", -4, kOneKey, Right::write, hset},
    {"hmset", "hashes", -4, kOneKey, Right::write, hset},
    {"hsetnx", "hashes", 4, kOneKey, Right::write, hsetnx},
    {"hget", "hashes", 3, kOneKey, Right::read, hget},
    {"hmget", "hashes", -3, kOneKey, Right::read, hget},
    {"hgetall", "hashes", 2, kOneKey, Right::read, hgetall,
     "Fields come in byte order, also from HKEYS and HVALS."},
    {"hkeys", "hashes", 2, kOneKey, Right::read, hgetall},
    {"hvals", "hashes", 2, kOneKey, Right::read, hgetall},
    {"hdel", "hashes", -3, kOneKey, Right::write, hdel},
    {"hexists", "hashes", 3, kOneKey, Right::read, hexists},
    {"hlen", "hashes", 2, kOneKey, Right::read, hlen},
    {"hstrlen", "hashes", 3, kOneKey, Right::read, hstrlen},
    {"hincrby", "hashes", 4, kOneKey, Right::write, hincrby},
    {"hincrbyfloat", "hashes", 4, kOneKey, Right::write, hincrbyfloat},
    {"hscan", "hashes", -3, kOneKey, Right::read, scan_elements,
     "Returns all fields in one page."},
    {"hrandfield", "hashes", -2, kOneKey, Right::read, hrandfield},
    {"sadd", "sets", -3, kOneKey, Right::write, change_members},
    {"srem", "sets", -3, kOneKey, Right::write, change_members},
    {"smembers", "sets", 2, kOneKey, Right::read, combine_sets},
    {"sismember", "sets", 3, kOneKey, Right::read, sismember},
    {"smismember", "sets", -3, kOneKey, Right::read, sismember},
    {"scard", "sets", 2, kOneKey, Right::read, scard},
    {"sscan", "sets", -3, kOneKey, Right::read, scan_elements,
     "Returns all members in one page."},
    {"srandmember", "sets", -2, kOneKey, Right::read, srandmember},
    {"spop", "sets", -2, kOneKey, Right::write, spop},
    {"smove", "sets", 4, kTwoKeys, Right::write, smove,
     "Adds to the target, and then removes from the source."},
    {"sunion", "sets", -2, kAllKeys, Right::read, combine_sets},
    {"sinter", "sets", -2, kAllKeys, Right::read, combine_sets},
    {"sdiff", "sets", -2, kAllKeys, Right::read, combine_sets},
    {"sunionstore", "sets", -3, kAllKeys, Right::write, combine_sets},
    {"sinterstore", "sets", -3, kAllKeys, Right::write, combine_sets},
    {"sdiffstore", "sets", -3, kAllKeys, Right::write, combine_sets},
    {"sintercard", "sets", -3, kNoKeys, Right::read, sintercard},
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

ShortList<BytesView> Command::keys_in(std::span<const Bytes> arguments) const {
  ShortList<BytesView> found;
  if (keys.step == 0) return found;
  const int last = keys.last < 0 ? static_cast<int>(arguments.size()) + keys.last : keys.last;
  for (int i = keys.first; i <= last; i += keys.step) {
    found.emplace_back(arguments[static_cast<std::size_t>(i)]);
  }
  return found;
}

}  // namespace dynakv::resp
