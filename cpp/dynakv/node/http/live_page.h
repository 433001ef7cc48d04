// The page at a node's HTTP port: how it sees the cluster, second by second. It needs nothing from
// elsewhere, and reads /status and /metrics of the same port.
#pragma once

namespace dynakv {

extern const char kLivePage[];

}  // namespace dynakv
