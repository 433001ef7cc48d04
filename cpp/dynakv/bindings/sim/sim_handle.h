// SimHandle: a simulation as Python holds it.
//
// The simulation runs on the calling thread and keeps the interpreter lock. It never calls Python
// itself: it notes the number of an action that is due, and between two events the Python side is
// told to run it. So an action may use the simulation like any other caller.
//
// Everything that changes the simulation goes through apply() or start(), so that fork() can do it
// again. Each operation is kept with its reply: the history.
#pragma once

#include <pybind11/pybind11.h>

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "dynakv/bindings/common/layout_view.h"
#include "dynakv/bindings/sim/sim_log.h"
#include "dynakv/sim/cluster/simulation.h"

namespace dynakv {

class SimHandle {
 public:
  explicit SimHandle(SimulationOptions options);
  SimHandle(const SimHandle&) = delete;
  SimHandle& operator=(const SimHandle&) = delete;

  Simulation& simulation() { return simulation_; }
  /// The newest one that any node has had when somebody asked.
  const std::shared_ptr<LayoutView>& layout();

  /// Makes a call that changes the simulation, and keeps it to be made again on a fork.
  void apply(SimCall call);
  /// The client knows the newest layout, as if it had just connected.
  int add_client(const std::string& datacenter, const ClientOptions& options);
  /// `on_end` is called with the reply, which may be at once. A fork does not call it.
  OperationId start(int client, Operation operation, std::function<void()> on_end);
  void cancel(int client, OperationId operation);
  /// As that client knows it.
  WallTime cluster_time_of(int client);
  void await_change(int client, WatchWait wait, std::function<void()> on_end);
  /// By operation: number i has OperationId i + 1.
  const std::vector<SimRecord>& records() const { return records_; }
  const SimRecord& record(OperationId operation) const {
    return records_[static_cast<std::size_t>(operation) - 1];
  }

  SimSnapshot snapshot();
  /// Makes every call of the snapshot again, on a new simulation; takes as long as the run did.
  /// Actions are not called again; the calls that they made are. Throws InternalError when the runs
  /// differ. A signal ends it.
  static std::shared_ptr<SimHandle> fork(const SimSnapshot& snapshot);

  /// Runs until `condition` holds or virtual time reaches `until`; returns whether it holds. A
  /// signal ends it.
  bool run(Instant until, const std::function<bool()>& condition);
  /// An event loop has something to do.
  void wake() { is_woken_ = true; }
  /// Runs until wake() has been called or an action has run, since the last return.
  void run_until_woken(Instant until);
  /// Runs one event and what is due after it, if there is one before `until`.
  bool step(Instant until);
  /// Has the Python side run action `number` at `when`.
  void at(Instant when, std::uint64_t number);
  /// A weak reference to what runs the actions: called with their numbers.
  void set_runner(pybind11::object runner) { runner_ = std::move(runner); }

 private:
  void run_due();
  void begin(int client, Operation operation);
  void note_reply(int client, const Reply& reply);

  Simulation simulation_;
  SimLog log_;
  std::vector<SimRecord> records_;
  std::shared_ptr<LayoutView> layout_;
  pybind11::object runner_;
  std::vector<std::uint64_t> due_;
  std::uint64_t steps_ = 0;
  std::map<OperationId, std::function<void()>> on_reply_;
  std::multimap<WatchId, std::function<void()>> on_woken_;
  bool is_woken_ = false;
};

}  // namespace dynakv
