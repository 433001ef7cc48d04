// The commands that are functions of a partition, by group. command_table.cc maps names to them.
//
// Such a function runs where the data is, so it sees no connection and cannot wait. It writes
// exactly one reply, or throws CommandError or RequestFailed, which discards its writes. Its arity
// and the caller's right have been checked.
//
// Invariant: it depends only on its DataCall. If it can run on a `crdt` database, the result of a
// write decides nothing but the reply; DataExecutor relies on that when it makes a trial run.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>

#include "dynakv/base/random.h"
#include "dynakv/node/resp/arguments.h"
#include "dynakv/node/resp/command_table.h"
#include "dynakv/node/resp/connection/resp_writer.h"
#include "dynakv/node/resp/data/call_context.h"
#include "dynakv/node/resp/data/key.h"

namespace dynakv::resp {

/// Of one blocking command.
inline constexpr std::size_t kAwaitedKeyCountMax = 4096;
/// Of the commands of one run_joined().
inline constexpr std::size_t kJoinedCountMax = 64;

/// One execution of a data command.
struct DataCall {
  /// The key that this argument names.
  Key key(std::size_t index = 1) const { return {partition, arguments[index]}; }
  /// The arguments from this index on.
  std::span<const BytesView> from(std::size_t index) const { return arguments.subspan(index); }
  /// Throws if there are more than `count` arguments, the command's name included.
  void limit_arguments(std::size_t count) const {
    if (arguments.size() > count) throw CommandError(kSyntaxError);
  }
  WallTime wall() const { return partition.wall(); }
  /// Null unless the database is strong.
  strong::KeyTable* table_if_any() const { return context != nullptr ? context->table : nullptr; }
  /// This and container() throw unless the database is strong.
  strong::KeyTable& table() const;
  /// Throws once the operation has exceeded its limits. Until its end, reads then find nothing.
  void check_limits() const;
  /// Runs the command and commits its changes. Throws if its reply does not have the length that it
  /// announces, for which a client would wait in vain.
  void run();
  /// Empty if the key is absent. Throws WRONGTYPE.
  strong::Container& container(BytesView key, DataType type) const;
  /// For a blocking command: whether it can pop from the key. A wrong type is an error only until
  /// the command has waited.
  bool can_pop(BytesView key, DataType type) const;
  /// A blocking command has found nothing. Returns whether it waits for these keys; it must also
  /// write the reply for the case that none comes.
  bool wait_for(std::span<const BytesView> keys) const;

  /// Commands that differ only in their variant share a function.
  const Command& command;
  /// The first is the command's name.
  std::span<const BytesView> arguments;
  Partition& partition;
  RespWriter& reply;
  /// For a Random.
  std::uint64_t seed = 0;
  /// May be null in a `crdt` database, except for scripts.
  CallContext* context = nullptr;
};

/// The arguments of LMPOP, ZMPOP and their blocking forms.
struct MultiPop {
  /// `ends` are the command's two words for where to pop.
  MultiPop(const DataCall& call, std::array<BytesView, 2> ends);

  std::span<const BytesView> keys;
  bool is_second_end = false;
  std::size_t count = 1;
};

// key_commands.cc
void del(DataCall& call);
void exists(DataCall& call);
void type(DataCall& call);
void rename_key(DataCall& call);
void expire(DataCall& call);
void ttl(DataCall& call);
void persist(DataCall& call);
void copy_key(DataCall& call);

// database_commands.cc
void scan_keys(DataCall& call);
void list_keys(DataCall& call);
void random_key(DataCall& call);
void count_keys(DataCall& call);
void flush_keys(DataCall& call);
void describe_object(DataCall& call);
void memory_usage(DataCall& call);
void key_versions(DataCall& call);

// transfer_commands.cc
void export_key(DataCall& call);
void import_key(DataCall& call);
void delete_exported(DataCall& call);
/// Runs several commands with the flag kJoins, or none if one fails. The arguments are the key, the
/// commands' name, and for each the number of its further arguments, and those. The reply is an
/// array of their replies as strings.
void run_joined(DataCall& call);

// string_commands.cc
void get(DataCall& call);
void set(DataCall& call);
void setex(DataCall& call);
void setnx(DataCall& call);
void mget(DataCall& call);
void mset(DataCall& call);
void set_all_if_absent(DataCall& call);
void getex(DataCall& call);
void getdel(DataCall& call);
void getset(DataCall& call);
void string_length(DataCall& call);
void getrange(DataCall& call);
void setrange(DataCall& call);
void append(DataCall& call);
void incr(DataCall& call);
void incrbyfloat(DataCall& call);

// hash_commands.cc
void hset(DataCall& call);
void hsetnx(DataCall& call);
void hget(DataCall& call);
void typed_field(DataCall& call);
void hmget(DataCall& call);
void hgetall(DataCall& call);
void hdel(DataCall& call);
void hexists(DataCall& call);
void hlen(DataCall& call);
void hstrlen(DataCall& call);
void hincrby(DataCall& call);
void hincrbyfloat(DataCall& call);
void hrandfield(DataCall& call);

// set_commands.cc
void change_members(DataCall& call);
void smembers(DataCall& call);
void sismember(DataCall& call);
void scard(DataCall& call);
void srandmember(DataCall& call);
void spop(DataCall& call);
void smove(DataCall& call);
void scan_elements(DataCall& call);
void combine_members(DataCall& call);
void count_common_members(DataCall& call);

// bit_commands.cc
void setbit(DataCall& call);
void getbit(DataCall& call);
void bitcount(DataCall& call);
void bitpos(DataCall& call);
void bitop(DataCall& call);
void bitfield(DataCall& call);

// list_commands.cc
void push(DataCall& call);
void pop(DataCall& call);
void blocking_pop(DataCall& call);
void lmpop(DataCall& call);
void lmove(DataCall& call);
void llen(DataCall& call);
void lindex(DataCall& call);
void lset(DataCall& call);
void lrange(DataCall& call);
void ltrim(DataCall& call);
void linsert(DataCall& call);
void lrem(DataCall& call);
void lpos(DataCall& call);

// sorted_set_commands.cc
void zadd(DataCall& call);
void zrem(DataCall& call);
void zcard(DataCall& call);
void zscore(DataCall& call);
void zrank(DataCall& call);
void zpop(DataCall& call);
void blocking_zpop(DataCall& call);
void zmpop(DataCall& call);
void zrandmember(DataCall& call);

// sorted_set_ranges.cc
void zrange(DataCall& call);
void zcount(DataCall& call);
void zremrange(DataCall& call);

// sorted_set_algebra.cc
void combine_sorted_sets(DataCall& call);

// stream_commands.cc
void xadd(DataCall& call);
void xtrim(DataCall& call);
void xlen(DataCall& call);
void xdel(DataCall& call);
void xsetid(DataCall& call);
void xrange(DataCall& call);
void xread(DataCall& call);
void last_stream_ids(DataCall& call);

// sort_command.cc, lcs_command.cc
void sort(DataCall& call);
void lcs(DataCall& call);

// script_runner.cc. The last four are those commands inside a script.
void eval(DataCall& call);
void ping_in_script(DataCall& call);
void echo_in_script(DataCall& call);
void time_in_script(DataCall& call);
void publish_in_script(DataCall& call);

}  // namespace dynakv::resp
