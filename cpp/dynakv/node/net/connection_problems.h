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
  /// A connection could not be accepted or dialled for lack of a local resource.
  virtual void handle_resource_shortage(const std::string& /*reason*/) {}
};

}  // namespace dynakv
