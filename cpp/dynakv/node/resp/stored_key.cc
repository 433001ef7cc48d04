#include "dynakv/node/resp/stored_key.h"

#include <utility>

#include "dynakv/domain/object/object_kinds.h"
#include "dynakv/node/resp/arguments.h"

namespace dynakv::resp {

StoredKey::StoredKey(Object object, WallTime wall)
    : object_(std::make_unique<Object>(as_kind(ObjectKind::crdt, std::move(object)))),
      value_(read_typed(*object_, wall)) {}

const char* StoredKey::type_name() const {
  switch (value_.type) {
    case DataType::scalar:
      return "string";
    case DataType::set:
      return "set";
    case DataType::map:
      return "hash";
    case DataType::none:
      break;
  }
  return "none";
}

const StoredKey::Cells& StoredKey::cells_of(DataType type) const {
  if (exists() && value_.type != type) throw CommandError(kWrongType);
  return value_.cells;
}

std::optional<Bytes> StoredKey::string() const {
  const Cells& cells = cells_of(DataType::scalar);
  if (cells.empty()) return std::nullopt;
  return cells.begin()->second.text();
}

std::optional<Bytes> StoredKey::field(BytesView name) const {
  const auto found = fields().find(name);
  if (found == fields().end()) return std::nullopt;
  return found->second.text();
}

TypedOperation StoredKey::copy_operation(Bytes& text) const {
  TypedOperation copy{.steps = {{StepKind::clear}}};
  for (const auto& [name, cell] : value_.cells) {
    if (value_.type == DataType::set) {
      copy.steps.push_back({StepKind::add_member, name});
    } else if (is_string()) {
      text = cell.text();
      copy.steps.push_back({StepKind::put, value_.content_type, text});
    } else if (cell.is_counter()) {
      copy.steps.push_back({StepKind::increment_field, name, {}, saturated(*cell.number())});
    } else {
      copy.steps.push_back({StepKind::put_field, name, cell.value.value_or(BytesView())});
    }
  }
  copy.steps.push_back({.kind = StepKind::expire_at, .number = expires_at_ms()});
  return copy;
}

}  // namespace dynakv::resp
