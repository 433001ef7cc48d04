// I48: clients that each talk to their own node race for names, and then for updates of one state,
// while links break and nodes stop. Each race has at most one winner.
#include <algorithm>
#include <string>
#include <vector>

#include "dynakv/protocol/messages/client/write_reply.h"
#include "dynakv/sim/run/scenario.h"

namespace dynakv {
namespace {

constexpr int kRivalCount = 3;
constexpr int kRaceCount = 40;

struct Race {
  Bytes key;
  bool is_for_name = false;
  std::vector<Bytes> winners;
};

class OneWinnerRun {
 public:
  explicit OneWinnerRun(std::uint64_t seed) : scenario_(seed, "one winner", 6, 1) {}

  std::vector<Violation> run() {
    for (int node = 0; node < kRivalCount; ++node) {
      simulation_.add_client({}, {.prefer = simulation_.node(node).name()}, &simulation_.layout());
    }
    std::vector<Object> states;
    for (int i = 0; i < kRaceCount; ++i) {
      const Race& race = races_.emplace_back(Race{"k" + std::to_string(i), i % 2 == 0});
      if (!race.is_for_name) scenario_.perform(0, put_of(race, "first"));
      states.push_back(scenario_.read_all(Bytes(kDefaultBucket), race.key));
    }
    scenario_.set_situation(has_one_broken_link_ ? "a link is broken" : "faults come and go");
    if (has_one_broken_link_) simulation_.partition({0}, {1});
    simulation_.run_for(seconds(10));
    for (std::size_t i = 0; i < races_.size(); ++i) {
      if (!has_one_broken_link_ && i % 4 == 0) {
        scenario_.after(scenario_.up_to(milliseconds(3)), [this] { change_faults(); });
      }
      begin(races_[i], states[i]);
      simulation_.run_for(scenario_.up_to(seconds(2)));
    }
    simulation_.run_for(seconds(1));
    scenario_.finish_all();
    scenario_.heal();
    for (const Race& race : races_) check(race);
    return scenario_.take_violations();
  }

 private:
  static WriteOperation put_of(const Race& race, Bytes value) {
    return {.bucket = Bytes(kDefaultBucket), .key = race.key, .value = std::move(value)};
  }

  void change_faults() {
    const int count = simulation_.node_count();
    const int node = scenario_.pick(count);
    const int other = (node + 1 + scenario_.pick(count - 1)) % count;
    if (scenario_.random().chance(1, 2)) simulation_.heal();
    switch (scenario_.pick(5)) {
      case 0:
        if (!simulation_.node(node).is_running()) return;
        simulation_.crash(node, scenario_.random().chance(1, 2));
        return scenario_.after(scenario_.up_to(seconds(1)), [this, node] {
          DYNAKV_CHECK(simulation_.restart(node).has_value());
        });
      case 1:
        return simulation_.reset_connection(node,
                                            simulation_.host_of_client(1 + other % kRivalCount));
      case 2:
        return simulation_.partition({node}, {other}, scenario_.random().chance(1, 2));
      default:
        break;
    }
    std::vector<int> here;
    std::vector<int> there;
    for (const int each : simulation_.node_hosts()) {
      (scenario_.random().chance(1, 2) ? here : there).push_back(each);
    }
    simulation_.partition(here, there);
  }

  void begin(Race& race, const Object& state) {
    for (int client = 1; client <= kRivalCount; ++client) {
      const Bytes value = "v" + std::to_string(client);
      WriteOperation put = put_of(race, value);
      put.precondition = Precondition::if_absent;
      if (!race.is_for_name) put = Scenario::conditional_put({put.bucket, put.key}, state, value);
      if (has_small_quorums_) put.options.prior_quorum = QuorumSize::from_number(1);
      const auto note = [&race, value](const Body& outcome) {
        if (holds_alternative<WriteReply>(outcome)) race.winners.push_back(value);
      };
      scenario_.after(scenario_.up_to(microseconds(500)),
                      [this, client, put, note] { scenario_.start(client, put, note); });
    }
  }

  void check(const Race& race) {
    const std::vector<Bytes> values =
        Scenario::values_of(scenario_.read_all(Bytes(kDefaultBucket), race.key));
    if (race.winners.size() > 1) {
      scenario_.report("I48",
                       race.key + " has " + std::to_string(race.winners.size()) + " winners");
    } else if (!race.winners.empty() && std::ranges::count(values, race.winners.front()) == 0) {
      scenario_.report("I1", race.key + " lacks its winner's value");
    } else if (!race.is_for_name && values.empty()) {
      scenario_.report("I48", "the losers have removed every value of " + race.key);
    } else if (race.is_for_name && has_one_broken_link_ && values != race.winners) {
      scenario_.report("I48", race.key + " keeps the value of a loser");
    }
  }

  Scenario scenario_;
  Simulation& simulation_ = scenario_.simulation();
  const bool has_one_broken_link_ = scenario_.random().chance(1, 3);
  /// The read before a write then misses rivals, also on the other side of a partition.
  const bool has_small_quorums_ = scenario_.random().chance(1, 2);
  std::vector<Race> races_;
};

}  // namespace

std::vector<Violation> check_one_winner(std::uint64_t seed) { return OneWinnerRun(seed).run(); }

}  // namespace dynakv
