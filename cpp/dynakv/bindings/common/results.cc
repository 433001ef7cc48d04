#include "dynakv/bindings/common/results.h"

#include <utility>

#include "dynakv/bindings/common/bind_errors.h"
#include "dynakv/domain/object/object_format.h"
#include "dynakv/domain/strong/container_header.h"
#include "dynakv/domain/strong/container_part.h"
#include "dynakv/domain/strong/record.h"

namespace dynakv {
std::vector<std::string> node_names(const Layout* layout, std::span<const NodeId> ids) {
  std::vector<std::string> names;
  names.reserve(ids.size());
  for (const NodeId& id : ids) names.push_back(name_in(layout, id));
  return names;
}

Got got_of_stored(ObjectKind kind, Bytes stored, std::uint64_t scope, WallTime wall) {
  if (kind == ObjectKind::strong) {
    strong::Value value = unwrap(strong::decode_record(stored)).value;
    if (strong::is_container(value)) {
      ByteReader in(strong::plain_bytes(value));
      const strong::ContainerHeader header = strong::read_header(in);
      const std::string words = "(" + std::string(strong::container_type_name(header.type)) +
                                " of size " + std::to_string(header.count) + ")";
      value.entries = strong::plain_entries(words, {}, {}, 0);
    }
    stored = strong::shown_object(value);
  }
  return {std::move(stored), scope, wall};
}

ObjectOutline Got::outline() const {
  if (decoded_) return *decoded_;
  return encoded_.empty() ? ObjectOutline{} : unwrap(decode_outline(encoded_));
}

const Object& Got::object() {
  if (!decoded_) {
    decoded_ = encoded_.empty() ? Object{} : unwrap(decode_object(encoded_));
    encoded_ = Bytes{};
  }
  return *decoded_;
}

}  // namespace dynakv
