#include "dynakv/domain/object/object_kinds.h"

#include <utility>
#include <vector>

#include "dynakv/base/check.h"

namespace dynakv {
namespace {

/// REQUIRES: the parts are valid for the kind.
Object assemble(ObjectKind kind, Context context, std::vector<Sibling> siblings) {
  std::optional<Object> object = Object::from_parts(kind, std::move(context), std::move(siblings));
  DYNAKV_CHECK(object.has_value());
  return std::move(*object);
}

Object as_siblings(const Object& object) {
  std::vector<Sibling> values = object.siblings();
  std::erase_if(values, [](const Sibling& sibling) { return sibling.deleted; });
  return assemble(ObjectKind::siblings, object.context(), std::move(values));
}

Object as_register(const Object& object) {
  Object latest(ObjectKind::last_write_wins);
  for (const Sibling& sibling : object.siblings()) {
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
  switch (kind) {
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
