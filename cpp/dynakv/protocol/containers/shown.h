// How clients without Redis commands see a container.
//
// A get shows a set or map as one of any other bucket, and the other types as one part
// (domain/strong/container_part.h). Of a container that is too large for that, it shows a part
// without elements. Backups and exports read every container in parts.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "dynakv/base/result.h"
#include "dynakv/domain/strong/container_header.h"
#include "dynakv/protocol/containers/records.h"

namespace dynakv::strong {

/// Of the records of a container that is shown whole, with their overhead.
inline constexpr std::size_t kShownContainerBytesMax = std::size_t{16} << 20;

/// shown_object() of any value. Errors: corruption.
Result<Bytes> show(Records& records, const Value& value);

struct ShownPart {
  /// Empty if only tombstones were found.
  Bytes object;
  /// The cursor of the next part; empty after the last.
  Bytes next;
};

/// An empty cursor asks for the first part. REQUIRES: the value is a container.
/// Errors: condition_failed, if the cursor is of another version; corruption.
Result<ShownPart> show_part(Records& records, const Value& value, BytesView cursor);

/// The records of the container that hold each element once.
NameRange element_names(const ContainerHeader& header);
/// The same as records of the partition; nothing if the container is packed.
std::optional<NameRange> element_records(const ContainerHeader& header);
/// The part object for consecutive ones of these, given as their names and plain_bytes(), or for
/// all of a packed container. REQUIRES: the value is a container with a valid header.
Bytes part_from_records(const Value& value, std::uint64_t offset,
                        const std::vector<std::pair<Bytes, Bytes>>& records);

}  // namespace dynakv::strong
