#include "bench/client_load.h"

#include <algorithm>
#include <cstdio>
#include <limits>

#include "bench/replicas.h"
#include "bench/store_load.h"

namespace dynakv::bench {
namespace {

/// As many operations are submitted together as a pipeline of the other stores holds.
constexpr int kPipelineDepth = 64;

StoreLoad pass_over_all(LoadKind kind, std::uint64_t keys) {
  StoreLoad load{.flow = FlowId{1}, .batch = kPipelineDepth};
  load.load.kind = kind;
  load.load.operations = load.load.keys = keys;
  load.load.distribution = KeyOrder::kSequential;
  load.load.in_flight = 8 * kPipelineDepth;
  return load;
}

}  // namespace

void run_client_load(std::span<const std::string> arguments) {
  require(arguments.size() > 4, "usage: --drive fill|put|get IN_FLIGHT SECONDS KEYS HOST:PORT...");
  const std::string& verb = arguments[0];
  const std::uint64_t keys = std::stoull(arguments[3]);
  const auto client =
      good(Client::connect({arguments.begin() + 4, arguments.end()}, {}, kPatience), "no client");
  // Without their contexts, the puts would add siblings.
  if (verb == "put") (void)drive(*client, pass_over_all(LoadKind::kGet, keys));

  StoreLoad load = pass_over_all(verb == "get" ? LoadKind::kGet : LoadKind::kPut, keys);
  std::puts("ready");
  std::fflush(stdout);
  const double begun = wall_seconds_now();
  if (verb != "fill") {
    load.load.operations = std::numeric_limits<std::uint64_t>::max();
    load.load.distribution = KeyOrder::kUniform;
    load.load.seed = static_cast<std::uint64_t>(begun * 1e3);
    load.load.in_flight = std::stoi(arguments[1]);
    load.batch = static_cast<std::size_t>(std::min(load.load.in_flight, kPipelineDepth));
    load.until = begun + std::stod(arguments[2]);
    if (verb == "get") load.flow = {};
  }
  const auto done = static_cast<double>(drive(*client, load));
  std::printf("%.1f\n", done / (wall_seconds_now() - begun));
  std::fflush(stdout);
}

}  // namespace dynakv::bench
