// The state that commands read and change: that of one connection, and that of the port.
#pragma once

#include <cstddef>
#include <cstdint>
#include <exception>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "dynakv/node/frontend/caller.h"
#include "dynakv/node/frontend/frontend.h"
#include "dynakv/node/resp/command_table.h"
#include "dynakv/node/resp/connection/command_stats.h"
#include "dynakv/node/resp/connection/failover.h"
#include "dynakv/node/resp/connection/master_choice.h"
#include "dynakv/node/resp/connection/resp_writer.h"
#include "dynakv/node/resp/connection/worker_hosts.h"
#include "dynakv/node/resp/execution/database.h"
#include "dynakv/node/resp/execution/shared_programs.h"
#include "dynakv/node/resp/pubsub/broker.h"
#include "dynakv/node/resp/scripts/script_cache.h"

namespace dynakv::resp {

inline constexpr std::size_t kConnectionCountMax = 10'000;
inline constexpr std::size_t kWatchedKeyCountMax = 10'000;
/// The release of Redis whose replies are reproduced. Clients choose their commands by it.
inline constexpr const char* kRedisVersion = "7.0.15";

using Arguments = std::vector<Bytes>;

struct Session;

/// What commands need of their node. It has no sockets, so a test can drive a connection.
struct ServerContext {
  const NodeOptions& options;
  FrontendHost& host;
  ConnectionProblems& problems;
  DataService& service;
  /// May be null.
  HotKeys* hot_keys = nullptr;
};

struct Server {
  ServerContext context;
  std::uint64_t port = 0;
  /// As clients are told it.
  std::string address;
  Instant started_at;
  /// By ID.
  std::map<std::uint64_t, Session*> sessions;
  /// For the scripts that run at the front end.
  Runtime runtime{context.options.script_timeout};
  ScriptCache scripts;
  Broker broker;
  WorkerHosts worker_hosts;
  SharedPrograms shared_programs;
  Failover failover{context.options.resp_uses_local_quorum};
  MasterChoice master{*this};
  /// One CLIENT LIST at a time collects the clients of all nodes, which bounds its memory.
  bool is_listing_clients = false;
  /// Connections whose command may be waiting for keys.
  std::uint64_t blocked_count = 0;
  /// See strong::KeyWait::rank.
  std::uint64_t last_wait_rank = 0;
  std::uint64_t connections_accepted = 0;
  std::uint64_t connections_refused = 0;
  std::uint64_t connections_evicted = 0;
  std::uint64_t connections_shed = 0;
  CommandStats stats;
  LookupCounts lookups;
  SlowLog slow_log;
  /// What CONFIG SET has stored; it has no effect.
  std::map<std::string, std::string> settings;
};

struct QueuedCommand {
  const Command* command = nullptr;
  Arguments arguments;
};

/// The commands between MULTI and EXEC.
struct Batch {
  /// The one that is selected after the commands so far.
  int database = 0;
  std::vector<QueuedCommand> commands;
  std::size_t bytes = 0;
  /// A command was rejected, so EXEC will fail.
  bool has_error = false;
};

struct Watches {
  /// By database and key.
  std::map<std::pair<int, Bytes>, strong::KeyVersion> keys;
  std::size_t bytes = 0;
  /// A WATCH has ended with an error, so EXEC will report a conflict.
  bool has_failed = false;
};

enum class WaitEnd : std::uint8_t { none, timeout, error };

/// Of a blocking command.
struct Wait {
  /// See strong::KeyWait.
  std::uint64_t waiter = 0;
  WaitEnd end = WaitEnd::none;
};

struct Session {
  /// Whether it may send other commands than AUTH and HELLO.
  bool is_authenticated() const {
    return !is_encrypted || !caller.proof.names.empty() || !caller.proof.user.empty();
  }
  /// Replies cannot be told from messages then, so it may send only a few commands.
  bool is_only_subscribed() const { return !is_resp3 && subscriber.count() > 0; }

  Server& server;
  Caller caller;
  /// Unique in the cluster.
  std::uint64_t id = 0;
  std::string address;
  Instant connected_at;
  bool is_encrypted = false;
  bool is_resp3 = false;
  /// It ends after the replies to the commands in flight.
  bool is_closing = false;
  /// CLIENT KILL has named it.
  bool is_killed = false;
  /// Its database has lost its quorum here, so its commands are not retried.
  bool is_shed = false;
  /// It has sent a command on data.
  bool has_used_data = false;
  /// It has run a blocking command; see worker_hosts.h.
  bool is_worker = false;
  int failed_login_count = 0;
  /// After a failed login or a stall of the node, no command runs before this time.
  Instant delayed_until;
  int database = 0;
  Bytes name;
  std::optional<Batch> batch;
  Watches watches;
  std::optional<Wait> wait;
  /// The client sends nothing more and may be gone, so no command waits for keys.
  bool has_ended_input = false;
  Subscriber subscriber;
};

/// Thrown by a command to end its connection without a reply.
class ConnectionDropped : public std::exception {};

/// One execution of a command.
struct Call {
  /// Throws if there are more than `count` arguments, the command's name included.
  void limit_arguments(std::size_t count) const;
  WallTime wall() const { return session.caller.wall(); }
  Random& random() const { return session.caller.service().random(); }
  Pacer& pacer() const { return database.pacer(); }
  /// The arguments from this index on.
  std::span<const Bytes> from(std::size_t index) const {
    return std::span(arguments).subspan(index);
  }
  const Bytes& key() const { return arguments[1]; }

  Session& session;
  const Command& command;
  /// The first is the command's name.
  const Arguments& arguments;
  const Database& database;
  RespWriter& reply;
};

}  // namespace dynakv::resp
