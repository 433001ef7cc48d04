#include "dynakv/node/net/older_peers.h"

#include <array>
#include <optional>
#include <string>

#include "dynakv/domain/object/object_kinds.h"
#include "dynakv/node/net/links.h"
#include "dynakv/protocol/messages/membership/layout_messages.h"
#include "dynakv/protocol/messages/replication/strong_messages.h"
#include "dynakv/protocol/messages/rights.h"

namespace dynakv {
namespace {

/// A part of a layout that older releases cannot decode.
struct NewerFeature {
  /// Nothing: the right `script`.
  std::optional<ObjectKind> kind;
  /// The first wire version that has it.
  std::uint8_t since;

  bool is_used_by(const Layout& layout) const {
    return kind ? layout.has_bucket_of_kind(*kind) : has_script_grants(layout.users);
  }
  std::string text() const {
    return kind ? "conflict='" + std::string(traits_of(*kind).name) + "'" : "the right 'script'";
  }
};

constexpr std::array kNewerFeatures = {NewerFeature{ObjectKind::crdt, kTypedBucketsSince},
                                       NewerFeature{ObjectKind::strong, kStrongBucketsSince},
                                       NewerFeature{std::nullopt, kStrongBucketsSince}};

}  // namespace

Status check_members_support(const LayoutChange& change, const Layout& present,
                             const Links& links) {
  const auto next = decode_layout(change.layout);
  for (const NewerFeature& newer : kNewerFeatures) {
    if (!next || !newer.is_used_by(*next)) continue;
    const bool had_any = newer.is_used_by(present);
    for (const Member& member : next->members) {
      if (had_any && present.find(member.id) != nullptr) continue;
      if (links.peers().version_with(member.id) >= newer.since) continue;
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
  for (const NewerFeature& newer : kNewerFeatures) {
    if (wire_version >= newer.since) continue;
    if (holds_alternative<LayoutChange>(request) && newer.is_used_by(layout)) {
      return fail(ErrorCode::version_mismatch,
                  (newer.kind ? "the cluster has buckets with " : "the cluster has users with ") +
                      newer.text() +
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
  for (const NewerFeature& newer : kNewerFeatures) {
    if (!layout || wire_version >= newer.since || !newer.is_used_by(*layout)) continue;
    if (!newer.kind) lower_script_grants(layout->users);
    for (BucketMap* buckets : {&layout->buckets, &layout->move.buckets}) {
      for (auto& [name, properties] : *buckets) {
        if (properties.kind == newer.kind) properties.kind = ObjectKind::last_write_wins;
      }
    }
    reply.layout = encode_layout(*layout);
  }
}

}  // namespace dynakv
