// What the bytes of a connection pass through between its socket and the messages: TLS.
//
// A filter has no socket and never waits. A transport hands it what was read, and sends what it
// gives. So the library that encrypts is in one adapter, sockets are in another, and neither knows
// the other one.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "dynakv/base/bytes.h"
#include "dynakv/base/result.h"

namespace dynakv {

/// Who the other side has proven to be.
struct ProvenPeer {
  std::vector<std::string> names;
  /// Its extendedKeyUsage lists serverAuth, which only a node's does.
  bool is_node = false;
  /// It is valid for the client side of a connection.
  bool may_dial = false;
  /// It has an extendedKeyUsage at all.
  bool has_key_usage = false;
};

/// That of one connection. Threads: one.
class StreamFilter {
 public:
  virtual ~StreamFilter() = default;

  /// Takes what was read from the socket, and appends what it carries to `plain`. After an error
  /// the connection is of no use; seal() still has the last words for the other side.
  /// Errors: auth, protocol.
  virtual Status open(BytesView received, Bytes& plain) = 0;

  /// Appends to `sealed` what the socket is to send: what the filter itself has to say, and then
  /// `plain` in its sealed form. Returns how many bytes of `plain` that were: all, or none before
  /// the filter is ready.
  virtual std::size_t seal(BytesView plain, Bytes& sealed) = 0;

  /// The other side is known.
  virtual bool is_ready() const = 0;
  /// REQUIRES: is_ready().
  virtual ProvenPeer peer() const = 0;
};

/// Makes the filters of all connections of one node or client.
class StreamFilters {
 public:
  virtual ~StreamFilters() = default;
  virtual std::unique_ptr<StreamFilter> begin(bool dialled) = 0;
  /// What this side's certificate proves to others.
  virtual ProvenPeer identity() const = 0;
  /// The earliest expiry among this side's certificate and its issuers, in seconds since 1970; 0
  /// without a certificate.
  virtual std::int64_t expires_at() = 0;
  /// Whether who dials this side from now on must prove who it is to the filter. If not, peer() may
  /// have no names.
  virtual void require_proof(bool is_required) = 0;
  /// False: who begins with this byte speaks without the filter.
  virtual bool may_begin_with(char first) const = 0;
};

}  // namespace dynakv
