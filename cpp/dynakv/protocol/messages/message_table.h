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
/// X(message, its number, the oldest accepted wire version that has it, who may send it, what
/// becomes of one that cannot be sent)
#define DYNAKV_MESSAGES(X)                                                  \
  X(Hello,                 1, 13, anybody,           fits)                  \
  X(Refusal,               2, 13, anybody,           fits)                  \
  X(GetRequest,           16, 13, clients_and_nodes, fails_request)         \
  X(GetReply,             17, 13, nodes,             becomes_error_reply)   \
  X(WriteRequest,         18, 13, clients_and_nodes, fails_request)         \
  X(WriteReply,           19, 13, nodes,             becomes_error_reply)   \
  X(ErrorReply,           20, 13, nodes,             becomes_error_reply)   \
  X(ClockReading,         21, 13, nodes,             fits)                  \
  X(ReplicaGet,           32, 13, members,           fails_replica_request) \
  X(ReplicaGetReply,      33, 13, nodes,             becomes_replica_error) \
  X(ReplicaPut,           34, 13, members,           fails_replica_request) \
  X(ReplicaPutReply,      35, 13, nodes,             becomes_replica_error) \
  X(ReplicaError,         36, 13, nodes,             fits)                  \
  X(HintPut,              37, 13, members,           fails_replica_request) \
  X(HintGet,              38, 13, members,           fails_replica_request) \
  X(RecoveryRequest,      39, 13, members,           fails_replica_request) \
  X(RecoveryPage,         40, 13, nodes,             becomes_replica_error) \
  X(TreeRequest,          41, 13, members,           fails_replica_request) \
  X(TreeReply,            42, 13, nodes,             becomes_replica_error) \
  X(LeafRequest,          43, 13, members,           fails_replica_request) \
  X(LeafPage,             44, 13, nodes,             becomes_replica_error) \
  X(ReapRequest,          45, 13, members,           fails_replica_request) \
  X(ReapReply,            46, 13, nodes,             becomes_replica_error) \
  X(LayoutRequest,        48, 13, clients_and_nodes, fits)                  \
  X(LayoutReply,          49, 13, nodes,             fits)                  \
  X(StatusRequest,        50, 13, clients_and_nodes, fits)                  \
  X(StatusReply,          51, 13, nodes,             becomes_error_reply)   \
  X(RangeRequest,         52, 13, clients_and_nodes, fits)                  \
  X(RangeReply,           53, 13, nodes,             becomes_error_reply)   \
  X(LayoutChange,         54, 13, clients_and_nodes, fits)                  \
  X(LayoutProposal,       55, 13, members,           fits)                  \
  X(LayoutVote,           56, 13, nodes,             fits)                  \
  X(HandoverRequest,      57, 13, members,           fails_replica_request) \
  X(HandoverReply,        58, 13, nodes,             becomes_replica_error) \
  X(RelayedPut,           59, 13, members,           fits)                  \
  X(ScanRequest,          60, 13, clients_and_nodes, fails_request)         \
  X(ScanReply,            61, 13, nodes,             becomes_error_reply)   \
  X(ReplicaScan,          62, 13, members,           fails_replica_request) \
  X(ReplicaScanPage,      63, 13, nodes,             becomes_replica_error) \
  X(BackupRequest,        66, 13, clients_and_nodes, fails_request)         \
  X(BackupReply,          67, 13, nodes,             fits)                  \
  X(MultiGet,             68, 13, clients_and_nodes, fits)                  \
  X(MultiGetReply,        69, 13, nodes,             fits)                  \
  X(ReplicaMultiGet,      70, 13, members,           fails_replica_request) \
  X(ReplicaMultiGetReply, 71, 13, nodes,             becomes_replica_error) \
  X(ItemRangeRequest,     80, 13, clients_and_nodes, fails_request)         \
  X(ItemRangeReply,       81, 13, nodes,             becomes_error_reply)   \
  X(ReplicaItemRange,     82, 13, members,           fails_replica_request) \
  X(ReplicaItemPage,      83, 13, nodes,             becomes_replica_error) \
  X(ProgressNotice,       84, 13, members,           fits)                  \
  X(ReplicaMultiPut,      85, 13, members,           fits)                  \
  X(ReplicaMultiPutReply, 86, 13, nodes,             fits)                  \
  X(StrongRequest,        87, 13, members,           fits)                  \
  X(StrongReply,          88, 13, nodes,             fits)                  \
  X(PartitionPageRequest, 89, 13, members,           fails_replica_request) \
  X(SlotPageRequest,      90, 13, members,           fails_replica_request) \
  X(StrongPage,           91, 13, nodes,             becomes_replica_error) \
  X(PeerCall,             92, 13, nodes,             fits)                  \
  X(PeerAnswer,           93, 13, nodes,             fits)                  \
  X(WatchRequest,         94, 13, clients_and_nodes, fails_request)         \
  X(WatchNotice,          95, 13, nodes,             fits)                  \
  X(HealthReport,         96, 13, nodes,             fits)                  \
  X(TransferNotice,       97, 13, clients_and_nodes, fits)                  \
  X(WriteNotice,          98, 13, nodes,             fits)                  \
  X(FeedRequest,          99, 14, clients_and_nodes, fails_request)         \
  X(FeedPage,            100, 14, nodes,             becomes_error_reply)   \
  X(GossipDigest,         64, 13, nodes,             fits)                  \
  X(GossipDelta,          65, 13, nodes,             fits)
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
