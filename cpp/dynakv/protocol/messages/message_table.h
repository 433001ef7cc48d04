// The table of messages: all that there is to know of each, but for its fields.
//
// Everything that treats messages alike reads it: Body, the codec, the check of the sender, the
// answer to a message that no receiver would take. A new message is a struct in a header that
// protocol/messages/messages.h includes, its fields in protocol/messages/message_fields.h, a row
// here, and the machine that handles it.
//
// Invariant: a number is never used again for something else.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

namespace dynakv {

/// What a receiver knows of the other side of a connection.
enum class Sender : std::uint8_t {
  /// It has not said Hello, or its Hello was not accepted yet.
  stranger = 1,
  client = 2,
  /// A node, of the layout or not.
  node = 4,
  /// A node of the layout.
  member = 8,
};

/// Sets of senders.
namespace senders {
inline constexpr std::uint8_t members = 8;
inline constexpr std::uint8_t nodes = members | 4;
inline constexpr std::uint8_t clients_and_nodes = nodes | 2;
inline constexpr std::uint8_t anybody = clients_and_nodes | 1;
}  // namespace senders

/// What becomes of a message that cannot be sent: it is larger than kMessageBytesMax, or too much
/// waits for its receiver.
enum class TooLarge : std::uint8_t {
  /// Other limits keep it far below; if not, it is dropped and counted.
  fits,
  /// The sender is told, as if the receiver had answered with an error.
  fails_request,
  fails_replica_request,
  /// The receiver, which waits for it, gets an error instead.
  becomes_error_reply,
  becomes_replica_error,
};

// clang-format off
/// X(message, its number, the wire version of the first release that has it, who may send it, what
/// becomes of one that cannot be sent)
#define DYNAKV_MESSAGES(X)                                                  \
  X(Hello,                 1,  5, anybody,           fits)                  \
  X(Refusal,               2,  5, anybody,           fits)                  \
  X(GetRequest,           16,  5, clients_and_nodes, fails_request)         \
  X(GetReply,             17,  5, nodes,             becomes_error_reply)   \
  X(WriteRequest,         18,  5, clients_and_nodes, fails_request)         \
  X(WriteReply,           19,  5, nodes,             becomes_error_reply)   \
  X(ErrorReply,           20,  5, nodes,             becomes_error_reply)   \
  X(ClockReading,         21,  6, nodes,             fits)                  \
  X(ReplicaGet,           32,  5, members,           fails_replica_request) \
  X(ReplicaGetReply,      33,  5, nodes,             becomes_replica_error) \
  X(ReplicaPut,           34,  5, members,           fails_replica_request) \
  X(ReplicaPutReply,      35,  5, nodes,             becomes_replica_error) \
  X(ReplicaError,         36,  5, nodes,             fits)                  \
  X(HintPut,              37,  5, members,           fails_replica_request) \
  X(HintGet,              38,  5, members,           fails_replica_request) \
  X(RecoveryRequest,      39,  5, members,           fails_replica_request) \
  X(RecoveryPage,         40,  5, nodes,             becomes_replica_error) \
  X(TreeRequest,          41,  5, members,           fails_replica_request) \
  X(TreeReply,            42,  5, nodes,             becomes_replica_error) \
  X(LeafRequest,          43,  5, members,           fails_replica_request) \
  X(LeafPage,             44,  5, nodes,             becomes_replica_error) \
  X(ReapRequest,          45,  5, members,           fails_replica_request) \
  X(ReapReply,            46,  5, nodes,             becomes_replica_error) \
  X(LayoutRequest,        48,  5, clients_and_nodes, fits)                  \
  X(LayoutReply,          49,  5, nodes,             fits)                  \
  X(StatusRequest,        50,  5, clients_and_nodes, fits)                  \
  X(StatusReply,          51,  5, nodes,             becomes_error_reply)   \
  X(RangeRequest,         52,  5, clients_and_nodes, fits)                  \
  X(RangeReply,           53,  5, nodes,             becomes_error_reply)   \
  X(LayoutChange,         54,  5, clients_and_nodes, fits)                  \
  X(LayoutProposal,       55,  5, members,           fits)                  \
  X(LayoutVote,           56,  5, nodes,             fits)                  \
  X(HandoverRequest,      57,  5, members,           fails_replica_request) \
  X(HandoverReply,        58,  5, nodes,             becomes_replica_error) \
  X(RelayedPut,           59,  5, members,           fits)                  \
  X(ScanRequest,          60,  5, clients_and_nodes, fails_request)         \
  X(ScanReply,            61,  5, nodes,             becomes_error_reply)   \
  X(ReplicaScan,          62,  5, members,           fails_replica_request) \
  X(ReplicaScanPage,      63,  5, nodes,             becomes_replica_error) \
  X(BackupRequest,        66,  5, clients_and_nodes, fails_request)         \
  X(BackupReply,          67,  5, nodes,             fits)                  \
  X(MultiGet,             68,  5, clients_and_nodes, fits)                  \
  X(MultiGetReply,        69,  5, nodes,             fits)                  \
  X(ReplicaMultiGet,      70,  5, members,           fails_replica_request) \
  X(ReplicaMultiGetReply, 71,  5, nodes,             becomes_replica_error) \
  X(ItemRangeRequest,     80,  7, clients_and_nodes, fails_request)         \
  X(ItemRangeReply,       81,  7, nodes,             becomes_error_reply)   \
  X(ReplicaItemRange,     82,  7, members,           fails_replica_request) \
  X(ReplicaItemPage,      83,  7, nodes,             becomes_replica_error) \
  X(ProgressNotice,       84,  7, members,           fits)                  \
  X(ReplicaMultiPut,      85,  7, members,           fits)                  \
  X(ReplicaMultiPutReply, 86,  7, nodes,             fits)                  \
  X(StrongRequest,        87, 10, members,           fits)                  \
  X(StrongReply,          88, 10, nodes,             fits)                  \
  X(PartitionPageRequest, 89, 10, members,           fails_replica_request) \
  X(SlotPageRequest,      90, 10, members,           fails_replica_request) \
  X(StrongPage,           91, 10, nodes,             becomes_replica_error) \
  X(PeerCall,             92, 10, nodes,             fits)                  \
  X(PeerAnswer,           93, 10, nodes,             fits)                  \
  X(WatchRequest,         94, 10, clients_and_nodes, fails_request)         \
  X(WatchNotice,          95, 10, nodes,             fits)                  \
  X(HealthReport,         96, 12, nodes,             fits)                  \
  X(TransferNotice,       97, 12, clients_and_nodes, fits)                  \
  X(WriteNotice,          98, 12, nodes,             fits)                  \
  X(GossipDigest,         64,  5, nodes,             fits)                  \
  X(GossipDelta,          65,  5, nodes,             fits)
// clang-format on

#define DYNAKV_DECLARE_MESSAGE(type, ...) struct type;
DYNAKV_MESSAGES(DYNAKV_DECLARE_MESSAGE)
#undef DYNAKV_DECLARE_MESSAGE

struct MessageRow {
  std::string_view name;
  std::uint8_t number = 0;
  std::uint8_t since = 0;
  std::uint8_t senders = 0;
  TooLarge too_large = TooLarge::fits;

  constexpr bool may_come_from(Sender sender) const {
    return (senders & static_cast<std::uint8_t>(sender)) != 0;
  }
};

/// Indexed by Body::index().
inline constexpr std::array kMessageRows = {
#define DYNAKV_MESSAGE_ROW(type, number, since, who, too_large) \
  MessageRow{#type, number, since, senders::who, TooLarge::too_large},
    DYNAKV_MESSAGES(DYNAKV_MESSAGE_ROW)
#undef DYNAKV_MESSAGE_ROW
};

namespace detail {
constexpr std::array<const MessageRow*, 256> rows_by_number() {
  std::array<const MessageRow*, 256> rows{};
  for (const MessageRow& row : kMessageRows) {
    if (rows[row.number] != nullptr) throw "two messages have one number";
    rows[row.number] = &row;
  }
  return rows;
}
inline constexpr std::array<const MessageRow*, 256> kRowsByNumber = rows_by_number();
}  // namespace detail

/// Null when no message has this number.
constexpr const MessageRow* find_message(std::uint8_t number) {
  return detail::kRowsByNumber[number];
}

}  // namespace dynakv
