// How many requests a node takes on at a time, and whose.
//
// A node that takes on more than it can do is of no use to anybody: each request waits for the
// others until its client has given up, and all work is in vain. So while its own thread, disk or
// links are saturated, the node measures how long requests take, and refuses further ones if that
// is too long. Requests that wait for other nodes are no load, and only their memory bounds them.
//
// No request needs a clock of its own: by Little's law, the mean time that requests take is the
// mean number in flight, divided by how many end in a second.
//
// At a limit, small requests of *modest* senders still pass (LoadShares). They have an allowance,
// and the more modest one is, the more of it it may use.
//
// Invariant 1: fewer than AdmissionOptions::in_flight_min are never too many, unless in_flight_max
// is less.
// Invariant 2: modest senders exceed in_flight_max and in_flight_bytes_max by at most a quarter.
#pragma once

#include <cstddef>
#include <cstdint>

#include "dynakv/base/time.h"
#include "dynakv/protocol/config/options.h"
#include "dynakv/protocol/machine/sync_times.h"
#include "dynakv/protocol/requests/admission/load_shares.h"

namespace dynakv {

/// What a node has taken on and not finished.
struct InFlight {
  /// Those that wait for their reply in any machine.
  std::size_t requests = 0;
  /// See AdmissionOptions::in_flight_bytes_max.
  std::size_t bytes = 0;
  /// When they were counted, for admit().
  Instant at;
};

class LoadLimit {
 public:
  /// A request, or a batch of gets.
  struct Demand {
    Origin origin;
    BytesView keyspace;
    std::size_t count = 1;
    std::size_t bytes = 0;
  };
  enum class Answer : std::uint8_t { admitted, too_many_requests, too_many_bytes };

  LoadLimit(const AdmissionOptions& options, const SyncTimes& syncs)
      : options_(options), syncs_(syncs), limit_(options.in_flight_max) {}

  Answer judge(const Demand& demand, const InFlight& in_flight);
  /// It came, and is in flight until it has its reply.
  void note_admitted(std::size_t count = 1) { admitted_count_ += count; }
  /// Call it with all that a step sends.
  void note_replies(Outbox& out);
  /// The node's thread has waited for input for so long.
  void note_idle(Duration time) { idle_ = idle_ + time; }
  /// A link to a member has more data than it can carry at once.
  void note_transfer() { has_transferred_ = true; }
  LoadShares& shares() { return shares_; }
  /// The cost of the requests that arrive in a second.
  std::uint32_t arrival_rate(Instant now) const;

 private:
  void adapt(Instant now, std::size_t in_flight);
  bool is_saturated(Instant now) const;
  /// Whether the request passes although a limit is reached.
  bool spares(const Demand& demand, std::size_t modesty, const InFlight& in_flight);

  const AdmissionOptions& options_;
  const SyncTimes& syncs_;
  LoadShares shares_;
  std::size_t limit_;
  std::uint64_t admitted_count_ = 0;
  Instant last_look_;
  /// Since the last change of the limit: how long all requests have waited, together.
  Instant begun_;
  Duration waited_;
  Duration idle_;
  std::uint64_t arrived_cost_ = 0;
  std::size_t spared_count_ = 0;
  bool has_transferred_ = false;
  /// Requests that wait fill the node, and work does not.
  bool is_crowded_ = false;
  /// How many had ended by then.
  std::uint64_t ended_before_ = 0;
  std::uint64_t ended_at_decay_ = 0;
  std::uint32_t arrival_rate_ = 0;
};

}  // namespace dynakv
