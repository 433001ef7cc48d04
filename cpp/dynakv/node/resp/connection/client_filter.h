// Selects the connections of one node for CLIENT LIST, KILL and UNBLOCK, and acts on them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "dynakv/base/byte_io.h"
#include "dynakv/node/resp/connection/session.h"

namespace dynakv::resp {

/// The values are on the wire.
enum class ClientAction : std::uint8_t { list = 0, kill = 1, time_out = 2, fail_wait = 3 };

struct ClientFilter {
  /// Zero matches all.
  std::uint64_t id = 0;
  /// The connection that has sent the command.
  std::uint64_t caller = 0;
  bool skips_caller = false;
  std::uint64_t age_seconds_min = 0;
  /// As CLIENT LIST shows them; the type is "normal" or "pubsub" for any connection.
  std::optional<Bytes> type;
  std::optional<Bytes> address;
  std::optional<Bytes> local_address;
  std::optional<Bytes> user;
};

/// One line of CLIENT LIST.
std::string describe_client(const Session& session);

/// The content of PeerRequest::clients: the action, and the fields of the filter in their order.
Bytes encode_client_request(ClientAction action, const ClientFilter& filter);
/// The answer has the ID, a varint, of each connection that was acted on. To list, its line follows
/// as a string.
void answer_client_request(Server& server, ByteReader& in, ByteWriter& out);

}  // namespace dynakv::resp
