// Python class Client, whose methods turn their arguments into batches of operations.
#pragma once

#include <pybind11/pybind11.h>

#include <map>
#include <string>
#include <vector>

#include "dynakv/domain/layout/layout.h"
#include "dynakv/protocol/messages/admin/peer_status.h"

namespace dynakv {

/// What a member says of itself, as a dict; `layout` names its peers and may be null.
pybind11::dict status_fields(bool ready, LayoutVersion version, std::uint64_t incarnation,
                             const std::vector<PeerStatus>& peers, const Layout* layout);

void bind_client(pybind11::module_& module);

}  // namespace dynakv
