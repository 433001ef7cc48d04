// The commands that are functions of a partition, by group. command_table.cc maps names to them.
//
// Such a function runs where the data is, so it sees no connection and cannot wait. It writes
// exactly one reply, or throws CommandError or RequestFailed, which discards its writes. Its arity
// and the caller's right have been checked.
//
// Invariant: it depends only on its DataCall, and the result of a write decides nothing but the
// reply. DataExecutor relies on both when it makes a trial run.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>

#include "dynakv/base/random.h"
#include "dynakv/node/resp/arguments.h"
#include "dynakv/node/resp/key.h"
#include "dynakv/node/resp/resp_writer.h"

namespace dynakv::resp {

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

  /// In lower case. Commands that differ only in a unit or an option share a function.
  BytesView name;
  /// The first is the command's name.
  std::span<const BytesView> arguments;
  Partition& partition;
  RespWriter& reply;
  /// For a Random.
  std::uint64_t seed = 0;
};

// key_commands.cc
void del(DataCall& call);
void exists(DataCall& call);
void type(DataCall& call);
void rename_key(DataCall& call);
void expire(DataCall& call);
void ttl(DataCall& call);
void persist(DataCall& call);

// string_commands.cc
void get(DataCall& call);
void set(DataCall& call);
void setex(DataCall& call);
void setnx(DataCall& call);
void mget(DataCall& call);
void mset(DataCall& call);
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

}  // namespace dynakv::resp
