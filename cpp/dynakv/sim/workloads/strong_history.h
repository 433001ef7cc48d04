// What the clients of strong buckets did and saw, and its check (I36, I37).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "dynakv/base/time.h"
#include "dynakv/sim/linearizability/linearizability.h"
#include "dynakv/sim/linearizability/models.h"
#include "dynakv/sim/linearizability/partition_model.h"

namespace dynakv::checks {

using StrongItems = linearizability::PartitionModel::Items;
using StrongStep = linearizability::PartitionModel::Input;

/// How one request ended.
struct StrongCall {
  enum class End : std::uint8_t { succeeded, condition_failed, not_applied, in_doubt };

  int client = 0;
  Instant called;
  /// Of a request in doubt: the time after which no node executes it.
  Instant returned;
  End end = End::succeeded;
};

class StrongHistory {
 public:
  /// The values that are written must be unique.
  void add(const Bytes& partition, const StrongCall& call, StrongStep step);
  /// The step may happen by itself, at `earliest` or later, by a node's clock.
  void add_expiry(const Bytes& partition, Instant earliest, StrongStep step);
  /// An amount of zero is a read.
  void add_count(const Bytes& counter, const StrongCall& call, std::int64_t amount,
                 std::int64_t sum);
  void add_token(const Bytes& lock, const StrongCall& call, std::uint64_t token);

  /// Empty if the history is linearizable. `skew`: the most by which nodes' clocks differed.
  std::string check_order(Duration skew) const;
  /// Empty if each lock's tokens are distinct and rise.
  std::string check_tokens() const;

 private:
  struct Step {
    Bytes partition;
    StrongCall call;
    StrongStep step;
    bool is_expiry = false;
  };
  struct Token {
    Bytes lock;
    StrongCall call;
    std::uint64_t token = 0;
  };

  std::vector<Step> steps_;
  linearizability::History<linearizability::CounterModel> counts_;
  std::vector<Token> tokens_;
};

}  // namespace dynakv::checks
