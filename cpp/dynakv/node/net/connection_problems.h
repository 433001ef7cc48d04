// Problems with connections that an operator or a caller should hear of.
#pragma once

#include <string>

namespace dynakv {

/// TLS has failed, or one side has refused the other's Hello.
struct HandshakeFailure {
  /// The address that was dialled, or the remote address of an accepted connection.
  std::string address;
  bool dialled = false;
  /// Free of control characters.
  std::string reason;
};

class ConnectionProblems {
 public:
  virtual ~ConnectionProblems() = default;
  virtual void handle_handshake_failed(const HandshakeFailure&) {}
  /// A client has given a wrong user or password. The address may be empty.
  virtual void handle_login_failed(const std::string& /*address*/) {}
  /// Serving a connection has thrown an exception, and the connection is closed.
  virtual void handle_connection_exception(const std::string& /*address*/,
                                           const std::string& /*what*/) {}
  /// A connection could not be accepted or dialled for lack of a local resource.
  virtual void handle_resource_shortage(const std::string& /*reason*/) {}
};

}  // namespace dynakv
