// I46: one application's puts wait for all owners, one of which is sick. Another application, with
// default options and few requests, is served promptly meanwhile.
#include <string>
#include <vector>

#include "dynakv/sim/run/scenario.h"

namespace dynakv {
namespace {

constexpr int kNoisyClientCount = 3;
constexpr int kModestClient = kNoisyClientCount;
constexpr Duration kNoisyTime = seconds(4);
/// By then the modest client avoids the sick node.
constexpr Duration kAvoidedAfter = seconds(2);
/// Less than the first pause after a refusal.
constexpr Duration kModestLatencyMax = milliseconds(20);

void draw_request_limit(Random& random, SimulationOptions& options) {
  if (random.chance(1, 2)) options.protocol.admission.in_flight_max = 100 + random.below(100);
}

class NeighboursRun {
 public:
  explicit NeighboursRun(std::uint64_t seed)
      : scenario_(seed, "neighbours", 4, kNoisyClientCount + 1, draw_request_limit) {}

  std::vector<Violation> run() {
    const bool is_paused = scenario_.random().chance(1, 2);
    is_paused ? simulation_.pause(0) : simulation_.set_disk_delay(0, kHungDisk);
    scenario_.set_situation(is_paused ? "one is paused" : "one has a hung disk");
    // In the same bucket, only the clients tell the two apart.
    const Bytes noisy_bucket(scenario_.random().chance(1, 2) ? "audit" : kDefaultBucket);
    for (int i = 0; simulation_.now() < begun_ + kNoisyTime; ++i) {
      simulation_.run_for(exponential(scenario_.random(), milliseconds(1)));
      const Bytes key = "k" + std::to_string(i);
      i % 40 == 0 ? start_modest(key) : start_noisy(i % kNoisyClientCount, noisy_bucket, key);
    }
    const bool has_usual_limit =
        simulation_.options().protocol.admission.in_flight_max == AdmissionOptions().in_flight_max;
    if (has_usual_limit && refused_count() != 0) {
      scenario_.report("I46", "healthy nodes have refused requests that only waited");
    }
    scenario_.heal();
    scenario_.finish_all();
    return scenario_.take_violations();
  }

 private:
  void start_noisy(int client, const Bytes& bucket, const Bytes& key) {
    const OperationOptions all{.quorum = QuorumSize::all(), .mode = QuorumMode::strict};
    scenario_.start(client,
                    WriteOperation{.bucket = bucket, .key = key, .value = "v", .options = all});
  }

  void start_modest(const Bytes& key) {
    const Bytes bucket(kDefaultBucket);
    const OperationOptions options{.accepts_one_owner = true};
    AnyOperation operation = GetOperation{bucket, key, options};
    if (scenario_.random().chance(1, 2)) {
      operation = WriteOperation{.bucket = bucket, .key = key, .value = "v", .options = options};
    }
    scenario_.start(
        kModestClient, std::move(operation),
        [this, sent = simulation_.now()](const Body& outcome) { check(sent, outcome); });
  }

  void check(Instant sent, const Body& outcome) {
    const Duration took = simulation_.now() - sent;
    if (const auto* error = get_if<ErrorReply>(&outcome)) {
      scenario_.report("I46", "a modest request failed: " + error->error.message);
    } else if (sent - begun_ >= kAvoidedAfter && took >= kModestLatencyMax) {
      scenario_.report("I46",
                       "a modest request took " + std::to_string(took.milliseconds()) + " ms");
    }
  }

  std::uint64_t refused_count() {
    std::uint64_t count = 0;
    for (int node = 1; node < simulation_.node_count(); ++node) {
      count += simulation_.node(node).core().counters().at("refused");
    }
    return count;
  }

  Scenario scenario_;
  Simulation& simulation_ = scenario_.simulation();
  Instant begun_ = simulation_.now();
};

}  // namespace

std::vector<Violation> check_neighbours(std::uint64_t seed) { return NeighboursRun(seed).run(); }

}  // namespace dynakv
