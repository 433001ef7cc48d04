#include "bench/workloads.h"

#include <algorithm>
#include <array>
#include <iterator>

#include "dynakv/adapters/wire/wire_codec.h"
#include "dynakv/sim/cluster/simulation.h"
#include "dynakv/sim/run/run.h"
#include "bench/core_pump.h"
#include "bench/measure.h"
#include "bench/samples.h"

namespace dynakv::bench {
namespace {

/// Nodes of which each gossips with the others.
constexpr int kIdleNodes = 20;

enum class Verb { put, get, multi_get };

/// Through NodeCore on memory, by clients that have seen what they replace.
template <int kNodes, Verb kVerb, bool kHasTrees = true>
void pump(std::uint64_t count) {
  ProtocolOptions protocol;
  protocol.anti_entropy.is_on = kHasTrees;
  CorePump nodes(kNodes, protocol);
  nodes.run_puts(kCoreKeys);
  if (kVerb == Verb::put) {
    nodes.run_puts(count);
  } else if (kVerb == Verb::multi_get) {
    nodes.run_multi_gets(count);
  } else {
    nodes.run_gets(count);
  }
}

void join(std::uint64_t count) {
  const Object older = object_of(3, 100);
  const Object newer = after_one_write(older);
  for (std::uint64_t i = 0; i < count; ++i) {
    Object joined = newer;
    joined.join(older);
    keep(joined);
  }
}

void encode(std::uint64_t count) {
  const Message message = replica_put();
  Bytes out;
  for (std::uint64_t i = 0; i < count; ++i) {
    out.clear();
    if (!encode_message(message, out)) require(false, "encode");
    keep(out);
  }
}

void decode(std::uint64_t count) {
  Bytes frame;
  require(encode_message(replica_put(), frame), "encode");
  FrameReader reader;
  reader.accept(Sender::member);
  for (std::uint64_t i = 0; i < count; ++i) decode_once(reader, frame);
}

/// Gossip, and all else that goes on without any client.
void idle_second(std::uint64_t count) {
  Simulation simulation({.node_count = kIdleNodes, .seed = 1});
  require(simulation.run_until([&] { return simulation.all_ready(); }, seconds(60)), "no cluster");
  simulation.run_for(seconds(static_cast<std::int64_t>(count)));
}

/// A whole run of the simulator, with its faults and its oracle.
void simulated_seed(std::uint64_t count) {
  for (std::uint64_t i = 0; i < count; ++i) {
    require(run_plan(draw_plan(1, {})).kind == RunKind::clean, "the simulated run failed");
  }
}

struct Work {
  const char* name;
  void (*run)(std::uint64_t count);
};

constexpr std::array kWorkloads = {
    Work{"put_n1", pump<1, Verb::put>},
    Work{"get_n1", pump<1, Verb::get>},
    Work{"put_n3", pump<3, Verb::put>},
    Work{"get_n3", pump<3, Verb::get>},
    Work{"multi_get_n3", pump<3, Verb::multi_get>},
    Work{"put_n3_without_trees", pump<3, Verb::put, false>},
    Work{"join", join},
    Work{"encode", encode},
    Work{"decode", decode},
    Work{"idle_second", idle_second},
    Work{"simulated_seed", simulated_seed},
};

}  // namespace

std::vector<std::string> workload_names() {
  std::vector<std::string> names;
  for (const Work& workload : kWorkloads) names.emplace_back(workload.name);
  return names;
}

bool run_workload(const std::string& name, std::uint64_t count) {
  const auto found = std::find_if(kWorkloads.begin(), kWorkloads.end(),
                                  [&](const Work& workload) { return workload.name == name; });
  if (found == kWorkloads.end()) return false;
  found->run(count);
  return true;
}

}  // namespace dynakv::bench
