// Keeps `crdt` and strong buckets away from nodes and clients of releases that cannot decode them.
//
// An older node could not adopt a layout with such a bucket, so none is created while one remains.
// An older client is shown these buckets as `lww` buckets and refused access to them, so it keeps
// working with all others.
#pragma once

#include <cstdint>

#include "dynakv/base/result.h"
#include "dynakv/domain/layout/layout.h"
#include "dynakv/protocol/messages/body.h"

namespace dynakv {

class Links;

/// The first wire version with `crdt` buckets.
inline constexpr std::uint8_t kTypedBucketsSince = 7;

/// Errors: version_mismatch, if a member may be unable to decode the proposed layout.
Status check_members_support(const LayoutChange& change, const Layout& present, const Links& links);

/// For a request from a client of this wire version. Errors: version_mismatch.
Status check_older_client(const Body& request, const Layout& layout, std::uint8_t wire_version);

/// Rewrites the layout for such a client.
void disguise_newer_buckets(LayoutReply& reply, std::uint8_t wire_version);

}  // namespace dynakv
