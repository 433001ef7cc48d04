#include <fstream>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "dynakv/adapters/openssl/openssl_certificates.h"
#include "bench/rows.h"
#include "bench/store_load.h"
#include "bench/temp_directory.h"

namespace dynakv::bench {
namespace {

constexpr std::uint64_t kClusterKeys = 100'000;
constexpr int kConnections = 3;
constexpr int kInFlight = 64;  // For each connection.
/// The flow that remembers contexts, and whose puts carry them.
constexpr FlowId kFlow{1};
/// Keys that each row may use for itself, beyond those that are filled once.
constexpr std::uint64_t kRowKeys = 1'000'000'000;

/// Three nodes and a client with three connections, which has seen every key of the first
/// kClusterKeys.
struct Store {
  Store(const std::string& directory, const NodeOptions& options)
      : cluster(directory, options), client(cluster.connect(10 * kClusterKeys)) {}

  Sample run(const StoreLoad& load) const { return run_store_load(cluster, {client.get()}, load); }
  void fill(std::uint64_t first_key, std::uint64_t keys) const {
    StoreLoad load{.flow = kFlow};
    load.load.operations = load.load.keys = keys;
    load.load.first_key = first_key;
    load.load.distribution = KeyOrder::kSequential;
    load.load.in_flight = kConnections * kInFlight;
    (void)run(load);
  }

  StoreCluster cluster;
  std::unique_ptr<Client> client;
};

/// Nodes in a directory of their own, filled with the first kClusterKeys.
struct FilledStore {
  explicit FilledStore(const NodeOptions& options = {}) : store(directory.path(), options) {
    store.fill(0, kClusterKeys);
  }

  /// Rows that write new keys push these out of memory, and gets of them would not be hot.
  void read_all() const {
    (void)store.run({.load = {.operations = 2 * kClusterKeys,
                              .keys = kClusterKeys,
                              .kind = LoadKind::kGet,
                              .distribution = KeyOrder::kSequential}});
  }

