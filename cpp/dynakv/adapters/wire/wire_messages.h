// How the parts of messages become bytes that are not simply their fields in order
// (protocol/messages/message_fields.h): enums with their known values, optional parts, varints,
// contexts. Changing anything here changes the protocol version.
#pragma once

#include <type_traits>
#include <utility>

#include "dynakv/adapters/wire/wire_archive.h"
#include "dynakv/adapters/wire/wire_codec.h"
#include "dynakv/domain/bucket/bucket.h"
#include "dynakv/domain/layout/layout.h"
#include "dynakv/domain/object/object_format.h"
#include "dynakv/protocol/config/options.h"
#include "dynakv/protocol/messages/admin/peer_state.h"
#include "dynakv/protocol/messages/message_fields.h"
#include "dynakv/protocol/storage/store_keys.h"

namespace dynakv {

template <>
struct WireEnum<Role> {
  static bool is_known(Role v) { return v == Role::node || v == Role::client; }
};
template <>
struct WireEnum<WriteKind> {
  static bool is_known(WriteKind v) { return v <= WriteKind::program; }
};
template <>
struct WireEnum<AskKind> {
  static bool is_known(AskKind kind) { return kind <= AskKind::decided; }
};
template <>
struct WireEnum<AskVerdict> {
  static bool is_known(AskVerdict verdict) { return verdict <= AskVerdict::fenced; }
};
template <>
struct WireEnum<Dependence> {
  static bool is_known(Dependence v) { return v <= Dependence::majority; }
};
template <>
struct WireEnum<WriteOrder> {
  static bool is_known(WriteOrder v) { return v <= WriteOrder::first_owner; }
};
template <>
struct WireEnum<Precondition> {
  static bool is_known(Precondition v) { return v <= Precondition::if_context; }
};
template <>
struct WireEnum<QuorumMode> {
  static bool is_known(QuorumMode v) { return v <= QuorumMode::sloppy; }
};
template <>
struct WireEnum<ReadRepair> {
  static bool is_known(ReadRepair v) { return v <= ReadRepair::blocking; }
};
template <>
struct WireEnum<ExplainKind> {
  static bool is_known(ExplainKind v) { return v <= ExplainKind::refused; }
};
template <>
struct WireEnum<CopyKind> {
  static bool is_known(CopyKind v) { return v <= CopyKind::beside; }
};
template <>
struct WireEnum<ReapStage> {
  static bool is_known(ReapStage v) { return v <= ReapStage::drop; }
};
template <>
struct WireEnum<Rivalry> {
  static bool is_known(Rivalry v) { return v <= Rivalry::unknown; }
};
template <>
struct WireEnum<ObjectKind> {
  static bool is_known(ObjectKind v) { return v <= ObjectKind::strong; }
};
template <>
struct WireEnum<CopyState> {
  static bool is_known(CopyState v) { return v <= CopyState::damaged; }
};
template <>
struct WireEnum<Symptom> {
  static bool is_known(Symptom v) { return v <= Symptom::isolated; }
};
template <>
struct WireEnum<PeerState> {
  static bool is_known(PeerState v) { return v <= PeerState::left; }
};
template <>
struct WireEnum<ErrorCode> {
  static bool is_known(ErrorCode v) { return error_code_from_number(to_number(v)).has_value(); }
};
template <>
struct WireEnum<LayoutVersion> {
  static bool is_known(LayoutVersion) { return true; }
};
template <>
struct WireEnum<RequestId> {
  static bool is_known(RequestId) { return true; }
};
template <>
struct WireEnum<ActorId> {
  static bool is_known(ActorId) { return true; }
};

template <>
struct WireBytesMin<NodeId> : std::integral_constant<std::size_t, 16> {};
template <>
struct WireBytesMin<Progress> : std::integral_constant<std::size_t, kProgressBytes> {};
template <>
struct WireBytesMin<NodeError> : std::integral_constant<std::size_t, 18> {};
template <>
struct WireBytesMin<PeerStatus> : std::integral_constant<std::size_t, 39> {};
template <>
struct WireBytesMin<MemberVersion> : std::integral_constant<std::size_t, 19> {};
template <>
struct WireBytesMin<MemberState> : std::integral_constant<std::size_t, 48> {};
template <>
struct WireBytesMin<RecoveryRecord> : std::integral_constant<std::size_t, 3> {};
template <>
struct WireBytesMin<ForgottenCell> : std::integral_constant<std::size_t, 6> {};
template <>
struct WireBytesMin<SlotDigest> : std::integral_constant<std::size_t, 10> {};
template <>
struct WireBytesMin<SlotCopies> : std::integral_constant<std::size_t, 19> {};
template <>
struct WireBytesMin<ObjectVersion> : std::integral_constant<std::size_t, 28> {};
template <>
struct WireBytesMin<SlotRange> : std::integral_constant<std::size_t, 4> {};
template <>
struct WireBytesMin<TokenRange> : std::integral_constant<std::size_t, 4> {};
template <>
struct WireBytesMin<ReapItem> : std::integral_constant<std::size_t, 20> {};
template <>
struct WireBytesMin<std::uint16_t> : std::integral_constant<std::size_t, 2> {};
template <>
struct WireBytesMin<std::uint64_t> : std::integral_constant<std::size_t, 8> {};
template <>
struct WireBytesMin<RangeParts> : std::integral_constant<std::size_t, 6> {};
template <>
struct WireBytesMin<RangeDigest> : std::integral_constant<std::size_t, 12> {};
template <>
struct WireBytesMin<ObjectMark> : std::integral_constant<std::size_t, 12> {};
template <>
struct WireBytesMin<HeldObject> : std::integral_constant<std::size_t, 10> {};
template <>
struct WireBytesMin<CountedBucket> : std::integral_constant<std::size_t, 33> {};
template <>
struct WireBytesMin<DatabaseReplica> : std::integral_constant<std::size_t, 19> {};
template <>
struct WireBytesMin<JournalState> : std::integral_constant<std::size_t, 25> {};
template <>
struct WireBytesMin<IndexState> : std::integral_constant<std::size_t, 5> {};
template <>
struct WireBytesMin<HotKey> : std::integral_constant<std::size_t, 10> {};
template <>
struct WireBytesMin<Traffic> : std::integral_constant<std::size_t, 25> {};
template <>
struct WireBytesMin<StoredObject> : std::integral_constant<std::size_t, 1> {};
template <>
struct WireBytesMin<ListedName> : std::integral_constant<std::size_t, 1> {};
template <>
struct WireBytesMin<EncodedItem> : std::integral_constant<std::size_t, 2> {};
template <>
struct WireBytesMin<AskedKey> : std::integral_constant<std::size_t, 1> {};
template <>
struct WireCountMax<AskedKey> : std::integral_constant<std::size_t, kMultiGetMax> {};
template <>
struct WireBytesMin<SingleGet> : std::integral_constant<std::size_t, 9> {};
template <>
struct WireBytesMin<SingleGetReply> : std::integral_constant<std::size_t, 16> {};
template <>
struct WireCountMax<SingleGet> : std::integral_constant<std::size_t, kMultiGetMax> {};
template <>
struct WireCountMax<SingleGetReply> : std::integral_constant<std::size_t, kMultiGetMax> {};
template <>
struct WireBytesMin<StrongAsk> : std::integral_constant<std::size_t, 30> {};
template <>
struct WireBytesMin<StrongAnswer> : std::integral_constant<std::size_t, 19> {};
template <>
struct WireBytesMin<strong::SequenceRange> : std::integral_constant<std::size_t, 16> {};
template <>
struct WireCountMax<strong::SequenceRange>
    : std::integral_constant<std::size_t, strong::kFinishedRangesMax> {};
template <>
struct WireBytesMin<SlotBallot> : std::integral_constant<std::size_t, 10> {};
template <>
struct WireBytesMin<AppliedMark> : std::integral_constant<std::size_t, 9> {};
template <>
struct WireBytesMin<BatchedPut> : std::integral_constant<std::size_t, 19> {};
template <>
struct WireCountMax<BatchedPut> : std::integral_constant<std::size_t, kMultiPutMax> {};
template <>
struct WireBytesMin<BatchedAck> : std::integral_constant<std::size_t, 16> {};
template <>
struct WireCountMax<BatchedAck> : std::integral_constant<std::size_t, kMultiPutMax> {};
template <>
struct WireBytesMin<Hash128> : std::integral_constant<std::size_t, 16> {};
template <>
struct WireBytesMin<StandIn> : std::integral_constant<std::size_t, 32> {};
template <>
struct WireBytesMin<ExplainEvent> : std::integral_constant<std::size_t, 38> {};
template <>
struct WireBytesMin<WireCounter> : std::integral_constant<std::size_t, 9> {};

inline void save(WireOutput& ar, const ExplainRecord& v) {
  ar(v != nullptr);
  if (v) ar(*v);
}
inline void load(WireInput& ar, ExplainRecord& v) {
  bool is_there = false;
  ar(is_there);
  v.reset();
  if (!is_there) return;
  auto record = std::make_shared<Explain>();
  ar(*record);
  v = std::move(record);
}

/// Small numbers, and one line for each member: varints make a digest half as long.
inline void save(WireOutput& ar, const MemberVersion& v) {
  ar(v.id);
  ar.varint(v.incarnation);
  ar.varint(v.version);
  ar.varint(v.changed);
}
inline void load(WireInput& ar, MemberVersion& v) {
  ar(v.id);
  v.incarnation = ar.reader().varint();
  v.version = ar.reader().varint();
  v.changed = ar.reader().varint();
}

inline void save(WireOutput& ar, const QuorumSize& v) { ar(v.number()); }
inline void load(WireInput& ar, QuorumSize& v) {
  std::int16_t number = 0;
  ar(number);
  v = QuorumSize::from_number(number);
}

inline void save(WireOutput& ar, const Context& v) { encode_context(v, ar); }
inline void load(WireInput& ar, Context& v) { decode_context(ar.reader(), v); }

/// Texts are for people: a longer one is cut, not refused.
inline void save(WireOutput& ar, const Error& v) {
  ar(v.code);
  ar.string(BytesView(v.message).substr(0, kErrorTextBytesMax));
}
inline void load(WireInput& ar, Error& v) { ar(v.code, bounded(v.message, kErrorTextBytesMax)); }

}  // namespace dynakv
