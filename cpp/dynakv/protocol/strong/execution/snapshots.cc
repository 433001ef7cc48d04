#include "dynakv/protocol/strong/execution/snapshots.h"

#include "dynakv/base/check.h"

namespace dynakv::strong {
namespace {

constexpr Duration kSnapshotIdleTime = seconds(60);
/// Of a map's node and the vectors of a value.
constexpr std::size_t kEarlierValueBytes = 256;

}  // namespace

template <typename Predicate>
void Snapshots::close_if(Predicate is_chosen) {
  open_.remove_if([&](const Snapshot& snapshot) {
    const bool closes = is_chosen(snapshot);
    if (closes) bytes_ -= snapshot.bytes;
    return closes;
  });
  DYNAKV_CHECK(!open_.empty() || bytes_ == 0);
}

void Snapshots::open(const PartitionName& partition, Stamp id, Instant now) {
  if (open_.size() == kSnapshotCountMax) {
    bytes_ -= open_.front().bytes;
    open_.pop_front();
  }
  open_.push_back({partition, id, now});
}

const ValueMap* Snapshots::use(const PartitionName& partition, Stamp id, Instant now) {
  for (Snapshot& snapshot : open_) {
    if (snapshot.id != id || snapshot.partition != partition) continue;
    snapshot.used_at = now;
    return &snapshot.earlier;
  }
  return nullptr;
}

void Snapshots::close(const PartitionName& partition, Stamp id) {
  close_if([&](const Snapshot& each) { return each.id == id && each.partition == partition; });
}

void Snapshots::close(const PartitionName& partition) {
  close_if([&](const Snapshot& each) { return each.partition == partition; });
}

void Snapshots::close_others(const PartitionName& partition, Stamp id) {
  close_if([&](const Snapshot& each) { return each.id != id && each.partition == partition; });
}

void Snapshots::close_idle(Instant now) {
  close_if([now](const Snapshot& each) { return now - each.used_at >= kSnapshotIdleTime; });
}

void Snapshots::close_all() {
  close_if([](const Snapshot&) { return true; });
}

void Snapshots::note_draft(const PartitionName& partition, Stamp ballot, Stamp found) {
  close_if([&](const Snapshot& each) {
    return ballot_of(each.head) != ballot && each.head != found && each.partition == partition;
  });
}

void Snapshots::note_head(const PartitionName& partition, Stamp head) {
  for (Snapshot& snapshot : open_) {
    if (snapshot.partition == partition) snapshot.head = head;
  }
}

void Snapshots::note_change(const PartitionName& partition, BytesView name, const Value& before) {
  for (Snapshot& snapshot : open_) {
    if (snapshot.partition != partition || snapshot.earlier.contains(name)) continue;
    snapshot.earlier.emplace(name, before);
    const std::size_t bytes = kEarlierValueBytes + name.size() + before.bytes();
    snapshot.bytes += bytes;
    bytes_ += bytes;
  }
  if (bytes_ > bytes_max_) close(partition);
}

}  // namespace dynakv::strong
