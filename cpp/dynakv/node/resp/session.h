// The state that commands read and change: that of one connection, and that of the port.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "dynakv/node/frontend/caller.h"
#include "dynakv/node/frontend/frontend.h"
#include "dynakv/node/resp/database.h"
#include "dynakv/node/resp/resp_writer.h"

namespace dynakv::resp {

inline constexpr std::size_t kConnectionCountMax = 10'000;
/// The release of Redis whose replies are reproduced. Clients choose their commands by it.
inline constexpr const char* kRedisVersion = "7.0.15";

using Arguments = std::vector<Bytes>;

struct Session;

/// Without its arguments, which every user could read otherwise.
struct SlowCommand {
  std::uint64_t id = 0;
  WallTime at;
  Duration took;
  BytesView name;
};

/// What commands need of their node. It has no sockets, so a test can drive a connection.
struct ServerContext {
  const NodeOptions& options;
  FrontendHost& host;
  ConnectionProblems& problems;
  DataService& service;
};

struct Server {
  ServerContext context;
  std::uint64_t port = 0;
  Instant started_at;
  /// By ID.
  std::map<std::uint64_t, const Session*> sessions;
  std::uint64_t connections_accepted = 0;
  std::uint64_t connections_refused = 0;
  std::uint64_t connections_evicted = 0;
  std::uint64_t commands = 0;
  std::uint64_t errors = 0;
  LookupCounts lookups;
  /// The newest first.
  std::deque<SlowCommand> slow_commands;
  std::uint64_t slow_command_count = 0;
  /// What CONFIG SET has stored; it has no effect.
  std::map<std::string, std::string> settings;
};

/// The commands between MULTI and EXEC.
struct Batch {
  std::vector<Arguments> commands;
  std::size_t bytes = 0;
  /// A command was rejected, so EXEC will fail.
  bool has_error = false;
};

struct Session {
  /// Whether it may send other commands than AUTH and HELLO.
  bool is_authenticated() const {
    return !is_encrypted || !caller.proof.names.empty() || !caller.proof.user.empty();
  }

  Server& server;
  Caller caller;
  std::uint64_t id = 0;
  std::string address;
  Instant connected_at;
  bool is_encrypted = false;
  bool is_resp3 = false;
  /// QUIT was received.
  bool is_closing = false;
  int failed_login_count = 0;
  /// After a failed login, no command continues before this time.
  Instant delayed_until;
  int database = 0;
  Bytes name;
  std::optional<Batch> batch;
};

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
  /// In lower case.
  BytesView name;
  /// The first is the command's name.
  const Arguments& arguments;
  const Database& database;
  RespWriter& reply;
};

}  // namespace dynakv::resp
