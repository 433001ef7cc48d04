#include "dynakv/node/net/link_admission.h"

#include <string>
#include <utility>

#include "dynakv/adapters/openssl/openssl_digest.h"
#include "dynakv/node/net/node_certificate.h"
#include "dynakv/protocol/messages/membership/hello_padding.h"

namespace dynakv {

Result<ClientProof> LinkAdmission::check_hello(ConnectionId connection, const Hello& hello,
                                               std::size_t missing_peer_count) {
  ClientProof proof;
  Status admitted = check_identity(connection, hello, proof);
  if (admitted && hello.role == Role::client) admitted = check_room(missing_peer_count);
  if (!admitted) return fail(admitted.error());
  return proof;
}

void LinkAdmission::remove_client(ConnectionId connection) {
  --client_count_;
  revoked_.cancel(connection);
}

Status LinkAdmission::check_identity(ConnectionId connection, const Hello& hello,
                                     ClientProof& proof) {
  auto proven = transport_.proven_peer(connection);
  if (!proven) return {};
  if (hello.role == Role::node) return check_node_certificate(*proven, hello.name);
  const Login login = decode_padding(hello.padding).login;
  proof.names = std::move(proven->names);
  proof.user = login.user;
  proof.password_digest = login.user.empty() ? Bytes() : sha256(login.password);
  Status known = handler_.check_login(proof);
  if (!known && !login.user.empty()) {
    handler_.handle_login_failed(transport_.remote_address(connection));
  }
  return known;
}

Status LinkAdmission::check_room(std::size_t missing_peer_count) {
  Status room = AsioTransport::check_descriptors(2 * missing_peer_count);
  if (client_count_max_ != 0 && client_count_ >= client_count_max_) {
    room = fail(ErrorCode::overloaded,
                "the node has reached its limit of " + std::to_string(client_count_max_) +
                    " clients; close unused clients, or raise client_count_max");
  }
  if (!room) handler_.handle_resource_shortage("cannot accept a client: " + room.error().message);
  return room;
}

}  // namespace dynakv
