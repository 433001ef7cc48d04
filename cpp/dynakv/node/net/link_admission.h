// Who may open a link and keep it: a node whose certificate has its name, and a client with a valid
// login, as long as there is room for one more.
//
// Threads: one.
#pragma once

#include <cstddef>
#include <optional>

#include "dynakv/adapters/asio/asio_transport.h"
#include "dynakv/base/timer_queue.h"
#include "dynakv/node/net/connection_problems.h"
#include "dynakv/protocol/messages/membership/handshake.h"
#include "dynakv/protocol/messages/rights.h"

namespace dynakv {

/// Lets the reply to a change of the client's own password leave. New requests are refused already.
inline constexpr Duration kRevokedLoginLinger = seconds(1);

class LoginHandler : public ConnectionProblems {
 public:
  /// Whether the client who has shown this may come in, behind TLS. It is told the error.
  virtual Status check_login(const ClientProof&) { return {}; }
};

class LinkAdmission {
 public:
  /// The referents outlive this object. A `client_count_max` of zero allows as many clients as the
  /// limit on open files does.
  LinkAdmission(const AsioTransport& transport, LoginHandler& handler, std::size_t client_count_max)
      : transport_(transport), handler_(handler), client_count_max_(client_count_max) {}

  /// Returns what a client has shown. No client may take the file descriptors that the peers
  /// without a link will need. Errors: auth, overloaded.
  Result<ClientProof> check_hello(ConnectionId connection, const Hello& hello,
                                  std::size_t missing_peer_count);

  void add_client() { ++client_count_; }
  void remove_client(ConnectionId connection);

  /// The client's login is no longer valid. Its link must end after kRevokedLoginLinger.
  void revoke(ConnectionId client, Instant now) { revoked_.set(client, now + kRevokedLoginLinger); }
  std::optional<ConnectionId> take_revoked(Instant now) { return revoked_.take_due(now); }
  Instant next_timer() const { return revoked_.next(); }

 private:
  /// Whether the other side is who it says, as far as TLS can tell.
  Status check_identity(ConnectionId connection, const Hello& hello, ClientProof& proof);
  Status check_room(std::size_t missing_peer_count);

  const AsioTransport& transport_;
  LoginHandler& handler_;
  const std::size_t client_count_max_;
  std::size_t client_count_ = 0;
  TimerQueue<ConnectionId> revoked_;
};

}  // namespace dynakv
