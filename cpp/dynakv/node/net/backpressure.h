// Bounds the memory that a node holds for others (I23). It drops output to slow readers, stops
// reading while too much waits for a sync, and disconnects the largest
// clients when the node stays at `in_flight_bytes_max`.
//
// Threads: the node's.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "dynakv/node/net/links.h"
#include "dynakv/node/support/node_options.h"
#include "dynakv/protocol/core/step_runner.h"

namespace dynakv {

struct BackpressureCounters {
  std::uint64_t sends_dropped = 0;
  std::uint64_t reading_pauses = 0;
  std::uint64_t connections_closed_full = 0;
};

class Backpressure {
 public:
  /// Both arguments must outlive this object.
  Backpressure(const NodeOptions& options, Links& links) : options_(options), links_(links) {}

  /// Whether so much output is queued for the peer that the message must be dropped. Counts it.
  bool drops(const NodeId& to, const Body& body);
  /// The `overloaded` error to send in place of a dropped reply; nullopt for other messages.
  static std::optional<Body> substitute_for(const Body& dropped);

  /// Pauses or resumes reading from sockets, by how much waits for a sync.
  void limit_input(const StepRunner& runner);
  bool is_input_held() const { return is_input_held_; }

  /// What the front ends hold counts towards `in_flight_bytes_max`.
  void note_frontend_bytes(std::size_t bytes) { frontend_bytes_ = bytes; }
  /// Whether the node is below `in_flight_bytes_max`. Tells the runner what the driver holds.
  bool has_capacity(StepRunner& runner);
  /// Call at the end of each turn. Disconnects clients if there has been no capacity for a while.
  void reclaim_memory(StepRunner& runner, Instant now);

  const BackpressureCounters& counters() const { return counters_; }

 private:
  const NodeOptions& options_;
  Links& links_;
  bool is_input_held_ = false;
  std::size_t frontend_bytes_ = 0;
  /// Since when every turn has ended without capacity.
  Instant full_since_ = Instant::far_future();
  BackpressureCounters counters_;
};

}  // namespace dynakv
