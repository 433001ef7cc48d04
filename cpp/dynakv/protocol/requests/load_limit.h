// How many requests a node takes on at a time.
//
// A node that takes on more than it can do is of no use to anybody: each request waits for the
// others until its client has given up, and all work is in vain. So the node measures how long
// requests take, and refuses further ones while they take too long.
//
// No request needs a clock of its own: by Little's law, the mean time that requests take is the
// mean number in flight, divided by how many end in a second.
//
// Invariant 1: fewer than AdmissionOptions::in_flight_min are never too many, unless in_flight_max
// is less.
#pragma once

#include <cstddef>
#include <cstdint>

#include "dynakv/base/time.h"
#include "dynakv/protocol/config/options.h"

namespace dynakv {

class LoadLimit {
 public:
  explicit LoadLimit(const AdmissionOptions& options)
      : options_(options), limit_(options.in_flight_max) {}

  /// Whether another request may come while so many are in flight.
  bool has_room(Instant now, std::size_t in_flight);
  /// It came, and is in flight until it has its reply.
  void note_admitted(std::size_t count = 1) { admitted_count_ += count; }

 private:
  void adapt(Instant now, std::size_t in_flight);

  const AdmissionOptions& options_;
  std::size_t limit_;
  std::uint64_t admitted_count_ = 0;
  Instant last_look_;
  /// Since the last change of the limit: how long all requests have waited, together.
  Instant begun_;
  Duration waited_;
  /// How many had ended by then.
  std::uint64_t ended_before_ = 0;
};

}  // namespace dynakv
