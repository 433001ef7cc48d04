// Targets start a new node for each input, so that a failure can be replayed. Building its ring
// would take most of the time. A ring is a pure function of the layout, so inputs can share it.
#pragma once

#include <deque>
#include <memory>
#include <utility>

#include "dynakv/domain/layout/next_layout.h"
#include "dynakv/domain/layout/ring.h"

namespace dynakv::fuzz {

/// A RingSource that keeps the rings that it built last.
inline std::shared_ptr<const Ring> shared_ring(const Layout& layout) {
  constexpr std::size_t kKeptCount = 8;
  static std::deque<std::pair<Layout, std::shared_ptr<const Ring>>> kept;
  for (const auto& [known, ring] : kept) {
    if (has_same_places(known, layout)) return ring;
  }
  if (kept.size() == kKeptCount) kept.pop_front();
  return kept.emplace_back(layout, std::make_shared<const Ring>(Ring::build(layout))).second;
}

}  // namespace dynakv::fuzz
