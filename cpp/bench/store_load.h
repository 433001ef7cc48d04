// Loads a cluster of real nodes through the real Client.
//
// Invariants: 1. anything but a right reply to every operation ends the program; 2. a sample covers
// the time from the first request until every replica has stored or answered everything.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "dynakv/node/client/client.h"
#include "dynakv/node/server/node.h"
#include "bench/load_keys.h"
#include "bench/measure.h"

namespace dynakv::bench {

/// How many nodes there are, and how many copies of each key.
struct ClusterShape {
  int nodes = 3;
  int copies = 3;
};

/// Nodes of one process in a directory of their own.
class StoreCluster {
 public:
  /// `directory` exists; the caller removes it. Nodes get `options` with names and directories.
  StoreCluster(const std::string& directory, NodeOptions options, ClusterShape shape = {});
  ~StoreCluster();
  StoreCluster(const StoreCluster&) = delete;
  StoreCluster& operator=(const StoreCluster&) = delete;

  /// A client with memory for the contexts of so many keys.
  std::unique_ptr<Client> connect(std::size_t context_count_max) const;

  /// Sum over the nodes of one of NodeStatus::counters.
  std::uint64_t count(const std::string& counter) const;
  /// The same of several, in one round of questions.
  std::uint64_t count_all(const std::vector<std::string>& counters) const;

  /// Of each key.
  std::uint64_t copies() const { return static_cast<std::uint64_t>(shape_.copies); }

 private:
  ClusterShape shape_;
  std::string tls_;
  std::vector<std::unique_ptr<Node>> nodes_;
};

struct StoreLoad {
  LoadOptions load;
  Bytes bucket = "default";
  /// 0: puts carry no context. Otherwise they carry what the flow has seen.
  FlowId flow{};
  /// Operations that the client is given at once; in_flight is a multiple of it.
  std::size_t batch = 1;
  /// No operation begins after this value of wall_seconds_now(); 0: no limit.
  double until = 0;
};

/// Through a client of any cluster. Returns how many operations it did.
std::uint64_t drive(Client& client, const StoreLoad& load);

Sample run_store_load(const StoreCluster& cluster, const std::vector<Client*>& clients,
                      const StoreLoad& load);

/// One at a time, waited for by this thread; latencies are measured.
Sample run_store_serial(const StoreCluster& cluster, Client& client, const StoreLoad& load);

}  // namespace dynakv::bench
