// What a node shows at its HTTP port.
//
//   /               a page for people (node/http/live_page.h)
//   /metrics        for Prometheus
//   /health/live    200 while the node's loop runs
//   /health/ready   200 when it accepts writes, else 503 and the reason
//   /health/redis   the same, if it also serves every Redis database
//   /status         the same and more, as JSON
//   /databases      the strong databases: node/http/databases_page.h
//   /owners/B/K     the nodes that hold the key K of the bucket B, as JSON
//   /versions/B/K   what a read of it finds, and how it went: node/http/versions_page.h
//
// Behind TLS, everybody may see /health whom TLS lets in. All else is for who shows a certificate,
// or a user's name and password as HTTP does (RFC 7617). Who asks for a key must have the right to
// read its bucket.
#pragma once

#include <optional>
#include <string>

#include "dynakv/adapters/beast/beast_http.h"
#include "dynakv/adapters/stream_filter.h"
#include "dynakv/node/observe/node_status.h"
#include "dynakv/node/observe/request_meter.h"
#include "dynakv/protocol/core/node_core.h"
#include "dynakv/protocol/messages/rights.h"

namespace dynakv {

inline constexpr char kOwnersPath[] = "/owners/";
inline constexpr char kVersionsPath[] = "/versions/";

struct KeyPlace {
  Bytes bucket;
  Bytes key;
};
/// What a path names behind one of these. Errors: invalid_argument.
Result<KeyPlace> place_in(const std::string& path);

/// The certificate's names, and the user of a Basic authorization.
ClientProof proof_in(const HttpRequest& request, const ProvenPeer& peer);

/// The response to a caller without the right to see the page. `peer`: nothing without TLS.
std::optional<HttpAnswer> refuse_look(const HttpRequest& request,
                                      const std::optional<ProvenPeer>& peer, const Layout* layout);

/// The page of a path that begins with kOwnersPath.
HttpAnswer owners_page(const std::string& path, const NodeCore& core);

/// Any other page.
HttpAnswer http_page(const HttpRequest& request, const NodeStatus& status,
                     const RequestMeter& requests, const NodeCore& core);

}  // namespace dynakv
