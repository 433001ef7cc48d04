// Object: what is stored under a key: a context and the siblings that are alive.
//
// A `siblings` object keeps every concurrent value, each under the explicit dot of the put that
// wrote it. An `lww` object keeps one value or one deletion: the one with the highest
// (timestamp, dot). In a `crdt` or `strong` object each sibling is an entry (entry.h).
//
// Invariants: 1. siblings are sorted by dot, each dot once; 2. every sibling's dot is covered by
// the context; 3. join is commutative, associative, idempotent, and equal objects have equal bytes
// (I6); 4. no operation but put makes a dot (I4). An object without siblings is a tombstone.
// Source: DESIGN §4; [DVV]. Departs from Dynamo §4.4: dots instead of plain vector clocks, so two
// clients that read and write in turn never make more than two siblings (I8, B9).
#pragma once

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "dynakv/base/bytes.h"
#include "dynakv/domain/object/context.h"
#include "dynakv/domain/object/hybrid_clock.h"
#include "dynakv/domain/object/write_id.h"

namespace dynakv {

/// One value as its writer gave it.
struct Payload {
  Bytes value;
  /// In a bucket with siblings, it may include stamps (field_stamps.h).
  Bytes content_type;
  HybridTime written_at;
  /// Calendar milliseconds after which the value is gone; 0 = never.
  std::int64_t expires_at_ms = 0;
  /// Chosen by the client (write_id.h). Siblings that share it are copies of one write and are
  /// shown once (I13). 0 = none.
  std::uint64_t write_id = 0;

  bool is_expired(WallTime wall) const {
    return expires_at_ms != 0 && expires_at_ms <= wall.milliseconds;
  }

  bool operator==(const Payload&) const = default;
};

struct Sibling {
  Dot dot;
  Payload payload;
  /// Only in a register: this "value" is a deletion.
  bool deleted = false;

  bool operator==(const Sibling&) const = default;
};

/// The values are stored. domain/object/object_kinds.h defines the behaviour of each kind.
enum class ObjectKind : std::uint8_t { siblings = 0, last_write_wins = 1, crdt = 2, strong = 3 };

/// In the context of a `strong` object, this actor's counter is the stamp that orders its versions.
inline constexpr ActorId kStampActor{2};
inline std::uint64_t stamp_in(const Context& context) {
  return context.highest_counter_of(kStampActor);
}

class Object {
 public:
  explicit Object(ObjectKind kind = ObjectKind::siblings) : kind_(kind) {}

  /// Rebuilds a decoded object. Nothing when an invariant of the type does not hold.
  static std::optional<Object> from_parts(ObjectKind kind, Context context,
                                          std::vector<Sibling> siblings);

  /// A put that had seen `seen`: drops the siblings that `seen` covers and adds the new one.
  /// REQUIRES: `dot` is fresh and the highest of its actor, here and in `seen`. When a client knows
  /// more of the actor than this node does, a new actor is minted first (DESIGN §4).
  void put(const Context& seen, const Dot& dot, Payload payload);

  /// A delete that had seen `seen`: what it had not seen survives (observed-remove). This is also
  /// right for an absent key, since its values may arrive later. REQUIRES: the kind is causal.
  void remove(const Context& seen);

  /// A register's deletion is a write with a timestamp and a dot. REQUIRES: last_write_wins.
  void put_deletion(const Dot& dot, HybridTime at, std::uint64_t write_id);

  /// Erases the siblings whose flag is set, and adds new ones. REQUIRES: the kind is causal; there
  /// is a flag for each sibling; the new dots are fresh, ascending, and of one actor.
  void edit(const std::vector<bool>& erased, std::vector<Sibling> added);

  /// What the attempt with this ID has left here; unknown if it has left nothing.
  StoredAttempt find_attempt(std::uint64_t id) const;
  /// Drops the siblings of the write's earlier attempts. With a marker, joins drop those of other
  /// replicas too. REQUIRES: the kind is causal, and this attempt has just stored a sibling.
  void void_earlier_attempts(std::uint64_t id, bool adds_marker);

  /// The least upper bound of both. REQUIRES: the same kind.
  void join(const Object& other);

