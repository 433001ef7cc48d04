// What the Redis front ends of different nodes ask each other (node/frontend/peer_calls.h).
//
// Every message goes to every connected member, as in Redis Cluster. So no node keeps another's
// subscriptions, and a subscription holds everywhere as soon as it is acknowledged.
#pragma once

#include <span>
#include <vector>

#include "dynakv/node/resp/connection/session.h"

namespace dynakv::resp {

/// The first byte of a request. The values are on the wire; each comment gives content and answer.
enum class PeerRequest : char {
  /// database:u8 publications -> receivers:varint
  publish = 'p',
  /// kind:u8 pattern:byte* -> name:string*
  list_names = 'c',
  /// kind:u8 name:string* -> subscribers:varint*
  count_subscribers = 'n',
  /// digest -> digest source; nothing if it is unknown
  find_script = 'g',
  /// source
  load_script = 'l',
  flush_scripts = 'f',
  /// See client_filter.h.
  clients = 'k',
  /// -> databases:varint address:byte*
  count_served = 's',
  /// -> offer (master_choice.h); these two go to single members
  own_offer = 'o',
  witnessed_offer = 'w',
};

inline Bytes peer_request(PeerRequest kind, BytesView content) {
  return Bytes(1, static_cast<char>(kind)).append(content);
}

Bytes answer_peer(Server& server, BytesView request);
/// The answers of this node and of its peers.
Task<std::vector<Bytes>> ask_everywhere(Server& server, Bytes request);
/// Returns the number of receivers at the members that have answered in time.
Task<std::uint64_t> publish_everywhere(const Session& session,
                                       std::span<const Publication> publications);

}  // namespace dynakv::resp
