#include "dynakv/node/net/older_peers.h"

#include <array>
#include <string>

#include "dynakv/domain/object/object_kinds.h"
#include "dynakv/node/net/links.h"
#include "dynakv/protocol/messages/layout_messages.h"
#include "dynakv/protocol/messages/rights.h"
#include "dynakv/protocol/messages/strong_messages.h"

namespace dynakv {
namespace {

struct NewerKind {
  ObjectKind kind;
  /// The first wire version that has it.
  std::uint8_t since;

  std::string text() const { return "conflict='" + std::string(traits_of(kind).name) + "'"; }
};

constexpr std::array kNewerKinds = {NewerKind{ObjectKind::crdt, kTypedBucketsSince},
                                    NewerKind{ObjectKind::strong, kStrongBucketsSince}};

}  // namespace

Status check_members_support(const LayoutChange& change, const Layout& present,
                             const Links& links) {
  const auto next = decode_layout(change.layout);
  for (const NewerKind& newer : kNewerKinds) {
    if (!next || !next->has_bucket_of_kind(newer.kind)) continue;
    const bool had_any = present.has_bucket_of_kind(newer.kind);
    for (const Member& member : next->members) {
      if (had_any && present.find(member.id) != nullptr) continue;
      if (links.version_with(member.id) >= newer.since) continue;
      return fail(ErrorCode::version_mismatch,
                  "node '" + printable(member.name) +
                      "' runs an older release that does not support " + newer.text() +
                      ", or has not been reachable; upgrade and start all nodes first");
    }
  }
  return {};
}

Status check_older_client(const Body& request, const Layout& layout, std::uint8_t wire_version) {
  const Bytes bucket(right_for(request).bucket);
  for (const NewerKind& newer : kNewerKinds) {
    if (wire_version >= newer.since) continue;
    if (holds_alternative<LayoutChange>(request) && layout.has_bucket_of_kind(newer.kind)) {
      return fail(ErrorCode::version_mismatch,
                  "the cluster has buckets with " + newer.text() +
                      ", so a client of an older release cannot administer it; upgrade the client");
    }
    if (bucket.empty() || layout.properties_of(bucket).kind != newer.kind) continue;
    return fail(ErrorCode::version_mismatch,
                title_of_bucket(bucket) + " has " + newer.text() +
                    ", which this client's release does not support; upgrade it");
  }
  return {};
}

void disguise_newer_buckets(LayoutReply& reply, std::uint8_t wire_version) {
  auto layout = decode_layout(reply.layout);
  for (const NewerKind& newer : kNewerKinds) {
    if (!layout || wire_version >= newer.since || !layout->has_bucket_of_kind(newer.kind)) continue;
    for (BucketMap* buckets : {&layout->buckets, &layout->move.buckets}) {
      for (auto& [name, properties] : *buckets) {
        if (properties.kind == newer.kind) properties.kind = ObjectKind::last_write_wins;
      }
    }
    reply.layout = encode_layout(*layout);
  }
}

}  // namespace dynakv
