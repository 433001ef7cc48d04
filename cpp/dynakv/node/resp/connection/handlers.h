// The commands that run at the front end, by group: those about the connection or the server, and
// those that span partitions. data_commands.h has the others; command_table.cc maps names to both.
//
// A handler writes exactly one reply, or throws CommandError or RequestFailed. Its arity and the
// caller's rights have been checked. Commands that differ only in their variant share a handler.
#pragma once

#include "dynakv/node/frontend/task.h"
#include "dynakv/node/resp/arguments.h"
#include "dynakv/node/resp/connection/session.h"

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
Task<> watch(Call& call);
Task<> unwatch(Call& call);

// script_commands.cc
Task<> script(Call& call);
/// Replaces the script or digest of EVAL and its relatives by both. Throws NOSCRIPT, or if it
/// does not compile.
Task<> attach_script(Session& session, const Command& command, Arguments& arguments);

// pubsub_commands.cc
Task<> subscribe(Call& call);
Task<> unsubscribe(Call& call);
Task<> publish(Call& call);
Task<> pubsub(Call& call);

// info_command.cc
Task<> info(Call& call);

// sentinel_command.cc
Task<> sentinel(Call& call);

// server_commands.cc
Task<> command(Call& call);
Task<> role(Call& call);
Task<> server_time(Call& call);
Task<> wait_for_replicas(Call& call);
Task<> config(Call& call);
Task<> slowlog(Call& call);
Task<> latency(Call& call);
Task<> memory(Call& call);
Task<> function(Call& call);

// scan_commands.cc
Task<> scan(Call& call);
Task<> keys(Call& call);
Task<> randomkey(Call& call);
Task<> dbsize(Call& call);
Task<> flush(Call& call);
/// Returns whether it may have deleted a key.
Task<bool> flush_other_databases(Session& session, const Database& selected);

// spanning_commands.cc
Task<> combine_sets(Call& call);
Task<> sintercard(Call& call);
Task<> msetnx(Call& call);
Task<> copy(Call& call);
Task<> move_key(Call& call);

// xread_command.cc
Task<> read_streams(Call& call);

/// Throws unless the name is valid.
void set_client_name(Session& session, const Bytes& name);
CommandError unknown_subcommand(const Call& call);
/// Whether the call has this subcommand. Throws if it has, with too few or too many arguments; they
/// are counted from the command's name.
bool is_subcommand(const Call& call, BytesView name, std::size_t count_min, std::size_t count_max);

}  // namespace dynakv::resp
