// What a node finds when it reads a key for its HTTP port: the values beside each other, the events
// behind them, and how the read went. As JSON:
//
//   {"context":  ["actor:first-last"],               the events that the object has seen
//    "siblings": [{"event", "bytes", "text", "deleted"}],    the text: its beginning, or null
//    "request":  {"coordinator", "events": [{"after_us", "what", "node", "owner"?}]}}
#pragma once

#include <string>

#include "dynakv/adapters/beast/beast_http.h"
#include "dynakv/node/frontend/data_service.h"
#include "dynakv/node/frontend/task.h"

namespace dynakv {

/// Reads the key that a path below kVersionsPath names, with the node's own authority. Unless it
/// `shows_values`, each text is null.
Task<HttpAnswer> versions_page(DataService& service, std::string path, bool shows_values);

}  // namespace dynakv
