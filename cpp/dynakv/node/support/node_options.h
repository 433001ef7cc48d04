// The options of a real node. Every bound has its unit, default and reason beside it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "dynakv/adapters/wire/wire_codec.h"
#include "dynakv/base/result.h"
#include "dynakv/base/time.h"
#include "dynakv/domain/layout/layout.h"
#include "dynakv/node/support/link_faults.h"
#include "dynakv/protocol/config/options.h"

namespace dynakv {

class MemoryStore;

/// When an effect may leave the node (DESIGN §8).
enum class Durability : std::uint8_t {
  /// After the step's batch is synced: survives a loss of power. One sync serves many steps.
  group = 0,
  /// After the operating system has the batch: survives kill -9, not a loss of power.
  os = 1,
};

enum class StorageKind : std::uint8_t { rocksdb = 0, memory = 1 };

/// In the order of spdlog's levels.
enum class LogLevel : std::uint8_t { debug = 1, info = 2, warning = 3, error = 4, off = 6 };

/// A bound on compactions is at least this, or they would never keep up; bytes a second.
inline constexpr std::int64_t kCompactionRateMin = 1'000'000;

/// Of each line in the log.
enum class LogFormat : std::uint8_t { text, json };

struct NodeOptions {
  /// Unique in the cluster; the data directory remembers it.
  std::string name;
  /// Made when it does not exist. With StorageKind::memory it is only part of the evidence of
  /// where the node runs, and may be empty.
  std::string data_dir;
  /// "host:port" or "[v6]:port"; port 0 takes a free one. A host name is resolved at start.
  std::string listen = "127.0.0.1:0";
  /// The address that peers and clients are told; empty = the one where the node listens, which is
  /// then no wildcard.
  std::string advertise;
  /// "host:port" of nodes of a running cluster. A node with an empty directory takes over their
  /// layout; it is no member, so it owns nothing and forwards what it is asked.
  std::vector<std::string> contact_points;
  /// As Node::bootstrap() with nil IDs, but before the first connection, so that no peer forms the
  /// cluster without comparing its own list and properties.
  std::optional<FirstCluster> first_cluster;
  /// With StorageKind::memory: the cluster in which `data_dir` holds this node's data, if any. The
  /// node stops instead of replacing that directory.
  NodeId cluster_on_disk;
  /// With an empty directory, under the name of a member that is gone, and given first members or
  /// contact points of its cluster: takes over that member's identity and recovers its data
  /// (protocol/membership/rejoin.h). Off: such a node is refused.
  bool rejoin = true;
  /// Takes a data directory from before deletes that the cluster has finished since. Deleted values
  /// may come back. For a whole cluster that is restored from backups.
  bool accept_backup = false;
  /// Holds the node's backups, each in a folder of its own. On the same file system as `data_dir`,
  /// a backup takes hardly any room at first. Empty: `data_dir`/backups.
  std::string backup_dir;
  /// Directory with the node's certificate (adapters/openssl/openssl_tls.h). Peers and clients then
  /// need one of the same authority. Empty: connections are not encrypted, and everybody is let in.
  std::string tls;
  /// "host:port" of a port for looks at the node (node/http/http_pages.h); port 0 takes a free one.
  /// Encrypted like the other. Empty: there is none.
  std::string http;
  /// The HTTP port also serves the data API under /v1. Otherwise it shows and changes no value.
  bool http_api = false;
  /// "host:port" of a port for the Redis protocol, encrypted like the others. Empty: there is none.
  std::string resp;
  /// What Sentinel clients are told of that port; empty: its address or, for a wildcard, the host
  /// of `advertise`.
  std::string resp_advertise;
  std::string resp_service_name = "mymaster";
  /// Otherwise it names itself as the master, and announces no change.
  bool resp_agrees_on_master = true;
  /// The first write to a Redis database creates it as a strong bucket instead of a `crdt` one.
  bool creates_strong_databases = true;
  /// R and W of the Redis port's commands in `crdt` databases are a majority in one datacenter.
  bool resp_uses_local_quorum = false;
  /// The CPU time of one Lua script; see also Runtime::blocking_script_timeout(). Zero: no scripts.
  Duration script_timeout = seconds(5);
  /// Allows other addresses than loopback without `tls`.
  bool insecure = false;
  Durability durability = Durability::group;
  StorageKind storage = StorageKind::rocksdb;
  /// With StorageKind::memory: a store that outlives the node, so that it can be started again as
  /// from a disk. REQUIRES: no running node has it.
  std::shared_ptr<MemoryStore> kept_store;
  /// Blocks of RocksDB kept in memory, bytes.
  std::size_t block_cache_bytes = 64u << 20;
  /// A memtable of RocksDB, bytes. With half as much, small puts took a tenth more CPU time.
  std::size_t memtable_bytes = 64u << 20;
  /// False: RocksDB's own memtable, which is slower but uses none of its internal interfaces.
  bool has_slot_memtable = true;
  /// Bytes a second that RocksDB's compactions write while clients use the node, or 0: no bound.
  /// Without one, syncs, and so writes, take several times as long while much data comes in. When
  /// compactions fall behind, they may write more. While little comes in, they write a quarter.
  std::int64_t compaction_rate_max = 64'000'000;
  ProtocolOptions protocol;
  /// `datacenter/rack`, for the layout that names this node.
  std::string zone = "dc1/r1";
  /// Share of the data relative to others, for the layout that names this node; percent.
  std::uint32_t capacity_percent = 100;
  /// The default N, R and W in the node's configuration, which it only reports to clients.
  std::string configured_n = "3";
  std::string configured_r = "quorum";
  std::string configured_w = "quorum";

