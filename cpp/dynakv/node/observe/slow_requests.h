// What the log says of a request that took too long.
#pragma once

#include <string>

#include "dynakv/domain/layout/layout.h"
#include "dynakv/node/observe/request_meter.h"

namespace dynakv {

/// One line: how long it took, and what happened when, by the word of its coordinator. The number
/// of the request is the same in the lines of all nodes that had a part in it, and in what a client
/// gets that asks for an explanation. No keys and no values. `record` and `layout` may be null.
std::string describe_slow(const EndedRequest& request, const ExplainRecord& record,
                          const Layout* layout, const std::string& client);

}  // namespace dynakv
