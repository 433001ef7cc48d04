// Which node failed, and why.
#pragma once

#include "dynakv/base/error_code.h"
#include "dynakv/base/types.h"

namespace dynakv {

struct NodeError {
  NodeId node;
  ErrorCode code = ErrorCode::internal;
};

}  // namespace dynakv
