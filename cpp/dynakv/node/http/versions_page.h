// What a node finds when it reads a key for its HTTP port: the values beside each other, the events
// behind them, and how the read went. As JSON:
//
//   {"context":  ["actor:first-last"],               the events that the object has seen
//    "siblings": [{"event", "bytes", "text", "deleted"}],            the text: its beginning
//    "request":  {"coordinator", "events": [{"after_us", "what", "node", "owner"?}]}}
#pragma once

#include <string>

#include "dynakv/adapters/beast/beast_http.h"
#include "dynakv/domain/layout/layout.h"
#include "dynakv/protocol/core/local_requests.h"

namespace dynakv {

/// The read that a path below kVersionsPath asks for. Errors: invalid_argument.
Result<LocalRequest> read_for(const std::string& path);

/// `layout` may be null.
HttpAnswer versions_page(const Body& reply, const Layout* layout);

}  // namespace dynakv
