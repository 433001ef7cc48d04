// The keys of the store's spaces. Numbers in keys are big-endian, so that byte order is number
// order.
//
//   objects    := object_key
//               | 0xff 'i' index:u64 entry                 domain/index/index_entries.h
//   hints      := owner:2*u64 object_key
//   node_state := "identity"
//               | "progress"
//               | "layout"
//               | "election"
//               | "hint_clock" | "cluster_time"
//               | "actor/" place:u16
//               | "peer/" id:2*u64
//               | "member/" id:2*u64
//               | "reap"
//               | "incomplete" | "catching_up" | "quorums"
//               | "tombstones/" slot:u32
//               | "forgotten/" cell:u32
//               | "clearing/" bucket
//               | "kept/" slot:u16 bucket_length:u8 bucket space:u8 store_key
//               | "voter" | "backlog/" bucket | "promise/" slot:u32 | "applied/" object_key
//               | "accepted/" bucket
//               | "index/" index:u64
//               | ("trees/" | "census/") ("run" | "page/" number:u32 | "log/" sequence:u64)
//
//   object_key := slot:u16 bucket_length:u8 bucket token:u64 key
//
// `bucket` is a keyspace (domain/object/item_key.h); a bucket_length of 0 stands for 256.
//
// So a slot is one contiguous range, and a bucket is one range within each slot (DESIGN §8).
#pragma once

#include <optional>

#include "dynakv/base/bytes.h"
#include "dynakv/base/types.h"
#include "dynakv/domain/object/key_ref.h"

namespace dynakv {

inline constexpr BytesView kIdentityKey = "identity";
inline constexpr BytesView kProgressKey = "progress";
inline constexpr BytesView kLayoutKey = "layout";
inline constexpr BytesView kElectionKey = "election";
inline constexpr BytesView kHintClockKey = "hint_clock";
inline constexpr BytesView kClusterTimeKey = "cluster_time";
inline constexpr BytesView kReleasesKey = "releases";
inline constexpr BytesView kActorPrefix = "actor/";
inline constexpr BytesView kPeerPrefix = "peer/";
inline constexpr BytesView kMemberPrefix = "member/";
inline constexpr BytesView kReapKey = "reap";
inline constexpr BytesView kIncompleteKey = "incomplete";
inline constexpr BytesView kCatchingUpKey = "catching_up";
inline constexpr BytesView kSparedKey = "spared";
inline constexpr BytesView kTombstonePrefix = "tombstones/";
inline constexpr BytesView kForgottenPrefix = "forgotten/";
inline constexpr BytesView kClearingPrefix = "clearing/";
inline constexpr BytesView kKeptPrefix = "kept/";
inline constexpr BytesView kVoterKey = "voter";
inline constexpr BytesView kBacklogPrefix = "backlog/";
inline constexpr BytesView kAcceptedPrefix = "accepted/";
inline constexpr BytesView kPromisePrefix = "promise/";
inline constexpr BytesView kAppliedPrefix = "applied/";
inline constexpr BytesView kTreesPrefix = "trees/";
inline constexpr BytesView kCensusPrefix = "census/";
inline constexpr BytesView kIndexRecordPrefix = "index/";
/// In the space of objects, behind all slots.
inline constexpr BytesView kEntryPrefix = "\xffi";

/// REQUIRES: the bucket's name is not longer than kKeyspaceBytesMax.
Bytes object_key(const KeyRef& key);
/// The same in bytes that have room already, most often.
void write_object_key(const KeyRef& key, Bytes& out);
/// For tables in memory: a hash of object_key(), and a comparison with one, without making it.
std::uint64_t object_key_hash(const KeyRef& key);
bool is_object_key_of(const KeyRef& key, BytesView store_key);
/// The place right behind the object.
Bytes place_behind(const KeyRef& key);
/// The first key that an object of the bucket with this token can have.
Bytes object_place(BytesView bucket, Token token);
/// The prefix of all object keys of the bucket in this slot.
Bytes prefix_of_bucket(BytesView bucket, Slot slot);
/// The first key behind all objects of the bucket in this slot.
Bytes end_of_bucket(BytesView bucket, Slot slot);

/// The first place from this one on that names no other bucket's object, and passes none of this
/// bucket's.
Bytes place_within(BytesView bucket, BytesView place);

struct ObjectKeyParts {
  Slot slot{};
  BytesView bucket;
  BytesView key;
};
/// Nothing when the bytes are no object_key().
std::optional<ObjectKeyParts> parse_object_key(BytesView bytes);
/// The first key that an object of the slot can have. For kSlotCount: a key behind all objects.
Bytes begin_of_slot(std::uint32_t slot);
/// The slot of a begin_of_slot(), or of an object_key().
std::uint32_t slot_of_place(BytesView place);

/// With kEntryPrefix, what the index's entries begin with; with kIndexRecordPrefix, its record.
Bytes index_key(BytesView prefix, std::uint64_t index);
/// Nothing unless the bytes begin with an index_key() of this prefix.
std::optional<std::uint64_t> index_behind(BytesView prefix, BytesView bytes);

/// `object` is an object_key(), or empty for the prefix of all hints of the owner.
Bytes hint_key(const NodeId& owner, BytesView object);
/// The first key behind every hint of the owner; empty = the end of the space.
Bytes end_of_hints(const NodeId& owner);

struct HintKeyParts {
  NodeId owner;
  BytesView bucket;
  BytesView key;
};
/// Nothing when the bytes are no hint_key() of an object.
std::optional<HintKeyParts> parse_hint_key(BytesView bytes);

/// One of several records of a kind.
Bytes numbered_key(BytesView prefix, std::uint32_t number);
/// Nothing when the bytes are no numbered_key() with this prefix.
std::optional<std::uint32_t> number_behind(BytesView prefix, BytesView bytes);
/// A place of the actors' journal (ActorTable).
Bytes actor_journal_key(std::uint64_t place);
Bytes peer_key(const NodeId& peer);
Bytes member_key(const NodeId& member);

/// The first key behind every key that starts with `prefix`; empty: the end of the space.
Bytes end_of_prefix(BytesView prefix);

}  // namespace dynakv
