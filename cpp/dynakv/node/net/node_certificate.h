// What a certificate must say to be that of a node.
#pragma once

#include "dynakv/adapters/stream_filter.h"
#include "dynakv/base/bytes.h"
#include "dynakv/base/result.h"

namespace dynakv {

/// Whether a peer with this certificate may act as the node `name`: the certificate has that name
/// and lists serverAuth. A machine's certificate is valid for its shards, such as n1/0 of n1.
/// Errors: auth.
Status check_node_certificate(const ProvenPeer& certificate, const Bytes& name);

/// The same for a node's own certificate, with which it must also be able to dial. Errors: auth.
Status check_own_certificate(const ProvenPeer& certificate, const Bytes& name);

}  // namespace dynakv
