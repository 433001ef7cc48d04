#include "dynakv/protocol/strong/execution/upload.h"

#include <algorithm>
#include <optional>
#include <string>

#include "dynakv/domain/strong/container_part.h"
#include "dynakv/domain/strong/partition_name.h"
#include "dynakv/protocol/containers/list.h"
#include "dynakv/protocol/containers/sorted_set.h"
#include "dynakv/protocol/containers/stream.h"

namespace dynakv::strong {
namespace {

constexpr std::int64_t kUploadTtlMsMax = 3'600'000;

Bytes upload_name(std::uint64_t upload, std::uint64_t part_count) {
  return kUploadTag + sortable(upload) + sortable(part_count);
}

Status add_elements(const Part& part, std::size_t value_bytes_max, Container& container) {
  for (const auto& [name, value] : part.elements) {
    const std::size_t value_bytes = part.type == DataType::map      ? value.size() - 1
                                    : part.type == DataType::stream ? value.size()
                                                                    : 0;
    if (const std::size_t bytes = std::max(name.size(), value_bytes); bytes > value_bytes_max) {
      return fail(ErrorCode::value_too_large, "an element has " + std::to_string(bytes) +
                                                  " bytes, and value_bytes_max is " +
                                                  std::to_string(value_bytes_max));
    }
    if (part.type == DataType::list) {
      List(container).push(ListEnd::tail, name);
    } else if (part.type == DataType::sorted_set) {
      if (Status set = SortedSet(container).set(name, decode_score(value)); !set) return set;
    } else if (part.type == DataType::stream) {
      if (!Stream(container).add_element(name, value)) {
        return fail(ErrorCode::invalid_argument, "the IDs of a stream's entries must ascend");
      }
    } else if (const auto put = Fields(container).put(name, value); !put) {
      return fail(put.error());
    }
  }
  return {};
}

}  // namespace

Status upload_part(const PartWrite& write, std::size_t value_bytes_max, Records& records) {
  const Bytes before = upload_name(write.upload, write.number);
  const Bytes after = upload_name(write.upload, write.number + 1);
  if (write.part.empty()) {
    records.put(before, Object(ObjectKind::crdt));
    records.put(after, Object(ObjectKind::crdt));
    return {};
  }
  const std::optional<Part> part = decode_part(write.part, kTransactionItemsMax);
  if (!part || part->elements.empty()) {
    return fail(ErrorCode::invalid_argument, "a part is malformed, empty or has too many elements");
  }
  if (!write.is_last && records.get(after).exists()) return {};
  std::optional<Container> container(std::in_place, records, part->type);
  if (write.number > 0) {
    const Value& upload = records.get(before);
    if (!upload.exists()) {
      return fail(ErrorCode::stale, "the earlier parts of the key have expired; write it again");
    }
    container = Container::decode(records, plain_bytes(upload));
    if (!container) return fail(ErrorCode::corruption, "the header of an upload is malformed");
    if (container->type() != part->type) {
      return fail(ErrorCode::invalid_argument, "the parts of a key have different types");
    }
    records.disown(before);
  }
  if (Status added = add_elements(*part, value_bytes_max, *container); !added) return added;
  const WallTime wall = records.wall();
  const std::int64_t expires_at_ms =
      write.is_last
          ? write.expiry_ms
          : wall.deadline_after(std::clamp<std::int64_t>(write.expiry_ms, 1, kUploadTtlMsMax));
  records.put(write.is_last ? kKeyTag + write.key : after,
              container_entries(container->finish(), wall, expires_at_ms));
  if (!records.is_exhausted()) return {};
  return fail(ErrorCode::value_too_large, "a part of the key is too large; nothing was applied");
}

}  // namespace dynakv::strong
