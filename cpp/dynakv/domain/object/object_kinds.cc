#include "dynakv/domain/object/object_kinds.h"

#include <string>
#include <utility>
#include <vector>

#include "dynakv/base/check.h"
#include "dynakv/domain/object/entry.h"
#include "dynakv/domain/object/field_stamps.h"

namespace dynakv {
namespace {

/// REQUIRES: the parts are valid for the kind.
Object assemble(ObjectKind kind, Context context, std::vector<Sibling> siblings) {
  std::optional<Object> object = Object::from_parts(kind, std::move(context), std::move(siblings));
  DYNAKV_CHECK(object.has_value());
  return std::move(*object);
}

// Each sibling is converted on its own, so that equal dots keep equal contents on all nodes.
Object without_entries(const Object& object) {
  std::vector<Sibling> values;
  for (const Sibling& sibling : object.siblings()) {
    const Entry entry = decode_entry(sibling.payload.value).value_or(Entry{});
    if (entry.type == DataType::none) continue;
    const bool is_plain = entry.kind == EntryKind::value && entry.type == DataType::scalar;
    values.push_back(sibling);
    values.back().payload.value = is_plain ? Bytes(entry.value) : to_string(entry);
    // Values with one ID would be shown once.
    if (!is_plain) values.back().payload.write_id = 0;
  }
  return assemble(ObjectKind::siblings, object.context(), std::move(values));
}

Object as_entries(const Object& object) {
  std::vector<Sibling> values = object.siblings();
  std::erase_if(values, [](const Sibling& sibling) { return sibling.deleted; });
  for (Sibling& sibling : values) {
    Bytes& value = sibling.payload.value;
    value = encode_entry({.kind = EntryKind::value, .type = DataType::scalar, .value = value});
    drop_stamps(sibling.payload.content_type);
  }
  return assemble(ObjectKind::crdt, object.context(), std::move(values));
}

/// Between two kinds that have entries.
Object relabelled(ObjectKind kind, const Object& object) {
  std::vector<Sibling> entries = object.siblings();
  std::erase_if(entries, [](const Sibling& sibling) {
    return sibling.payload.value.starts_with(static_cast<char>(EntryKind::head));
  });
  return assemble(kind, object.context(), std::move(entries));
}

Object as_siblings(const Object& object) {
  std::vector<Sibling> values = object.siblings();
  std::erase_if(values, [](const Sibling& sibling) { return sibling.deleted; });
  return assemble(ObjectKind::siblings, object.context(), std::move(values));
}

Object as_register(const Object& object) {
  Object latest(ObjectKind::last_write_wins);
  for (Sibling sibling : object.siblings()) {
    drop_stamps(sibling.payload.content_type);
    Context own;
    own.add_isolated(sibling.dot);
    latest.join(assemble(ObjectKind::last_write_wins, std::move(own), {sibling}));
  }
  return latest;
}

}  // namespace

std::optional<ObjectKind> object_kind_named(std::string_view name) {
  for (std::uint8_t number = 0; is_object_kind(number); ++number) {
    const auto kind = static_cast<ObjectKind>(number);
    if (traits_of(kind).name == name) return kind;
  }
  return std::nullopt;
}

std::string object_kind_names() {
  std::string names;
  for (std::uint8_t number = 0; is_object_kind(number); ++number) {
    if (number > 0) names += is_object_kind(static_cast<std::uint8_t>(number + 1)) ? ", " : " or ";
    names.append("'").append(traits_of(static_cast<ObjectKind>(number)).name).append("'");
  }
  return names;
}

Object as_kind(ObjectKind kind, Object object) {
  if (object.kind() == kind) return object;
  if (traits_of(object.kind()).has_entries) {
    if (traits_of(kind).has_entries) return relabelled(kind, object);
    object = without_entries(object);
  }
  switch (kind) {
    case ObjectKind::strong:
      return relabelled(kind, as_entries(object));
    case ObjectKind::crdt:
      return as_entries(object);
    case ObjectKind::siblings:
      return as_siblings(object);
    case ObjectKind::last_write_wins:
      return as_register(object);
  }
  return object;
}

void join_as(ObjectKind kind, Object& object, const Object& other) {
  if (object.kind() == other.kind()) return object.join(other);
  if (other.is_absent()) return;
  if (object.is_absent()) {
    object = other;
    return;
  }
  object = as_kind(kind, std::move(object));
  object.join(as_kind(kind, other));
}

}  // namespace dynakv
