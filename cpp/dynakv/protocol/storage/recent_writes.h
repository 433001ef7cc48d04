// What the latest writes have stored at this node, by their IDs. A retry that finds its previous
// attempt here adopts it, so a value that was replaced in between stays replaced (I45).
//
// Every write appends, and only retries search. The IDs are spread over many rings, so that a
// search reads one short ring.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "dynakv/base/bytes.h"
#include "dynakv/domain/object/write_id.h"

namespace dynakv {

class RecentWrites {
 public:
  /// They take 8 MB together, and last four seconds at 50,000 writes a second.
  static constexpr std::size_t kRingCount = 256;
  static constexpr std::size_t kRingLength = 800;

  void note(std::uint64_t id, const StoredAttempt& attempt) {
    Ring& ring = rings_[ring_of(id)];
    if (ring.next == ring.items.size()) extend_or_wrap(ring);
    ring.items[ring.next++] = {id, attempt};
  }
  /// Notes the writes in an object that the `stored` one has not seen. REQUIRES: both are empty or
  /// well formed.
  void note_news(BytesView object, BytesView stored);

  /// Unknown if the attempt was not noted, or has been overwritten.
  StoredAttempt find(std::uint64_t id) const;
  void clear() { rings_ = {}; }

 private:
  struct Item {
    std::uint64_t id = 0;
    StoredAttempt attempt;
  };
  struct Ring {
    std::vector<Item> items;
    std::size_t next = 0;
  };

  static std::size_t ring_of(std::uint64_t id) { return (id >> 8) % kRingCount; }
  static void extend_or_wrap(Ring& ring);

  std::array<Ring, kRingCount> rings_;
};

}  // namespace dynakv
