// What Redis and HTTP clients did to the keys of one `crdt` bucket, and the check of that history.
//
// A request is a list of accesses to *cells*: a plain key, a field of a hash, or a member of a set.
// The checks do not know through which protocol an access came, so each checks the other's writes.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "dynakv/sim/oracle/oracle.h"
#include "dynakv/sim/workloads/typed_history.h"

namespace dynakv::frontend_sim {

using AccessOutcome = checks::TypedRecord::Outcome;

/// The first letter of a key says how clients use it.
enum class KeyUse : char {
  /// Overwritten and deleted. Each value is written once.
  string = 's',
  hash = 'h',
  /// A present member has the empty value.
  set = 't',
  /// Written once, with a TTL.
  expiring = 'e',
  /// Only appended to. Each suffix is unique, and ends with its only comma.
  log = 'a',
  /// The n-th increment adds 4^n (sim/workloads/typed_history.h).
  counter = 'c',
  hash_of_counters = 'm',
  /// A counter that is used only in a healthy cluster.
  healthy_counter = 'l',
};

inline KeyUse use_of(BytesView key) { return static_cast<KeyUse>(key.front()); }

struct Access {
  enum class Kind : std::uint8_t { read, write, remove, append, increment };

  Kind kind = Kind::read;
  Bytes key;
  /// The field or member; empty for a plain key.
  Bytes element;
  /// What was written or appended, what a read returned, or the sum after an increment.
  std::optional<Bytes> value;
  /// Of an increment.
  std::int64_t amount = 0;
  Duration ttl;
  /// A connection's accesses to one key take effect in the order of their numbers.
  int connection = 0;
  std::size_t number = 0;
  /// When the last byte of its request was sent, and when the acknowledgement had been read.
  Instant begun;
  Instant ended = Instant::far_future();
  /// A request that was never sent completely has failed.
  AccessOutcome outcome = AccessOutcome::failed;
  /// A removal that reports no change says nothing about what later reads find.
  bool found_nothing = false;
  /// A look at all disks, which reflects every acknowledged write whatever the quorums are.
  bool is_of_disks = false;
};

/// Requests refer to its elements.
using AccessHistory = std::deque<Access>;

struct HistoryRules {
  /// Every read quorum includes a replica of each write that was acknowledged before.
  bool do_quorums_intersect = false;
  std::function<checks::WallRange(Instant)> walls_at;
};

/// Checks I13, I30, I31, I32 and I34, and returns the first violation in each cell. It leaves out
/// healthy counters.
std::vector<Violation> check_accesses(const AccessHistory& history, const HistoryRules& rules);

}  // namespace dynakv::frontend_sim
