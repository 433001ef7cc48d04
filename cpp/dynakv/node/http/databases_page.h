// The strong databases, as their owners report them. As JSON:
//
//   [{"name", "proposer", "keys", "owners": [], "lagging": []}]
//
// An owner that does not answer counts as lagging. The proposer is null without a majority.
#pragma once

#include "dynakv/adapters/beast/beast_http.h"
#include "dynakv/node/frontend/data_service.h"
#include "dynakv/node/frontend/task.h"

namespace dynakv {

inline constexpr std::string_view kDatabasesPath = "/databases";

/// Lists those that the caller may read.
Task<HttpAnswer> databases_page(DataService& service, const NodeCore& core, ClientProof proof);

}  // namespace dynakv