  /// Connections in their handshake; beyond it, new ones are closed at once (I23).
  std::size_t connection_count_max = 4096;
  /// See LinksOptions.
  std::size_t client_count_max = 0;
  /// From a connection's start to its accepted Hello; strangers hold a place no longer (I26).
  Duration handshake_timeout = seconds(5);
  /// Bytes that may wait to be sent on one connection (I23). Beyond it, answers with values become
  /// `overloaded`, and what is for a peer is lost, as on a bad network: hints stand in.
  std::size_t output_bytes_max = 64u << 20;
  /// Output that waits this long while the other side takes not one byte ends the connection: as
  /// long as the system waits for a peer that is gone.
  Duration output_stall_timeout = seconds(10);
  /// Effects that may wait for a sync before sockets are left unread (I23); unit: effects.
  std::size_t unsynced_effect_count_max = 65536;
  /// The same, in bytes of keys and values.
  std::size_t unsynced_bytes_max = 64u << 20;
  /// Raises frontend_budget() where `in_flight_bytes_max` is small.
  std::size_t frontend_bytes_min = 0;

  /// How long a node that is stopped lets its requests go on; what is not done then is left to
  /// hints. Longer than the hint timeout, so that others can keep them.
  Duration drain_timeout = seconds(1);

  /// kWireVersionOldest: the node speaks with others as the previous release does. For tests of
  /// upgrades.
  std::uint8_t wire_version = kWireVersion;
  /// The node obeys set_link_faults() and pause(): for tests, never for data that matters.
  bool development = false;
  /// From the start on; only with `development`.
  std::vector<LinkFault> link_faults;

  /// Requests of clients that take longer are logged, with what they waited for; zero: none. To
  /// know that, each request is recorded, which takes a few microseconds.
  Duration slow_request;
  /// Off for clusters inside a process; a server sets it.
  LogLevel log_level = LogLevel::off;
  LogFormat log_format = LogFormat::text;
};

/// Errors: invalid_argument.
Status validate(const NodeOptions& options);

std::string backup_directory(const NodeOptions& options);

/// Where in a node's data directory its store is.
std::string store_directory(const std::string& data_dir);

}  // namespace dynakv
