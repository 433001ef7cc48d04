#include "dynakv/protocol/containers/trim.h"

#include <algorithm>

namespace dynakv::strong {
namespace {

/// A copy may write this much for each record that it saves erasing.
constexpr std::size_t kCopiedBytesPerErasure = 256;
/// What a copied record adds to the effects beside its name and value, at most.
constexpr std::size_t kCopiedRecordBytes = 112;

std::size_t count_up_to(Container& container, NameRange range, std::size_t count) {
  return container.skip(range, count);
}

}  // namespace

Trim plan_trim(Container& container, const NameRange& all, const NameRange& removed) {
  if (removed.first >= removed.last) return {};
  const std::size_t size = container.size();
  const std::size_t records_each = container.type() == DataType::sorted_set ? 2 : 1;
  const NameRange before{all.first, removed.first};
  const NameRange after{removed.last, all.last};
  Trim trim;
  for (std::size_t limit = 64;; limit *= 4) {
    trim.removed_count = count_up_to(container, removed, limit);
    if (trim.removed_count < limit) break;
    const std::size_t others =
        count_up_to(container, before, limit) + count_up_to(container, after, limit);
    trim.removed_count = size - std::min(others, size);
    if (others < limit) break;
    if (!container.may_change((limit + 1) * records_each)) return {};
  }
  if (trim.removed_count == 0) return {};
  const std::size_t kept_count = size - std::min(trim.removed_count, size);
  if (!container.may_change(std::min(kept_count, trim.removed_count) * records_each)) return {};
  if (kept_count < trim.removed_count) {
    const std::size_t bytes_max = std::min(trim.removed_count * kCopiedBytesPerErasure,
                                           kOperationEffectBytesMax / records_each);
    std::size_t bytes = 0;
    for (const NameRange& kept : {before, after}) {
      if (kept.first >= kept.last) continue;
      container.scan(kept, [&](BytesView name, BytesView value) {
        trim.records.emplace_back(name, value);
        bytes += kCopiedRecordBytes + name.size() + value.size();
        return bytes <= bytes_max;
      });
    }
    trim.copies = bytes <= bytes_max && trim.records.size() == kept_count;
    if (trim.copies) return trim;
    trim.records.clear();
    if (!container.may_change(trim.removed_count * records_each)) return {};
  }
  container.scan(removed, [&](BytesView name, BytesView value) {
    // The value of a sorted set's index is a long member.
    trim.records.emplace_back(name, container.type() == DataType::sorted_set ? value : "");
    return trim.records.size() < trim.removed_count;
  });
  return trim;
}

Bytes bound_at(Container& container, NameRange all, std::size_t index) {
  const std::size_t from_end = container.size() - std::min(index, container.size());
  all.is_reversed = from_end < index;
  container.skip(all, std::min(index, from_end));
  return std::move(all.start());
}

}  // namespace dynakv::strong
