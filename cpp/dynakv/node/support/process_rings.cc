#include "dynakv/node/support/process_rings.h"

#include <mutex>
#include <vector>

#include "dynakv/domain/layout/next_layout.h"

namespace dynakv {
namespace {

struct KnownRing {
  Layout layout;
  std::weak_ptr<const Ring> ring;
};

struct KnownRings {
  /// Only tried, because after a fork its holder may be gone.
  std::mutex mutex;
  std::vector<KnownRing> oldest_first;
};

}  // namespace

std::shared_ptr<const Ring> process_ring(const Layout& layout) {
  // Never destroyed, because loops may still run while the process exits.
  static KnownRings& known = *new KnownRings;
  std::shared_ptr<const Ring> before;
  if (const std::unique_lock lock(known.mutex, std::try_to_lock); lock) {
    std::erase_if(known.oldest_first, [](const KnownRing& each) { return each.ring.expired(); });
    for (const KnownRing& each : known.oldest_first) {
      if (each.layout.cluster != layout.cluster) continue;
      before = each.ring.lock();
      if (before != nullptr && has_same_places(each.layout, layout)) return before;
    }
  }
  auto ring = std::make_shared<const Ring>(Ring::build(layout, before.get()));
  if (const std::unique_lock lock(known.mutex, std::try_to_lock); lock) {
    known.oldest_first.push_back({layout, ring});
  }
  return ring;
}

}  // namespace dynakv
