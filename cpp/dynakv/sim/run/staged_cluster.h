// A cluster in which a schedule arranges the faults around one key.
//
// A schedule is a list of events, such as "crash:B move:DEF finish". The letters name nodes. A, B
// and C first own the key, D to G are further members, and X, Y and Z join when an event names
// them. The nodes keep Merkle trees, but anti-entropy waits longer than any schedule.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "dynakv/sim/run/scenario.h"

namespace dynakv {

inline constexpr Duration kScheduleStepTime = seconds(3);
inline constexpr Duration kScheduleWaitMax = seconds(120);
inline constexpr const char* kStagedKey = "k";

class StagedCluster {
 public:
  using Nodes = std::vector<int>;
  using Handler = std::function<void(const std::string& event, const Nodes& nodes)>;

  StagedCluster(std::uint64_t seed, BytesView name, Bytes bucket,
                const std::function<void(SimulationOptions&)>& adjust);

  Scenario& scenario() { return scenario_; }
  Slot slot() const { return hashes_of(bucket_, kStagedKey).slot(); }
  Layout layout() const { return *simulation_.newest_layout(); }

  /// Gives each event to the handler, which passes those that it does not know to perform().
  void play(std::string_view events, const Handler& handler);
  /// A fault, a repair, a wait or a change of the layout.
  void perform(const std::string& event, const Nodes& nodes);
  void propose(const Result<Layout>& next);
  /// Stores the key's object as if a coordinator had reached only this owner. False if it is down.
  bool plant(int node, const Object& object);
  /// Ends all faults, and waits for recoveries and moves.
  void heal_all();

 private:
  int host(char letter);
  void harm(const std::string& event, int node);
  bool change_layout(const std::string& event, const Nodes& nodes);
  /// Only the key's slot gets other owners.
  Layout with_owners(const Nodes& owners) const;
  void await_recovery(bool awaits_move);

  Bytes bucket_;
  Scenario scenario_;
  Simulation& simulation_ = scenario_.simulation();
  std::map<char, int> hosts_;
};

/// The schedule with one to four of these further events at random places. An event that ends with
/// a colon gets a node.
std::string disturbed_schedule(std::string_view events, const std::vector<std::string>& further,
                               Random& random);

}  // namespace dynakv
