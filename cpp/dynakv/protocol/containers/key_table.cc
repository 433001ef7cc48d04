#include "dynakv/protocol/containers/key_table.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "dynakv/base/check.h"
#include "dynakv/domain/object/typed_value.h"
#include "dynakv/domain/strong/partition_name.h"
#include "dynakv/protocol/config/options.h"
#include "dynakv/protocol/containers/fields.h"
#include "dynakv/protocol/operations/object_partition.h"
#include "dynakv/protocol/routing/request_parameters.h"
#include "dynakv/protocol/storage/store_keys.h"

namespace dynakv::strong {
namespace {

/// The first byte of a map's values.
constexpr char kPlainField = 'v';
constexpr char kCounterField = 'c';

Bytes record_of_key(BytesView key) { return Bytes(1, kKeyTag).append(key); }

DataType type_of_value(const Value& value) {
  if (!is_container(value)) return EntryTable(value.entries).type();
  ByteReader in(plain_bytes(value));
  return read_header(in).type;
}

Result<std::int64_t> increment_field(const Fields& fields, const TypedStep& step) {
  const std::optional<BytesView> stored = fields.find(step.name);
  const auto before = parse_integer(stored && !stored->empty() ? stored->substr(1) : "0");
  if (!before) {
    return fail(
        ErrorCode::not_an_integer,
        "the field holds a value that is not a 64-bit decimal integer; replace or delete it");
  }
  const Total after = Total{*before} + step.number;
  if (after != saturated(after)) {
    return fail(ErrorCode::overflow,
                "the result would not fit a signed 64-bit integer; nothing was changed");
  }
  const auto put = fields.put(step.name, kCounterField + std::to_string(saturated(after)));
  return put ? Result<std::int64_t>(saturated(after)) : fail(put.error());
}

Result<std::int64_t> apply_to_fields(const Fields& fields, const TypedStep& step) {
  if (step.kind == StepKind::increment_field) return increment_field(fields, step);
  if (!traits_of(step.kind).adds) return fields.erase(step.name) ? 1 : 0;
  if (step.kind == StepKind::add_member && fields.find(step.name)) return 0;
  const auto is_new = fields.put(
      step.name, step.kind == StepKind::put_field ? Bytes(1, kPlainField).append(step.value) : "");
  return is_new ? Result<std::int64_t>(*is_new ? 1 : 0) : fail(is_new.error());
}

Error exhaustion_error() {
  return {ErrorCode::value_too_large,
          "one command, script or transaction can change " + std::to_string(kOperationChangesMax) +
              " records or " + std::to_string(kOperationEffectBytesMax >> 20) +
              " MiB, and examine " + std::to_string(kOperationRecordsMax) + " records or " +
              std::to_string(kOperationWorkBytesMax >> 20) +
              " MiB; nothing was changed; use smaller ranges or counts, scan, or trim in steps; "
              "in the middle of a long list, overwrite an element with LSET instead of LREM"};
}

}  // namespace

DataType KeyTable::Open::type() const {
  if (container) return container->exists() ? container->type() : DataType::none;
  return element ? DataType::scalar : DataType::none;
}

KeyTable::Open& KeyTable::open(BytesView key) {
  auto at = open_.lower_bound(key);
  if (at != open_.end() && at->first == key) return at->second;
  at = open_.try_emplace(at, Bytes(key));
  if (key.size() <= kKeyBytesMax && !records_.is_exhausted()) {
    load(records_.get(record_of_key(key)), at->second);
  }
  return at->second;
}

void KeyTable::load(const Value& value, Open& loaded) {
  if (!value.exists()) return;
  if (is_container(value)) {
    loaded.expires_at_ms = value.entries.siblings().front().payload.expires_at_ms;
    loaded.container = Container::decode(records_, plain_bytes(value));
    if (!loaded.container) failure_ = {ErrorCode::corruption, "the header of a key is malformed"};
    return;
  }
  records_.note_work(value.bytes());
  const TypedValue typed = read_typed(value.entries, wall());
  loaded.expires_at_ms = typed.expires_at_ms;
  if (typed.type == DataType::scalar) {
    const Cell& cell = typed.cells.begin()->second;
    loaded.element = Element{cell.text(), Bytes(typed.content_type), cell.is_counter()};
  } else if (typed.type != DataType::none) {
    const Fields fields(loaded.container.emplace(records_, typed.type));
    for (const auto& [name, cell] : typed.cells) {
      const char kind = cell.is_counter() ? kCounterField : kPlainField;
      const auto put = fields.put(name, typed.type == DataType::map ? kind + cell.text() : Bytes());
      if (!put) failure_ = put.error();
    }
    loaded.container->forget_changes();
  }
}

std::int64_t KeyTable::expires_at_ms(BytesView key) {
  const Open& opened = open(key);
  return opened.type() != DataType::none ? opened.expires_at_ms : 0;
}

std::size_t KeyTable::size(BytesView key) {
  const Open& opened = open(key);
  return opened.container ? opened.container->size() : opened.element ? 1 : 0;
}

Element KeyTable::element_of(DataType type, BytesView value) {
  if (type != DataType::map || value.empty()) return {Bytes(value)};
  return {Bytes(value.substr(1)), {}, value.front() == kCounterField};
}

std::optional<Element> KeyTable::find(BytesView key, BytesView name) {
  Open& opened = open(key);
  if (opened.element) records_.note_work(opened.element->value.size());
  if (!opened.container) return opened.element;
  const std::optional<BytesView> value = Fields(*opened.container).find(name);
  return value ? std::optional(element_of(opened.type(), *value)) : std::nullopt;
}

void KeyTable::for_each(BytesView key, const Visitor& visit) {
  Open& opened = open(key);
  if (opened.element) return visit({}, Element(*opened.element));
  if (!opened.container) return;
  std::vector<std::pair<Bytes, Bytes>> all;
  Fields(*opened.container).for_each([&all](BytesView name, BytesView value) {
    all.emplace_back(name, value);
    return true;
  });
  if (records_.is_exhausted()) return;
  std::ranges::sort(all);
  for (const auto& [name, value] : all) visit(name, element_of(opened.type(), value));
}

Result<std::int64_t> KeyTable::apply(BytesView key, const TypedStep& step) {
  if (const Status valid = validate_step(step, value_bytes_max_); !valid) {
    return fail(valid.error());
  }
  if (records_.is_exhausted()) return fail(exhaustion_error());
  if (step.kind == StepKind::clear || step.kind == StepKind::put) {
    const auto at = open_.find(key);
    const bool existed = at != open_.end() ? at->second.type() != DataType::none
                                           : records_.get(record_of_key(key)).exists();
    store(key, step.kind == StepKind::put ? plain_entries(step.value, step.name, wall(), 0)
                                          : Object(ObjectKind::crdt));
    adds_data_ = adds_data_ || step.kind == StepKind::put;
    return existed ? 1 : 0;
  }
  if (step.kind == StepKind::expect_entries) {
    return fail(ErrorCode::invalid_argument, "the operation has a step that needs a crdt bucket");
  }
  if (wall().is_disputed(expires_at_ms(key))) return fail(disputed_expiry_error());
  const DataType held = type(key);
  const DataType wanted = traits_of(step.kind).type;
  if (wanted == DataType::none) return held != DataType::none ? set_expiry(key, step) : 0;
  if (held != DataType::none && held != wanted) return fail(wrong_type_error(held, wanted));
  if (wanted == DataType::scalar) return apply_to_scalar(key, step);
  return apply_to_fields(Fields(container(key, wanted)), step);
}

Result<std::int64_t> KeyTable::apply_to_scalar(BytesView key, const TypedStep& step) {
  const bool is_scalar = open(key).element.has_value();
  Object entries = is_scalar ? records_.get(record_of_key(key)).entries : Object(ObjectKind::crdt);
  const auto results = apply_to_entries({.steps = {step}}, wall(), entries);
  if (!results) return fail(results.error());
  adds_data_ = adds_data_ || traits_of(step.kind).adds;
  store(key, std::move(entries));
  return results->front();
}

std::int64_t KeyTable::set_expiry(BytesView key, const TypedStep& step) {
  const std::int64_t now_ms = wall().milliseconds;
  std::int64_t deadline_ms = step.number;
  if (step.kind == StepKind::expire_in) {
    deadline_ms = step.number == 0 ? now_ms : wall().deadline_after(step.number);
  }
  Open& opened = open(key);
  if (deadline_ms != 0 && deadline_ms <= now_ms) {
    store(key, Object(ObjectKind::crdt));
  } else if (opened.container) {
    opened.expires_at_ms = deadline_ms;
    opened.container->change_header();
  } else if (opened.element && !opened.element->is_counter) {
    const Element& element = *opened.element;
    store(key, plain_entries(element.value, element.content_type, wall(), deadline_ms));
  } else if (const auto set = apply_to_scalar(key, step); !set) {
    failure_ = set.error();
  }
  return 1;
}

void KeyTable::check_gaps(const Open& opened) {
  if (opened.container && opened.container->has_gap()) failure_ = missing_elements_error();
}

void KeyTable::store(BytesView key, Object entries) {
  if (const auto at = open_.find(key); at != open_.end()) {
    check_gaps(at->second);
    open_.erase(at);
  }
  if (const Status valid = validate_key("any", key); !valid) {
    if (!entries.siblings().empty()) failure_ = valid.error();
    return;
  }
  records_.put(record_of_key(key), std::move(entries));
}

Container& KeyTable::container(BytesView key, DataType type) {
  Open& opened = open(key);
  if (opened.type() == type && opened.container) return *opened.container;
  const bool was_emptied = opened.container && opened.container->is_changed();
  if (opened.container && opened.container->type() == type) {
    opened.expires_at_ms = 0;
    return *opened.container;
  }
  opened = {};
  Container& created = opened.container.emplace(records_, type);
  if (was_emptied) created.change_header();
  return created;
}

void KeyTable::rename(BytesView source, BytesView target) {
  DYNAKV_CHECK(source != target);
  Object entries = records_.get(record_of_key(source)).entries;
  if (const auto at = open_.find(source); at != open_.end()) open_.erase(at);
  records_.disown(record_of_key(source));
  store(target, std::move(entries));
}

void KeyTable::copy(BytesView source, BytesView target) {
  DYNAKV_CHECK(source != target);
  adds_data_ = true;
  const Value& value = records_.get(record_of_key(source));
  if (container_id(value).empty()) return store(target, value.entries);
  store(target, Object(ObjectKind::crdt));
  const DataType copied = type(source);
  container(target, copied).copy_from(container(source, copied));
  open(target).expires_at_ms = expires_at_ms(source);
}

KeyVersion KeyTable::version(BytesView key) {
  const Value& value = records_.get(record_of_key(key));
  return {value.exists(), value.exists() ? value.version : value.last_version};
}

std::size_t KeyTable::stored_bytes(BytesView key) {
  const Open& opened = open(key);
  const bool is_spread = opened.container && !opened.container->is_packed();
  return key.size() + records_.get(record_of_key(key)).bytes() +
         (is_spread ? opened.container->header().bytes : 0);
}

Bytes KeyTable::scan(const NameRange& keys, std::size_t record_count, const KeyVisitor& visit) {
  const NameRange names{
      record_of_key(keys.first),
      keys.last.empty() ? end_of_prefix(record_of_key({})) : record_of_key(keys.last),
      keys.is_reversed};
  const Bytes next = records_.scan(names, record_count, [&](BytesView name, const Value& value) {
    return visit(name.substr(1), type_of_value(value)) && !records_.is_exhausted();
  });
  return next.empty() ? next : next.substr(1);
}

void KeyTable::flush() {
  open_.clear();
  records_.flush_keys();
}

Status KeyTable::commit() {
  while (!open_.empty()) {
    auto node = open_.extract(open_.begin());
    check_gaps(node.mapped());
    std::optional<Container>& changed = node.mapped().container;
    if (!changed || !changed->is_changed()) continue;
    adds_data_ = adds_data_ || changed->has_grown();
    store(node.key(), changed->exists() ? container_entries(changed->finish(), wall(),
                                                            node.mapped().expires_at_ms)
                                        : Object(ObjectKind::crdt));
  }
  if (records_.is_exhausted()) return fail(exhaustion_error());
  if (failure_) return fail(*std::exchange(failure_, std::nullopt));
  return {};
}

void KeyTable::roll_back(std::size_t savepoint) {
  open_.clear();
  failure_.reset();
  records_.roll_back(savepoint);
}

}  // namespace dynakv::strong
