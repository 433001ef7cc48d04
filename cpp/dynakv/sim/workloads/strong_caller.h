// Starts requests to strong buckets, and passes each outcome to a continuation.
#pragma once

#include <functional>
#include <map>
#include <utility>

#include "dynakv/sim/oracle/oracle.h"
#include "dynakv/sim/workloads/strong_history.h"

namespace dynakv {

class StrongCaller {
 public:
  using Continuation = std::function<void(const checks::StrongCall& call, const Body& outcome)>;

  /// All must outlive it, and it must outlive the simulation's last step.
  StrongCaller(const Plan& plan, Simulation& simulation, Oracle& oracle)
      : plan_(plan), simulation_(simulation), oracle_(oracle) {}

  void start(int client, SimOperation operation, Continuation then);
  /// True when the reply is that of one of its operations.
  bool take(const Reply& reply);
  bool is_idle() const { return pending_.empty(); }
  /// Runs `action` after a random time of at most `longest`, unless the faults have ended by then.
  void later(Duration longest, std::function<void()> action);

  /// Differs from all earlier ones.
  std::uint64_t unique_number() { return ++number_; }
  Random& random() { return random_; }
  checks::StrongHistory& history() { return history_; }
  void report(const std::string& detail) { oracle_.report("I36", detail); }
  /// Of the last request that failed.
  const std::string& last_error() const { return last_error_; }
  /// For all later requests, instead of the client's.
  void set_timeout(Duration timeout) { timeout_ = timeout; }

 private:
  const Plan& plan_;
  Simulation& simulation_;
  Oracle& oracle_;
  Random random_ = Random(plan_.seed).stream("strong operations");
  Duration timeout_ = plan_.simulation.client.timeout;
  checks::StrongHistory history_;
  std::map<OperationId, std::pair<checks::StrongCall, Continuation>> pending_;
  std::uint64_t number_ = 0;
  std::string last_error_;
};

/// The plain value and the version of an object that a client has received; empty and 0 if absent.
std::pair<Bytes, std::uint64_t> strong_value_of(BytesView object);

}  // namespace dynakv
