#include "dynakv/protocol/storage/recent_writes.h"

#include <algorithm>

#include "dynakv/domain/object/object_format.h"

namespace dynakv {

void RecentWrites::extend_or_wrap(Ring& ring) {
  if (ring.next == kRingLength) {
    ring.next = 0;
    return;
  }
  const std::size_t length = std::min(kRingLength, 2 * ring.next + 1);
  ring.items.reserve(length);
  ring.items.resize(length);
}

void RecentWrites::note_news(BytesView object, BytesView stored) {
  const Context seen = decode_object_head(stored).value_or(ObjectHead{}).context;
  // The entries of one attempt have consecutive dots.
  Item last;
  for (const SiblingView& sibling : siblings_unseen_by(seen, object)) {
    if (sibling.write_id == 0) continue;
    if (attempt_of(sibling.write_id) != last.id) {
      if (last.id != 0) note(last.id, last.attempt);
      last = {attempt_of(sibling.write_id), {}};
    }
    last.attempt.add(sibling.dot, sibling.written_at, sibling.write_id);
  }
  if (last.id != 0) note(last.id, last.attempt);
}

StoredAttempt RecentWrites::find(std::uint64_t id) const {
  const std::vector<Item>& items = rings_[ring_of(id)].items;
  const auto found = std::ranges::find(items, id, &Item::id);
  return found != items.end() ? found->attempt : StoredAttempt{};
}

}  // namespace dynakv
