#include "dynakv/protocol/operations/object_partition.h"

#include <string>
#include <utility>

#include "dynakv/domain/object/object_kinds.h"
#include "dynakv/protocol/config/options.h"

namespace dynakv {

Status validate_step(const TypedStep& step, std::size_t value_bytes_max) {
  static_assert(kOperationBytesMax == kValueBytesHardMax);
  if (step.kind == StepKind::put && step.value.size() > value_bytes_max) {
    return fail(ErrorCode::value_too_large, "the value has " + std::to_string(step.value.size()) +
                                                " bytes, and value_bytes_max is " +
                                                std::to_string(value_bytes_max));
  }
  if (step.kind == StepKind::put && step.name.size() > kContentTypeBytesMax) {
    return fail(ErrorCode::value_too_large, "a content type must have at most 255 bytes");
  }
  return validate_step(step);
}

Element ObjectPartition::element_of(const Cell& cell) const {
  return {cell.text(), Bytes(editor_.content_type_of(cell)), cell.is_counter()};
}

std::optional<Element> ObjectPartition::find(BytesView, BytesView name) {
  const std::optional<Cell> cell = editor_.find(name);
  return cell ? std::optional(element_of(*cell)) : std::nullopt;
}

void ObjectPartition::for_each(BytesView, const Visitor& visit) {
  for (const auto& [name, cell] : editor_.cells()) visit(name, element_of(cell));
}

Result<std::int64_t> ObjectPartition::apply(BytesView, const TypedStep& step) {
  if (const Status valid = validate_step(step, value_bytes_max_); !valid)
    return fail(valid.error());
  if (++step_count_ > kStepCountMax) return fail(typed_limit_error());
  adds_data_ = adds_data_ || traits_of(step.kind).adds;
  return editor_.apply(steps_.keep(step));
}

Status ObjectPartition::commit(Object& object) {
  if (Status fits = editor_.check_size(); !fits) return fits;
  editor_.commit(object);
  return {};
}

ObjectSnapshot::ObjectSnapshot(BytesView key, Object object, WallTime wall,
                               std::size_t value_bytes_max)
    : object_(as_kind(ObjectKind::crdt, std::move(object))),
      writer_{wall,
              [this] {
                return Dot{ActorId{}, ++dot_count_};
              }},
      partition_(key, object_, writer_, value_bytes_max) {}

}  // namespace dynakv