  TempDirectory directory;
  Store store;
};

/// Through one client, whose puts carry contexts. Each round draws other keys.
StoreLoad load_of(LoadKind kind, std::uint64_t operations, int round) {
  return {.load = {.in_flight = kConnections * kInFlight,
                   .operations = operations,
                   .keys = kClusterKeys,
                   .kind = kind,
                   .seed = static_cast<std::uint64_t>(round) + 1},
          .flow = kind == LoadKind::kPut ? kFlow : FlowId{}};
}

/// Puts without contexts, to keys that no other row or round uses.
StoreLoad blind_puts(std::uint64_t row, std::uint64_t operations, int round) {
  StoreLoad puts = load_of(LoadKind::kPut, operations, round);
  puts.load.first_key = row * kRowKeys + static_cast<std::uint64_t>(round) * kClusterKeys;
  puts.flow = FlowId{};
  return puts;
}

std::function<Sample(int)> rounds_of(const Store& store, LoadKind kind, std::uint64_t count) {
  return [&store, kind, count](int round) { return store.run(load_of(kind, count, round)); };
}

void run_rate_rows(Report& report, const FilledStore& nodes) {
  const Store& store = nodes.store;
  const std::uint64_t puts = report.options().count(60'000);
  const std::uint64_t gets = report.options().count(120'000);
  report.run({.name = "put",
              .what = "put with contexts over 100,000 existing keys, 100 B, uniform; N=3 W=2, "
                      "fsync before acknowledgement; 1 client, 192 in flight",
              .store = rounds_of(store, LoadKind::kPut, puts)});
  report.run({.name = "put_blind",
              .what = "the same without sessions, over 100,000 keys that are new in each round",
              .store = [&](int round) { return store.run(blind_puts(1, puts, round)); }});
  if (report.wants_any({"get", "get_session"})) nodes.read_all();
  report.run({.name = "get",
              .what = "get of the 100,000 keys, uniform; N=3 R=2",
              .store = rounds_of(store, LoadKind::kGet, gets)});
  report.run({.name = "get_session",
              .what = "the same in a session, which remembers the context of each key",
              .store = [&](int round) {
                StoreLoad load = load_of(LoadKind::kGet, gets, round);
                load.flow = kFlow;
                return store.run(load);
              }});
}

/// Each connection a client of its own, with a thread of its own; puts are blind and to new keys.
void run_three_clients_row(Report& report, const FilledStore& nodes, LoadKind kind,
                           std::uint64_t count) {
  const bool is_put = kind == LoadKind::kPut;
  const std::string name = is_put ? "put_3_clients" : "get_3_clients";
  if (!report.wants(name)) return;
  if (!is_put) nodes.read_all();
  std::vector<std::unique_ptr<Client>> clients;
  std::vector<Client*> pointers;
  for (int i = 0; i < kConnections; ++i) {
    clients.push_back(nodes.store.cluster.connect(kClusterKeys));
    pointers.push_back(clients.back().get());
  }
  report.run({.name = name,
              .what = std::string("as ") + (is_put ? "put_blind" : "get") +
                      ", but through 3 clients, 64 in flight each",
              .store = [&](int round) {
                StoreLoad load = is_put ? blind_puts(2, count, round) : load_of(kind, count, round);
                load.load.in_flight = kInFlight;
                return run_store_load(nodes.store.cluster, pointers, load);
              }});
}

/// What Python's get_many and put_many do, in C++. But these gets belong to no session.
void run_many_row(Report& report, const Store& store, LoadKind kind, std::uint64_t count) {
  constexpr int kBatch = 1000;
  const std::string verb = kind == LoadKind::kPut ? "put" : "get";
  report.run({.name = verb + "_many",
              .what = verb + "s in batches of 1,000 keys, one batch at a time",
              .store = [&](int round) {
                StoreLoad many = load_of(kind, count, round);
                many.load.in_flight = kBatch;
                many.batch = kBatch;
                return store.run(many);
              }});
}

void run_latency_rows(Report& report, const Store& store) {
  const auto row = [&](const std::string& name, LoadKind kind, std::uint64_t count) {
    report.run({.name = name,
                .what = "one client, one operation at a time",
                .compare = Compare::latency,
                .store = [&](int round) {
                  StoreLoad one = load_of(kind, count, round);
                  one.load.in_flight = 1;
                  return run_store_serial(store.cluster, *store.client, one);
                }});
  };
  row("latency_put", LoadKind::kPut, report.options().count(5'000));
  row("latency_get", LoadKind::kGet, report.options().count(10'000));
}

/// Puts over existing keys, each once: blind, and by a flow that has seen the keys.
void run_context_row(Report& report, const Store& store) {
  const std::uint64_t keys = report.options().count(40'000);
  const auto puts = [&store, keys](std::uint64_t first_key, FlowId flow) {
    store.fill(first_key, keys);
    StoreLoad mine = load_of(LoadKind::kPut, keys, 0);
    mine.load.keys = keys;
    mine.load.first_key = first_key;
    mine.load.distribution = KeyOrder::kSequential;
    mine.flow = flow;
    return store.run(mine);
  };
  const auto first_key = [keys](std::uint64_t row, int round) {
    return row * kRowKeys + static_cast<std::uint64_t>(round) * keys;
  };
  report.run({.name = "contexts",
              .what = "put with the context of what is there, against a put that leaves a sibling",
              .goal = 1 / 1.1,
              .floor_name = "blind put",
              .floor = [=](int round) { return puts(first_key(3, round), FlowId{}); },
              .store = [=](int round) { return puts(first_key(4, round), kFlow); }});
}

void run_durability_row(Report& report, const Store& store) {
  if (!report.wants("durability_os")) return;
  NodeOptions options;
  options.durability = Durability::os;
  const FilledStore os(options);
  const std::uint64_t puts = report.options().count(60'000);
  report.run({.name = "durability_os",
              .what = "put as above; durability os against group",
              .floor_name = "group",
              .floor = rounds_of(store, LoadKind::kPut, puts),
              .store = rounds_of(os.store, LoadKind::kPut, puts)});
}

/// What Merkle trees cost a put on real nodes, where each compares them with the others all along.
void run_put_trees_row(Report& report) {
  if (!report.wants("put_trees")) return;
  NodeOptions options;
  // Not the nodes of the other rows: they have more keys by now.
  const FilledStore with(options);
  options.protocol.anti_entropy.is_on = false;
  const FilledStore without(options);
  const std::uint64_t puts = 4'000;
  report.run({.name = "put_trees",
              .what = "put as above, with Merkle trees against without",
              .floor_name = "no trees",
              .floor = rounds_of(without.store, LoadKind::kPut, puts),
              .store = rounds_of(with.store, LoadKind::kPut, puts),
              .round_factor = kShortRounds});
}

/// What it costs that all connections are encrypted.
void run_tls_rows(Report& report, const Store& store) {
  if (!report.wants_any({"put_tls", "get_tls"})) return;
  const TempDirectory certificates;
  const auto authority = make_authority("bench", 1);
  const auto own = authority ? make_certificate(*authority, "n", true, 1) : authority;
  require(own.has_value(), "no certificates");
  std::ofstream(certificates.path() + "/ca.crt") << authority->certificate;
  std::ofstream(certificates.path() + "/tls.crt") << own->certificate;
  std::ofstream(certificates.path() + "/tls.key") << own->key;
  NodeOptions options;
  options.tls = certificates.path();
  const FilledStore encrypted(options);
  const auto row = [&](LoadKind kind, const std::string& verb, std::uint64_t count) {
    report.run({.name = verb + "_tls",
                .what = verb + " as above, with TLS against without",
                .floor_name = "no TLS",
                .floor = rounds_of(store, kind, count),
                .store = rounds_of(encrypted.store, kind, count)});
  };
  row(LoadKind::kPut, "put", report.options().count(60'000));
  row(LoadKind::kGet, "get", report.options().count(120'000));
}

void run_cold_row(Report& report, const FilledStore& nodes) {
  if (!report.wants("get_cold") && !report.wants("put_cold")) return;
  NodeOptions options;
  options.protocol.objects.cache_bytes = 1u << 20;
  const FilledStore cold(options);
  const auto row = [&](LoadKind kind, const std::string& name, std::uint64_t count) {
    report.run({.name = name,
                .what = "as above, with one key in twenty in the object cache against all",
                .floor_name = "all cached",
                .floor = rounds_of(nodes.store, kind, count),
                .store = rounds_of(cold.store, kind, count)});
  };
  row(LoadKind::kPut, "put_cold", report.options().count(60'000));
  row(LoadKind::kGet, "get_cold", report.options().count(120'000));
}

}  // namespace

void run_cluster_rows(Report& report) {
  if (!report.wants_any({"put", "put_blind", "get", "get_session", "put_cold", "get_cold",
                         "put_3_clients", "get_3_clients", "put_many", "get_many", "latency_put",
                         "latency_get", "contexts", "durability_os", "put_trees", "put_tls",
                         "get_tls"})) {
    return;
  }
  const FilledStore nodes;
  run_rate_rows(report, nodes);
  run_cold_row(report, nodes);
  run_latency_rows(report, nodes.store);
  const BenchOptions& options = report.options();
  for (const LoadKind kind : {LoadKind::kPut, LoadKind::kGet}) {
    const std::uint64_t count = options.count(kind == LoadKind::kPut ? 60'000 : 120'000);
    run_three_clients_row(report, nodes, kind, count);
    run_many_row(report, nodes.store, kind, count);
  }
  run_durability_row(report, nodes.store);
  run_put_trees_row(report);
  run_tls_rows(report, nodes.store);
  run_context_row(report, nodes.store);
}

}  // namespace dynakv::bench
