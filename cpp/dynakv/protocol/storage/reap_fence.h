// The fence behind which tombstones are forgotten (DESIGN §7).
//
// A tombstone must outlive everything that could bring its value back: copies, hints, requests in
// flight, messages that were under way for long, backups. Reaper proves in rounds that no member
// holds any of these. What is still on the wire then is stopped here: each round has a number,
// which is the *reap epoch* of whoever took part. Every message with an object bears the epoch
// under which the object was read, and one from before the round in which its key was reaped is
// refused.
//
//   "reap"        := epoch:u64 sealed:u64
//   "forgotten/"  := context            of the tombstones that were reaped of a key
//
// Invariant 1: the epoch only grows, and is durable before anybody hears of it. Invariant 2: a node
// that has an epoch without having taken part in its round never takes part in it: the round needs
// every member, so it fails.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <set>
#include <unordered_map>
#include <vector>

#include "dynakv/base/result.h"
#include "dynakv/domain/object/context.h"
#include "dynakv/domain/object/key_ref.h"
#include "dynakv/protocol/machine/machine.h"
#include "dynakv/protocol/messages/repair/repair_parts.h"
#include "dynakv/protocol/routing/cluster_view.h"
#include "dynakv/protocol/storage/store.h"

namespace dynakv {

/// The record of what the key's reaped tombstone had seen, while there are few.
Bytes forgotten_key(const KeyRef& key);

class ReapFence {
 public:
  ReapFence(Store& store, ClusterView& view) : store_(store), view_(view) {}

  /// Errors: corruption, storage.
  Status load();

  std::uint64_t epoch() const { return view_.reap_epoch(); }
  /// The last round in which every member took part, as far as this node knows.
  std::uint64_t sealed() const { return sealed_; }

  /// Goes on from an epoch that others have reached.
  void follow(std::uint64_t epoch);
  /// Takes part in a round: of these keys there is nothing here but tombstones.
  /// REQUIRES: the round's number is greater than epoch().
  void confirm(const NodeId& leader, std::uint64_t round, KeySet keys);
  /// What this process confirmed in that round; null when it took no part.
  const KeySet* confirmed(const NodeId& leader, std::uint64_t round) const;
  /// Every member took part in the round.
  void seal(std::uint64_t round);

  /// Whether an object that was read under `epoch` may be taken in. The head of a strong partition
  /// also carries the records of its effects.
  bool admits(const KeyRef& key, BytesView object, std::uint64_t epoch) const {
    return epoch >= this->epoch() || admits_older(key, object, epoch);
  }

  /// Remembers what the key's reaped tombstone had seen: who read the key before must not think
  /// that something is missing (I12). Beyond 65,536 keys, those of a slot are remembered together.
  void note_forgotten(const KeyRef& key, const Context& context);
  /// Empty when nothing of the key was reaped.
  Context forgotten(const KeyRef& key) const;

  /// The records of these slots, for a node that takes them over. Their number is bounded.
  std::vector<ForgottenCell> forgotten_in(const std::vector<SlotRange>& slots) const;
  /// Merges a record that forgotten_in() returned on another node.
  void note_forgotten(ForgottenCell record);

 private:
  struct Round {
    NodeId leader;
    std::uint64_t number = 0;
    KeySet keys;
  };

  bool admits_older(const KeyRef& key, BytesView object, std::uint64_t epoch) const;
  bool is_reaped_since(const KeyRef& key, std::uint64_t epoch) const;
  void set_epoch(std::uint64_t epoch);
  void save();

  Store& store_;
  ClusterView& view_;
  std::uint64_t sealed_ = 0;
  /// Those that this process took part in, the latest last; their keys are known.
  std::deque<Round> rounds_;
  std::size_t key_count_ = 0;
  /// Of rounds up to this one the keys are not known: every older object is refused.
  std::uint64_t unknown_until_ = 0;
  std::unordered_map<std::uint32_t, Context> forgotten_;  // lookup only: every get asks it
  /// The keys of `forgotten_`, in the order of their slots.
  std::set<std::uint32_t> cells_;
};

}  // namespace dynakv
