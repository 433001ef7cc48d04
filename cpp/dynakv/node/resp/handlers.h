// The handlers of the commands, by group. commands.cc maps names to them.
//
// A handler writes exactly one reply, or throws CommandError or RequestFailed. Its arity and the
// caller's right to the selected database have been checked. Several commands share a handler where
// they differ only in a unit or an option; it then looks at Call::name.
#pragma once

#include "dynakv/node/frontend/task.h"
#include "dynakv/node/resp/arguments.h"
#include "dynakv/node/resp/session.h"

namespace dynakv::resp {

// connection_commands.cc
Task<> ping(Call& call);
Task<> echo(Call& call);
Task<> hello(Call& call);
Task<> auth(Call& call);
Task<> select_database(Call& call);
Task<> quit(Call& call);
Task<> reset(Call& call);
Task<> acknowledge(Call& call);

// client_commands.cc
Task<> client(Call& call);

// batch_commands.cc
Task<> multi(Call& call);
Task<> exec(Call& call);
Task<> discard(Call& call);

// info_command.cc
Task<> info(Call& call);

// server_commands.cc
Task<> command(Call& call);
Task<> role(Call& call);
Task<> server_time(Call& call);
Task<> wait_for_replicas(Call& call);
Task<> config(Call& call);
Task<> slowlog(Call& call);
Task<> latency(Call& call);
Task<> function(Call& call);

// scan_commands.cc
Task<> scan(Call& call);
Task<> scan_elements(Call& call);
Task<> keys(Call& call);
Task<> randomkey(Call& call);
Task<> dbsize(Call& call);
Task<> flush(Call& call);

// key_commands.cc
Task<> del(Call& call);
Task<> exists(Call& call);
Task<> type(Call& call);
Task<> rename_key(Call& call);
Task<> copy(Call& call);
Task<> expire(Call& call);
Task<> ttl(Call& call);
Task<> persist(Call& call);
Task<> memory(Call& call);

// string_commands.cc
Task<> get(Call& call);
Task<> set(Call& call);
Task<> setex(Call& call);
Task<> setnx(Call& call);
Task<> mget(Call& call);
Task<> mset(Call& call);
Task<> getex(Call& call);
Task<> getdel(Call& call);
Task<> getset(Call& call);
Task<> string_length(Call& call);
Task<> getrange(Call& call);
Task<> setrange(Call& call);
Task<> append(Call& call);
Task<> incr(Call& call);
Task<> incrbyfloat(Call& call);

// hash_commands.cc
Task<> hset(Call& call);
Task<> hsetnx(Call& call);
Task<> hget(Call& call);
Task<> hgetall(Call& call);
Task<> hdel(Call& call);
Task<> hexists(Call& call);
Task<> hlen(Call& call);
Task<> hstrlen(Call& call);
Task<> hincrby(Call& call);
Task<> hincrbyfloat(Call& call);
Task<> hrandfield(Call& call);

// set_commands.cc
Task<> change_members(Call& call);
Task<> sismember(Call& call);
Task<> scard(Call& call);
Task<> srandmember(Call& call);
Task<> spop(Call& call);
Task<> smove(Call& call);
Task<> combine_sets(Call& call);
Task<> sintercard(Call& call);

/// Throws unless the argument is the index of a database.
int database_argument(BytesView argument);
/// Throws unless the name is valid.
void set_client_name(Session& session, const Bytes& name);
CommandError unknown_subcommand(const Call& call);
/// Whether the call has this subcommand. Throws if it has, with too few or too many arguments; they
/// are counted from the command's name.
bool is_subcommand(const Call& call, BytesView name, std::size_t count_min, std::size_t count_max);

/// Random cells: distinct ones for a positive count, and -count with repeats for a negative one.
std::vector<const StoredKey::Cells::value_type*> sample(const StoredKey::Cells& cells,
                                                        std::int64_t count, Random& random);

}  // namespace dynakv::resp
