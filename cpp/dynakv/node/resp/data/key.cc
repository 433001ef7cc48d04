#include "dynakv/node/resp/data/key.h"

#include "dynakv/node/frontend/request_failed.h"
#include "dynakv/node/resp/arguments.h"

namespace dynakv::resp {

const char* name_of_type(DataType type) {
  switch (type) {
    case DataType::scalar:
      return "string";
    case DataType::set:
      return "set";
    case DataType::map:
      return "hash";
    case DataType::list:
      return "list";
    case DataType::sorted_set:
      return "zset";
    case DataType::stream:
      return "stream";
    case DataType::none:
      break;
  }
  return "none";
}

void Key::expect(DataType wanted) const {
  const DataType found = type();
  if (found != DataType::none && found != wanted) throw CommandError(kWrongType);
}

std::optional<Bytes> Key::value_of(DataType wanted, BytesView name) const {
  expect(wanted);
  std::optional<Element> element = partition_->find(name_, name);
  if (!element) return std::nullopt;
  return std::move(element->value);
}

std::size_t Key::size(DataType wanted) const {
  expect(wanted);
  return partition_->size(name_);
}

Key::Elements Key::elements(DataType wanted) const {
  expect(wanted);
  Elements all;
  partition_->for_each(name_, [&all](BytesView name, Element&& element) {
    all.emplace_back(name, std::move(element.value));
  });
  return all;
}

std::int64_t Key::apply(const TypedStep& step) const {
  return value_or_throw(partition_->apply(name_, step));
}

void Key::set_string(BytesView value, std::int64_t deadline_ms) const {
  apply({StepKind::put, {}, value});
  if (deadline_ms != 0) apply({.kind = StepKind::expire_at, .number = deadline_ms});
}

void Key::check_length(Total length) const {
  if (length > partition_->value_bytes_max()) {
    throw CommandError("ERR string exceeds maximum allowed size (value_bytes_max)");
  }
}

void Key::rewrite(BytesView value) const {
  check_length(value.size());
  set_string(value, expires_at_ms());
}

void Key::copy_from(const Key& source) const {
  std::vector<std::pair<Bytes, Element>> all;
  source.partition_->for_each(source.name_, [&all](BytesView name, Element&& element) {
    all.emplace_back(name, std::move(element));
  });
  const DataType copied = source.type();
  apply({StepKind::clear});
  for (const auto& [name, element] : all) {
    if (copied == DataType::set) {
      apply({StepKind::add_member, name});
    } else if (copied == DataType::scalar) {
      apply({StepKind::put, element.content_type, element.value});
    } else if (element.is_counter) {
      apply({StepKind::increment_field, name, {}, integer_argument(element.value)});
    } else {
      apply({StepKind::put_field, name, element.value});
    }
  }
  apply({.kind = StepKind::expire_at, .number = source.expires_at_ms()});
}

}  // namespace dynakv::resp