  /// Drops the values that have expired and keeps their dots in the context, so that they cannot
  /// come back (B20). An expired register becomes a deletion with the same stamp and dot. Returns
  /// how many values were dropped. A `crdt` object gets no reset marks for the entries that it
  /// loses, so the result is only for readers.
  std::size_t expire(WallTime wall);

  /// Makes the context cover the siblings and nothing that is gone. REQUIRES: the kind is causal,
  /// and no other copy, stored or on its way, holds an event that only the old context covers
  /// (Reaper).
  void shorten_context();

  ObjectKind kind() const { return kind_; }
  const Context& context() const { return context_; }
  /// Includes a register's deletion; see `live_count`.
  const std::vector<Sibling>& siblings() const { return siblings_; }
  std::vector<Sibling> take_siblings() && { return std::move(siblings_); }
  /// How many values a reader would be shown; of a `crdt` object, the entries that hold data.
  std::size_t live_count() const;
  /// True when the key was never written: there is no context and no sibling.
  bool is_absent() const { return context_.empty() && siblings_.empty(); }

  bool operator==(const Object&) const = default;

 private:
  std::size_t expire_entries(WallTime wall);
  std::size_t expire_siblings(WallTime wall);
  std::size_t expire_register(WallTime wall);
  void drop_void_siblings();
  void put_sibling(const Context& seen, Sibling&& fresh);
  void put_register(Sibling&& fresh);
  void join_siblings(const Object& other);
  void join_register(const Object& other);

  ObjectKind kind_;
  Context context_;
  std::vector<Sibling> siblings_;
};

/// An object without its values. That is enough to compare it with others, and it can be read from
/// the byte form without a copy of the values (decode_outline()).
struct ObjectOutline {
  ObjectOutline() = default;
  /// Without siblings, so far.
  ObjectOutline(ObjectKind of_kind, const Context& seen) : kind(of_kind), context(seen) {}
  /// Implicit: an object stands for its outline.
  ObjectOutline(const Object& object);

  ObjectKind kind = ObjectKind::siblings;
  Context context;
  /// Of the siblings.
  ShortList<Dot> dots;
  bool has_deletion = false;
  /// Some value has a lifetime.
  bool has_lifetime = false;
  /// Some value stays until it is replaced or deleted, or the object is a final head.
  bool has_lasting = false;
  /// Of a `crdt` object: some entry holds data, is a stub, is malformed; marks less subtotals.
  bool has_data = false;
  bool has_stubs = false;
  bool has_malformed_entry = false;
  /// Some value has field stamps.
  bool has_stamps = false;
  std::int32_t spare_marks = 0;
  /// If has_lifetime: no value expires earlier.
  std::int64_t first_expiry_ms = 0;

  void add(const Dot& dot, bool deleted, std::int64_t expires_at_ms) {
    dots.push_back(dot);
    has_deletion = has_deletion || deleted;
    add_expiry(expires_at_ms);
    has_lasting = has_lasting || (!deleted && expires_at_ms == 0);
  }
  void add_expiry(std::int64_t expires_at_ms) {
    if (expires_at_ms == 0) return;
    if (!has_lifetime || expires_at_ms < first_expiry_ms) first_expiry_ms = expires_at_ms;
    has_lifetime = true;
  }
  /// Object::expire() may change the object.
  bool hides_something() const { return has_lifetime || has_stubs; }
  /// The previous release would misread the object.
  bool needs_new_format() const { return has_stubs || has_stamps; }
  /// Follows add() for each sibling of a `crdt` object.
  void add_entry(BytesView encoded);
  bool is_absent() const { return context.empty() && dots.empty(); }
  /// Whether the invariants of Object hold.
  bool is_well_formed() const;
  /// Whether a join with any object of this context, of the same kind, would give this object.
  /// False says nothing. So a copy that is newer in all takes the old one's place, which need not
  /// be read.
  bool replaces(const Context& older) const;
  /// Whether a join with that object would leave this one as it is. Contexts alone cannot tell: a
  /// delete may leave the context as it was. A stub counts as its entry. REQUIRES: both are of one
  /// causal kind.
  bool includes(const ObjectOutline& other) const;
};

}  // namespace dynakv
