// The head of a partition: the one record on whose successive states its owners agree.
//
// A partition that is a single key keeps its value in the same record. Any other keeps its items in
// records of their own, which change only by *effects*. A proposal carries its effects in the head,
// and an owner applies them once it knows that the proposal was decided. Each head names the last
// decided effects as its base, so the effects of a partition form a chain.
//
//   head    := is_final:u8 base:varint effects_id:varint item_count:varint keys lock receipts
//              effect*
//   keys    := count:varint flushed_at:varint sweep_from:string garbage_first:varint
//              garbage_end:varint
//   lock    := token:varint (holder:u64 expires_at_ms:u64)?       the rest unless the token is 0
//   effect  := name:string record:string
#pragma once

#include <cstdint>
#include <vector>

#include "dynakv/base/bytes.h"
#include "dynakv/base/result.h"
#include "dynakv/domain/strong/receipts.h"
#include "dynakv/domain/strong/stamp.h"

namespace dynakv::strong {

struct Lock {
  /// The fencing token; zero if the lock is free.
  Stamp token = 0;
  /// Chosen by the client, so that it can repeat an acquisition that ended in doubt.
  std::uint64_t holder = 0;
  std::int64_t expires_at_ms = 0;
};

/// The state of the keys of a single-partition bucket.
struct KeyState {
  /// Keys that exist, including those that have expired unnoticed.
  std::uint64_t count = 0;
  /// Unless zero, keys with an earlier version are deleted. Their records are erased in the
  /// background, and those before `sweep_from` have been.
  Stamp flushed_at = 0;
  Bytes sweep_from;
  /// The numbers of the garbage markers, which name the elements of deleted containers.
  std::uint64_t garbage_first = 0;
  std::uint64_t garbage_end = 0;

  bool has_garbage() const { return flushed_at != 0 || garbage_first != garbage_end; }
};

struct Head {
  /// The ID of the effects that precede this head's. Zero: the partition had no records then.
  Stamp base = 0;
  /// The stamp under which `effects` were first proposed; zero if there are none.
  Stamp effects_id = 0;
  /// Live items, once the effects are applied.
  std::uint64_t item_count = 0;
  KeyState keys;
  /// The lock with the name of this collection.
  Lock lock;
  Receipts receipts;
  Bytes effects;

  /// The end of the chain once this head is decided.
  Stamp last_effects() const { return effects_id != 0 ? effects_id : base; }
};

/// One link of a partition's chain.
struct Effects {
  Stamp base = 0;
  Stamp id = 0;
  /// See Head.
  std::uint64_t item_count = 0;
  BytesView encoded;
};

/// What a voter needs of a head's record. It refers to the bytes of that record.
struct HeadView {
  Stamp stamp = 0;
  Effects effects;
  /// For decode_head().
  BytesView head;
};

/// Empty if there is nothing to remember. `is_final` is set if the partition has items and the head
/// has nothing that will become obsolete; see ObjectOutline::has_lasting.
Bytes encode_head(const Head& head);
/// Errors: corruption.
Result<Head> decode_head(BytesView bytes);
/// Empty bytes are an absent record. Errors: corruption.
Result<HeadView> view_head(BytesView record);
/// The items that the effects in a head's record write; none if it is malformed.
std::vector<Bytes> effect_names(BytesView record);

}  // namespace dynakv::strong
