#include "dynakv/node/resp/command_table.h"

#include <algorithm>
#include <unordered_map>
#include <utility>

#include "dynakv/node/resp/connection/handlers.h"
#include "dynakv/node/resp/data/data_commands.h"

namespace dynakv::resp {
namespace {

constexpr KeyPositions kNoKeys{0, 0, 0};
constexpr KeyPositions kOneKey{1, 1, 1};
constexpr KeyPositions kTwoKeys{1, 2, 1};
constexpr KeyPositions kAllKeys{1, -1, 1};
constexpr KeyPositions kPairs{1, -1, 2};
constexpr KeyPositions kCountedKeys{.count_at = 1};
constexpr KeyPositions kSecondKey{2, 2, 1};
constexpr KeyPositions kKeysThenTimeout{1, -2, 1};
constexpr KeyPositions kCountedSecond{.count_at = 2};
constexpr KeyPositions kTargetAndCounted{1, 1, 1, 2};
constexpr KeyPositions kKeysFromSecond{2, -1, 1};
constexpr KeyPositions kKeyOfSubcommand{.search = KeySearch::subcommand};
constexpr KeyPositions kSecondKeyOfSubcommand{2, 2, 1, 0, KeySearch::subcommand};
constexpr KeyPositions kSortKeys{1, 1, 1, 0, KeySearch::sort_options};
constexpr KeyPositions kStreamKeys{.search = KeySearch::streams};
constexpr unsigned kStrongRead = kRead | kStrongOnly;
constexpr unsigned kStrongWrite = kWrite | kStrongOnly;
constexpr unsigned kStrongWait = kStrongWrite | kBlocking;
constexpr unsigned kSubscription = kNoScript | kWhileSubscribed;
constexpr std::size_t kCommandNameBytesMax = 32;

// clang-format off
constexpr Command kCommands[] = {
    {"ping", "connection", -1, kNoKeys, kHandled | kWhileSubscribed, {ping_in_script, ping}},
    {"echo", "connection", 2, kNoKeys, kHandled, {echo_in_script, echo}},
    {"hello", "connection", -1, kNoKeys, kNoAuth | kNoScript, hello},
    {"auth", "connection", -2, kNoKeys, kNoAuth | kNoScript, auth,
     "Takes a DynaKV user and password, and needs TLS."},
    {"select", "connection", 2, kNoKeys, kSelects, select_database,
     "Database n is the bucket `db<n>`, from 0 to 15."},
    {"quit", "connection", -1, kNoKeys, kNoAuth | kSubscription | kNoQueue, quit},
    {"reset", "connection", 1, kNoKeys, kNoAuth | kSubscription | kNoQueue, reset},
    {"client", "connection", -2, kNoKeys, kNoScript, client,
     "ID, GETNAME, SETNAME, INFO; for all nodes, LIST, KILL and UNBLOCK. SETINFO does nothing."},
    {"readonly", "connection", 1, kNoKeys, kNone, acknowledge,
     "No effect: every node serves reads and writes."},
    {"readwrite", "connection", 1, kNoKeys, kNone, acknowledge,
     "No effect."},
    {"watch", "batch", -2, kAllKeys, kStrongRead | kHandled | kNoScript | kNoQueue | kWatches,
     {key_versions, watch}},
    {"unwatch", "batch", 1, kNoKeys, kNoScript, unwatch},
    {"multi", "batch", 1, kNoKeys, kNoScript | kNoQueue, multi,
     "Atomic within one strong database. In a `crdt` one it gives only order."},
    {"exec", "batch", 1, kNoKeys, kNoScript | kNoQueue | kRunsQueued, exec},
    {"discard", "batch", 1, kNoKeys, kNoScript | kNoQueue, discard},
    {"command", "server", -1, kNoKeys, kNone, command,
     "Also COUNT, INFO, LIST and GETKEYS."},
    {"info", "server", -1, kNoKeys, kNone, info,
     "Describes this node. Key counts are estimates, and `expires` is always 0."},
    {"role", "server", 1, kNoKeys, kNoScript, role,
     "Always a master without replicas."},
    {"sentinel", "server", -2, kNoKeys, kNoScript, sentinel,
     "GET-MASTER-ADDR-BY-NAME, MASTER, MASTERS, SENTINELS, REPLICAS, CKQUORUM and MYID."},
    {"time", "server", 1, kNoKeys, kHandled, {time_in_script, server_time}},
    {"wait", "server", 3, kNoKeys, kNoScript | kBlocking, wait_for_replicas,
     "Returns at once how many other replicas every write has waited for."},
    {"config", "server", -2, kNoKeys, kNoScript, config,
     "GET, RESETSTAT, and SET of encoding thresholds or of present values, without effect."},
    {"slowlog", "server", -2, kNoKeys, kNone, slowlog,
     "GET, LEN and RESET. Entries have the first key, but no other arguments."},
    {"latency", "server", -2, kNoKeys, kNoScript, latency,
     "Reports no events."},
    {"function", "server", -2, kNoKeys, kNoScript, function,
     "Only FLUSH and LIST; there are never any functions."},
    {"memory", "server", -2, kKeyOfSubcommand, kRead, {memory_usage, memory},
     "Only USAGE: the encoded size of one replica."},
    {"dbsize", "server", 1, kNoKeys, kRead, {count_keys, dbsize},
     "In a `crdt` database, an estimate beyond 10,000 keys."},
    {"flushdb", "server", -1, kNoKeys, kWrite | kFlushes, {flush_keys, flush},
     "A `crdt` database is flushed key by key; `dynakv bucket clear` is faster."},
    {"flushall", "server", -1, kNoKeys, kWrite | kHandled | kFlushes | kAllDatabases,
     {flush_keys, flush},
     "Database by database, and in a script only its own."},
    {"del", "keys", -2, kAllKeys, kWrite | kEachKey | kIdempotent, del},
    {"unlink", "keys", -2, kAllKeys, kWrite | kEachKey | kIdempotent, del},
    {"exists", "keys", -2, kAllKeys, kRead | kEachKey, exists},
    {"touch", "keys", -2, kAllKeys, kRead | kEachKey, exists},
    {"type", "keys", 2, kOneKey, kRead, type},
    {"scan", "keys", -2, kNoKeys, kRead, {scan_keys, scan},
     "A cursor is valid at every node."},
    {"keys", "keys", 2, kNoKeys, kRead | kHandled, {list_keys, keys},
     "Reads 4,096 keys at a time, and can see writes that happen in between."},
    {"randomkey", "keys", 1, kNoKeys, kRead, {random_key, randomkey}},
    {"rename", "keys", 3, kTwoKeys, kWrite, rename_key},
    {"renamenx", "keys", 3, kTwoKeys, kWrite | kStrict, {rename_key, kIfAbsent}},
    {"copy", "keys", -3, kTwoKeys, kWrite | kHandled | kDatabaseOption, {copy_key, copy}},
    {"move", "keys", 3, kOneKey, kWrite | kOtherDatabase, move_key,
     "Copies the key, and then deletes the source. If that has changed, it is an error."},
    {"object", "keys", -2, kSecondKeyOfSubcommand, kStrongRead, describe_object,
     "ENCODING names the one that Redis would choose by default. IDLETIME is always 0."},
    {"sort", "keys", -2, kSortKeys, kStrongWrite, sort,
     "ALPHA compares bytes."},
    {"sort_ro", "keys", -2, kSortKeys, kStrongRead, sort},
    {"expire", "keys", -3, kOneKey, kWrite | kIdempotent, expire,
     "An expiry after the year 9999 is shortened to its end."},
    {"pexpire", "keys", -3, kOneKey, kWrite | kIdempotent, {expire, kInMilliseconds}},
    {"expireat", "keys", -3, kOneKey, kWrite | kIdempotent, {expire, kAbsoluteTime}},
    {"pexpireat", "keys", -3, kOneKey, kWrite | kIdempotent,
     {expire, kInMilliseconds | kAbsoluteTime}},
    {"ttl", "keys", 2, kOneKey, kRead, ttl},
    {"pttl", "keys", 2, kOneKey, kRead, {ttl, kInMilliseconds}},
    {"expiretime", "keys", 2, kOneKey, kRead, {ttl, kAbsoluteTime}},
    {"pexpiretime", "keys", 2, kOneKey, kRead, {ttl, kInMilliseconds | kAbsoluteTime}},
    {"persist", "keys", 2, kOneKey, kWrite | kMerges | kIdempotent, persist},
    {"get", "strings", 2, kOneKey, kRead, get},
    {"set", "strings", -3, kOneKey, kWrite | kStrict | kIdempotent, set,
     "NX is a safe lock only in a strong database."},
    {"setex", "strings", 4, kOneKey, kWrite | kIdempotent, setex},
    {"psetex", "strings", 4, kOneKey, kWrite | kIdempotent, {setex, kInMilliseconds}},
    {"setnx", "strings", 3, kOneKey, kWrite | kStrict | kIdempotent, setnx},
    {"mget", "strings", -2, kAllKeys, kRead | kEachKey, mget},
    {"mset", "strings", -3, kPairs, kWrite | kEachKey, mset},
    {"msetnx", "strings", -3, kPairs, kWrite, {set_all_if_absent, msetnx}},
    {"getex", "strings", -2, kOneKey, kWrite, getex},
    {"getdel", "strings", 2, kOneKey, kWrite, getdel},
    {"getset", "strings", 3, kOneKey, kWrite, getset},
    {"strlen", "strings", 2, kOneKey, kRead, string_length},
    {"getrange", "strings", 4, kOneKey, kRead, getrange},
    {"substr", "strings", 4, kOneKey, kRead, getrange},
    {"setrange", "strings", 4, kOneKey, kWrite, setrange},
    {"append", "strings", 3, kOneKey, kWrite, append},
    {"incr", "strings", 2, kOneKey, kWrite | kJoins, incr},
    {"decr", "strings", 2, kOneKey, kWrite | kJoins, {incr, kDecrements}},
    {"incrby", "strings", 3, kOneKey, kWrite | kJoins, incr},
    {"decrby", "strings", 3, kOneKey, kWrite | kJoins, {incr, kDecrements}},
    {"incrbyfloat", "strings", 3, kOneKey, kWrite, incrbyfloat},
    {"lcs", "strings", -3, kTwoKeys, kStrongRead, lcs},
    {"setbit", "bitmaps", 4, kOneKey, kWrite, setbit,
     "Each change rewrites the whole string."},
    {"getbit", "bitmaps", 3, kOneKey, kRead, getbit},
    {"bitcount", "bitmaps", -2, kOneKey, kRead, bitcount},
    {"bitpos", "bitmaps", -3, kOneKey, kRead, bitpos},
    {"bitop", "bitmaps", -4, kKeysFromSecond, kStrongWrite, bitop},
    {"bitfield", "bitmaps", -2, kOneKey, kWrite, bitfield},
    {"bitfield_ro", "bitmaps", -2, kOneKey, kRead, bitfield},
    {"hset", "hashes", -4, kOneKey, kWrite | kIdempotent | kJoins, hset},
    {"hmset", "hashes", -4, kOneKey, kWrite | kIdempotent | kJoins, {hset, kRepliesOk}},
    {"hsetnx", "hashes", 4, kOneKey, kWrite | kIdempotent, hsetnx},
    {"hget", "hashes", 3, kOneKey, kRead, hget},
    {"hmget", "hashes", -3, kOneKey, kRead, hmget},
    {"hgetall", "hashes", 2, kOneKey, kRead, hgetall,
     "Fields come in byte order, also from HKEYS and HVALS."},
    {"hkeys", "hashes", 2, kOneKey, kRead, {hgetall, kOnlyFields}},
    {"hvals", "hashes", 2, kOneKey, kRead, {hgetall, kOnlyValues}},
    {"hdel", "hashes", -3, kOneKey, kWrite | kIdempotent | kJoins, hdel},
    {"hexists", "hashes", 3, kOneKey, kRead, hexists},
    {"hlen", "hashes", 2, kOneKey, kRead, hlen},
    {"hstrlen", "hashes", 3, kOneKey, kRead, hstrlen},
    {"hincrby", "hashes", 4, kOneKey, kWrite | kJoins, hincrby},
    {"hincrbyfloat", "hashes", 4, kOneKey, kWrite, hincrbyfloat},
    {"hscan", "hashes", -3, kOneKey, kRead, {scan_elements, kOfHash},
     "In a `crdt` database, returns all fields in one page."},
    {"hrandfield", "hashes", -2, kOneKey, kRead, hrandfield},
    {"sadd", "sets", -3, kOneKey, kWrite | kIdempotent | kJoins, change_members},
    {"srem", "sets", -3, kOneKey, kWrite | kIdempotent | kJoins, {change_members, kRemoves}},
    {"smembers", "sets", 2, kOneKey, kRead, smembers},
    {"sismember", "sets", 3, kOneKey, kRead, sismember},
    {"smismember", "sets", -3, kOneKey, kRead, {sismember, kRepliesArray}},
    {"scard", "sets", 2, kOneKey, kRead, scard},
    {"sscan", "sets", -3, kOneKey, kRead, {scan_elements, kOfSet},
     "In a `crdt` database, returns all members in one page."},
    {"srandmember", "sets", -2, kOneKey, kRead, srandmember},
    {"spop", "sets", -2, kOneKey, kWrite, spop},
    {"smove", "sets", 4, kTwoKeys, kWrite, smove},
    {"sunion", "sets", -2, kAllKeys, kRead, {combine_members, combine_sets}},
    {"sinter", "sets", -2, kAllKeys, kRead, {combine_members, combine_sets, kIntersects}},
    {"sdiff", "sets", -2, kAllKeys, kRead, {combine_members, combine_sets, kSubtracts}},
    {"sunionstore", "sets", -3, kAllKeys, kWrite, {combine_members, combine_sets, kStoresResult}},
    {"sinterstore", "sets", -3, kAllKeys, kWrite,
     {combine_members, combine_sets, kIntersects | kStoresResult}},
    {"sdiffstore", "sets", -3, kAllKeys, kWrite,
     {combine_members, combine_sets, kSubtracts | kStoresResult}},
    {"sintercard", "sets", -3, kCountedKeys, kRead, {count_common_members, sintercard}},
    {"lpush", "lists", -3, kOneKey, kStrongWrite, push},
    {"rpush", "lists", -3, kOneKey, kStrongWrite, {push, kFromEnd}},
    {"lpushx", "lists", -3, kOneKey, kStrongWrite, {push, kIfPresent}},
    {"rpushx", "lists", -3, kOneKey, kStrongWrite, {push, kFromEnd | kIfPresent}},
    {"lpop", "lists", -2, kOneKey, kStrongWrite, pop},
    {"rpop", "lists", -2, kOneKey, kStrongWrite, {pop, kFromEnd}},
    {"blpop", "lists", -3, kKeysThenTimeout, kStrongWait | kNoScript, blocking_pop},
    {"brpop", "lists", -3, kKeysThenTimeout, kStrongWait | kNoScript, {blocking_pop, kFromEnd}},
    {"lmpop", "lists", -4, kCountedKeys, kStrongWrite, lmpop},
    {"blmpop", "lists", -5, kCountedSecond, kStrongWait, lmpop},
    {"lmove", "lists", 5, kTwoKeys, kStrongWrite, lmove},
    {"blmove", "lists", 6, kTwoKeys, kStrongWait | kNoScript, lmove},
    {"rpoplpush", "lists", 3, kTwoKeys, kStrongWrite, {lmove, kTailToHead}},
    {"brpoplpush", "lists", 4, kTwoKeys, kStrongWait | kNoScript, {lmove, kTailToHead}},
    {"llen", "lists", 2, kOneKey, kStrongRead, llen},
    {"lindex", "lists", 3, kOneKey, kStrongRead, lindex},
    {"lset", "lists", 4, kOneKey, kStrongWrite, lset},
    {"lrange", "lists", 4, kOneKey, kStrongRead, lrange},
    {"ltrim", "lists", 4, kOneKey, kStrongWrite, ltrim},
    {"linsert", "lists", 5, kOneKey, kStrongWrite, linsert,
     "Rewrites the elements between the place and the nearer end, as LREM does."},
    {"lrem", "lists", 4, kOneKey, kStrongWrite, lrem},
    {"lpos", "lists", -3, kOneKey, kStrongRead, lpos},
    {"zadd", "sorted sets", -4, kOneKey, kStrongWrite | kIdempotent | kMayIncrement, zadd},
    {"zincrby", "sorted sets", 4, kOneKey, kStrongWrite, {zadd, kIncrements}},
    {"zrem", "sorted sets", -3, kOneKey, kStrongWrite | kIdempotent, zrem},
    {"zcard", "sorted sets", 2, kOneKey, kStrongRead, zcard},
    {"zscore", "sorted sets", 3, kOneKey, kStrongRead, zscore},
    {"zmscore", "sorted sets", -3, kOneKey, kStrongRead, {zscore, kRepliesArray}},
    {"zrank", "sorted sets", 3, kOneKey, kStrongRead, zrank,
     "The first call at a proposer counts the members before it; later ones use those counts."},
    {"zrevrank", "sorted sets", 3, kOneKey, kStrongRead, {zrank, kFromEnd}},
    {"zcount", "sorted sets", 4, kOneKey, kStrongRead, {zcount, kByScore},
     "Uses the same counts as ZRANK."},
    {"zlexcount", "sorted sets", 4, kOneKey, kStrongRead, {zcount, kByMember}},
    {"zrange", "sorted sets", -4, kOneKey, kStrongRead, {zrange, kRangeOptions},
     "A range by rank uses the same counts as ZRANK."},
    {"zrevrange", "sorted sets", -4, kOneKey, kStrongRead, {zrange, kFromEnd}},
    {"zrangebyscore", "sorted sets", -4, kOneKey, kStrongRead, {zrange, kByScore}},
    {"zrevrangebyscore", "sorted sets", -4, kOneKey, kStrongRead, {zrange, kFromEnd | kByScore}},
    {"zrangebylex", "sorted sets", -4, kOneKey, kStrongRead, {zrange, kByMember}},
    {"zrevrangebylex", "sorted sets", -4, kOneKey, kStrongRead, {zrange, kFromEnd | kByMember}},
    {"zrangestore", "sorted sets", -5, kTwoKeys, kStrongWrite,
     {zrange, kRangeOptions | kStoresResult}},
    {"zremrangebyrank", "sorted sets", 4, kOneKey, kStrongWrite, zremrange},
    {"zremrangebyscore", "sorted sets", 4, kOneKey, kStrongWrite | kIdempotent,
     {zremrange, kByScore}},
    {"zremrangebylex", "sorted sets", 4, kOneKey, kStrongWrite, {zremrange, kByMember}},
    {"zpopmin", "sorted sets", -2, kOneKey, kStrongWrite, zpop},
    {"zpopmax", "sorted sets", -2, kOneKey, kStrongWrite, {zpop, kFromEnd}},
    {"bzpopmin", "sorted sets", -3, kKeysThenTimeout, kStrongWait | kNoScript, blocking_zpop},
    {"bzpopmax", "sorted sets", -3, kKeysThenTimeout, kStrongWait | kNoScript,
     {blocking_zpop, kFromEnd}},
    {"zmpop", "sorted sets", -4, kCountedKeys, kStrongWrite, zmpop},
    {"bzmpop", "sorted sets", -5, kCountedSecond, kStrongWait, zmpop},
    {"zrandmember", "sorted sets", -2, kOneKey, kStrongRead, zrandmember},
    {"zscan", "sorted sets", -3, kOneKey, kStrongRead, scan_elements},
    {"zunion", "sorted sets", -3, kCountedKeys, kStrongRead, combine_sorted_sets},
    {"zinter", "sorted sets", -3, kCountedKeys, kStrongRead, {combine_sorted_sets, kIntersects}},
    {"zdiff", "sorted sets", -3, kCountedKeys, kStrongRead, {combine_sorted_sets, kSubtracts}},
    {"zintercard", "sorted sets", -3, kCountedKeys, kStrongRead,
     {combine_sorted_sets, kIntersects | kCountsResult}},
    {"zunionstore", "sorted sets", -4, kTargetAndCounted, kStrongWrite,
     {combine_sorted_sets, kStoresResult}},
    {"zinterstore", "sorted sets", -4, kTargetAndCounted, kStrongWrite,
     {combine_sorted_sets, kIntersects | kStoresResult}},
    {"zdiffstore", "sorted sets", -4, kTargetAndCounted, kStrongWrite,
     {combine_sorted_sets, kSubtracts | kStoresResult}},
    {"xadd", "streams", -5, kOneKey, kStrongWrite, xadd,
     "Trimming with `~` is exact, up to its LIMIT."},
    {"xtrim", "streams", -4, kOneKey, kStrongWrite, xtrim},
    {"xlen", "streams", 2, kOneKey, kStrongRead, xlen},
    {"xdel", "streams", -3, kOneKey, kStrongWrite, xdel},
    {"xsetid", "streams", -3, kOneKey, kStrongWrite, xsetid,
     "It only raises the last ID, and has no options."},
    {"xrange", "streams", -4, kOneKey, kStrongRead, xrange},
    {"xrevrange", "streams", -4, kOneKey, kStrongRead, {xrange, kFromEnd}},
    {"xread", "streams", -4, kStreamKeys, kStrongRead | kBlocking | kHandled,
     {xread, read_streams}},
    {"eval", "scripting", -3, kCountedSecond, kWrite | kScript | kNoScript | kStrict, eval,
     "In a `crdt` database, a script can use one key."},
    {"evalsha", "scripting", -3, kCountedSecond, kWrite | kScript | kNoScript | kStrict,
     {eval, kByDigest}},
    {"eval_ro", "scripting", -3, kCountedSecond, kRead | kScript | kNoScript, eval},
    {"evalsha_ro", "scripting", -3, kCountedSecond, kRead | kScript | kNoScript, {eval, kByDigest}},
    {"script", "scripting", -2, kNoKeys, kNoScript | kManagesScripts, script,
     "LOAD, EXISTS and FLUSH, for all nodes. KILL finds nothing, since scripts time out."},
    {"subscribe", "pubsub", -2, kNoKeys, kSubscription | kListens, subscribe},
    {"psubscribe", "pubsub", -2, kNoKeys, kSubscription | kListens, {subscribe, kOfPatterns}},
    {"ssubscribe", "pubsub", -2, kNoKeys, kSubscription | kListens, {subscribe, kOfShardChannels}},
    {"unsubscribe", "pubsub", -1, kNoKeys, kSubscription, unsubscribe},
    {"punsubscribe", "pubsub", -1, kNoKeys, kSubscription, {unsubscribe, kOfPatterns}},
    {"sunsubscribe", "pubsub", -1, kNoKeys, kSubscription, {unsubscribe, kOfShardChannels}},
    {"publish", "pubsub", 3, kNoKeys, kHandled | kPublishes, {publish_in_script, publish},
     "Reaches all nodes. In a script it returns 0, and the message leaves afterwards."},
    {"spublish", "pubsub", 3, kNoKeys, kHandled | kPublishes,
     {publish_in_script, publish, kOfShardChannels}},
    {"pubsub", "pubsub", -2, kNoKeys, kNoScript | kListens, pubsub,
     "Describes the whole cluster."},
};

/// The interpreter runs these, but the Redis port does not offer them.
constexpr Command kInternalCommands[] = {
    {"dynakv.field", "hashes", 3, kOneKey, kRead, typed_field},
    {"dynakv.last_ids", "streams", -2, kAllKeys, kStrongRead, last_stream_ids},
    {"dynakv.export", "keys", 2, kOneKey, kRead, export_key},
    {"dynakv.import", "keys", -6, kOneKey, kWrite | kStrict, import_key},
    {"dynakv.unlink", "keys", -3, kOneKey, kWrite | kStrict, delete_exported},
    {"dynakv.joined", "keys", -4, kOneKey, kWrite, run_joined},
};

constexpr Subcommand kSubcommands[] = {
    {"client", "kill", -3, kNoKeys, Right::admin},
    {"client", "list", -2, kNoKeys, Right::admin},
    {"client", "unblock", -3, kNoKeys, Right::admin},
    {"config", "resetstat", 2, kNoKeys, Right::admin},
    {"slowlog", "reset", 2, kNoKeys, Right::admin},
    {"script", "flush", -2, kNoKeys, Right::script},  // the cache serves all databases
    {"pubsub", "channels", -2, kNoKeys, Right::read},
    {"pubsub", "shardchannels", -2, kNoKeys, Right::read},
    {"memory", "usage", -3, kSecondKey},
    {"memory", "doctor", 2, kNoKeys},
    {"memory", "help", 2, kNoKeys},
    {"memory", "malloc-stats", 2, kNoKeys},
    {"memory", "purge", 2, kNoKeys},
    {"memory", "stats", 2, kNoKeys},
    {"object", "encoding", 3, kSecondKey},
    {"object", "freq", 3, kSecondKey},
    {"object", "idletime", 3, kSecondKey},
    {"object", "refcount", 3, kSecondKey},
    {"object", "help", 2, kNoKeys},
};

constexpr RefusedCommands kRefused[] = {
    {"fcall fcall_ro", "functions are not supported; use EVAL"},
    {"xreadgroup xgroup xack xclaim xautoclaim xinfo xpending",
     "consumer groups of streams are not supported; use a list with BLMOVE"},
    {"pfadd pfcount pfmerge pfdebug pfselftest geoadd geodist geohash geopos geosearch "
     "geosearchstore georadius georadius_ro georadiusbymember georadiusbymember_ro",
     "HyperLogLog and geospatial indexes are not supported"},
    {"replicaof slaveof sync psync replconf failover cluster asking migrate",
     "every node serves every key, and the cluster replicates by itself"},
    {"save bgsave bgrewriteaof lastsave dump restore shutdown acl module debug monitor swapdb",
     "administer the cluster with the dynakv command"},
};
// clang-format on

}  // namespace

std::span<const Command> commands() { return kCommands; }

std::string_view refusal_reason(BytesView name) {
  if (name.size() > kCommandNameBytesMax) return {};
  for (const auto& [names, reason] : kRefused) {
    if ((" " + std::string(names) + " ").find(" " + lower_case(name) + " ") != std::string::npos)
      return reason;
  }
  return {};
}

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

const Subcommand* find_subcommand(const Command& command, BytesView name) {
  for (const Subcommand& each : kSubcommands) {
    if (each.command == command.name && is_keyword(name, each.name)) return &each;
  }
  return nullptr;
}

const Command* find_operation(std::span<const BytesView> arguments) {
  const Command* command = find_command(arguments.front());
  for (const Command& internal : kInternalCommands) {
    if (command == nullptr && internal.name == arguments.front()) command = &internal;
  }
  const bool can_run = command != nullptr && command->code.on_partition != nullptr;
  return can_run && command->accepts(arguments.size()) ? command : nullptr;
}

bool fits_arity(int arity, std::size_t argument_count) {
  return arity >= 0 ? std::cmp_equal(argument_count, arity)
                    : std::cmp_greater_equal(argument_count, -arity);
}

std::optional<Right> Command::right() const {
  if (has(kScript) || has(kManagesScripts)) return Right::script;
  if (has(kWrite) || has(kPublishes)) return Right::write;
  return has(kRead) || has(kListens) ? std::optional(Right::read) : std::nullopt;
}

ArgumentViews Command::keys_in(std::span<const BytesView> arguments) const {
  ArgumentViews found;
  const int size = static_cast<int>(arguments.size());
  const int last = keys.last < 0 ? size + keys.last : std::min(keys.last, size - 1);
  for (int i = keys.first; keys.step != 0 && i <= last; i += keys.step) {
    found.push_back(arguments[static_cast<std::size_t>(i)]);
  }
  if (keys.count_at == 0) return found;
  const auto at = static_cast<std::size_t>(keys.count_at);
  const auto rest = arguments.subspan(at + 1);
  const std::int64_t count = parse_integer(arguments[at]).value_or(0);
  if (count < 0 || std::cmp_greater(count, rest.size())) return {};
  found.insert(found.end(), rest.begin(), rest.begin() + count);
  return found;
}

}  // namespace dynakv::resp
