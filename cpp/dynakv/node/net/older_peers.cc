#include "dynakv/node/net/older_peers.h"

#include <algorithm>

#include "dynakv/node/net/links.h"
#include "dynakv/protocol/messages/layout_messages.h"
#include "dynakv/protocol/messages/rights.h"

namespace dynakv {
namespace {

bool has_typed_buckets(const Layout& layout) {
  return std::ranges::any_of(
      layout.buckets, [](const auto& bucket) { return bucket.second.kind == ObjectKind::crdt; });
}

}  // namespace

Status check_members_support(const LayoutChange& change, const Layout& present,
                             const Links& links) {
  const auto next = decode_layout(change.layout);
  if (!next || !has_typed_buckets(*next)) return {};
  const bool had_any = has_typed_buckets(present);
  for (const Member& member : next->members) {
    if (had_any && present.find(member.id) != nullptr) continue;
    if (links.version_with(member.id) >= kTypedBucketsSince) continue;
    return fail(ErrorCode::version_mismatch,
                "node '" + printable(member.name) +
                    "' runs an older release that does not support conflict='crdt', or has not "
                    "been reachable; upgrade and start all nodes first");
  }
  return {};
}

Status check_older_client(const Body& request, const Layout& layout) {
  if (holds_alternative<LayoutChange>(request) && has_typed_buckets(layout)) {
    return fail(ErrorCode::version_mismatch,
                "the cluster has buckets with conflict='crdt', so a client of an older release "
                "cannot administer it; upgrade the client");
  }
  const Bytes bucket(right_for(request).bucket);
  if (bucket.empty() || layout.properties_of(bucket).kind != ObjectKind::crdt) return {};
  return fail(ErrorCode::version_mismatch,
              title_of_bucket(bucket) +
                  " has conflict='crdt', which this client's release does not support; upgrade it");
}

void disguise_typed_buckets(LayoutReply& reply) {
  if (reply.layout.empty()) return;
  auto layout = decode_layout(reply.layout);
  if (!layout || !has_typed_buckets(*layout)) return;
  for (BucketMap* buckets : {&layout->buckets, &layout->move.buckets}) {
    for (auto& [name, properties] : *buckets) {
      if (properties.kind == ObjectKind::crdt) properties.kind = ObjectKind::last_write_wins;
    }
  }
  reply.layout = encode_layout(*layout);
}

}  // namespace dynakv
