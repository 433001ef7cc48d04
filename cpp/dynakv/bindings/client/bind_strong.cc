#include "dynakv/bindings/client/bind_strong.h"

#include <pybind11/stl.h>

#include <tuple>
#include <utility>
#include <vector>

#include "dynakv/base/byte_io.h"
#include "dynakv/bindings/client/client_handle.h"
#include "dynakv/bindings/common/bind_errors.h"
#include "dynakv/bindings/common/results.h"
#include "dynakv/domain/object/object_format.h"
#include "dynakv/domain/strong/container_part.h"
#include "dynakv/domain/strong/head.h"
#include "dynakv/domain/strong/lock_request.h"
#include "dynakv/domain/strong/partition_name.h"
#include "dynakv/domain/strong/record.h"
#include "dynakv/domain/strong/transaction.h"
#include "dynakv/protocol/containers/shown.h"

namespace dynakv {
namespace {

namespace py = pybind11;

/// A keyspace, and a collection in it or nothing.
using Target = std::pair<Bytes, Bytes>;
/// The timeout and the tag.
using StrongTerms = std::pair<double, std::uint64_t>;

template <typename Struct, typename Tuple>
Struct struct_from(Tuple&& fields) {
  return std::apply([](auto&&... each) { return Struct{std::forward<decltype(each)>(each)...}; },
                    std::forward<Tuple>(fields));
}

template <typename Struct, typename... Fields>
std::vector<Struct> structs_from(const py::handle& rows) {
  std::vector<Struct> structs;
  for (const py::handle row : rows) {
    structs.push_back(struct_from<Struct>(row.cast<std::tuple<Fields...>>()));
  }
  return structs;
}

/// See Request in python/dynakv/_data/strong_requests.py.
strong::Transaction transaction_from(const py::handle& request) {
  strong::Transaction transaction{
      .validated_at = request.attr("validated_at").cast<strong::Stamp>(),
      .checks = structs_from<strong::ItemCheck, Bytes, strong::Stamp>(request.attr("checks")),
      .range_checks = structs_from<strong::RangeCheck, Bytes, Bytes, std::uint64_t>(
          request.attr("range_checks")),
      .writes =
          structs_from<strong::ItemWrite, Bytes, bool, Bytes, Bytes, std::int64_t, std::int64_t>(
              request.attr("writes")),
      .read = request.attr("read").cast<Bytes>(),
      .snapshot = request.attr("snapshot").cast<strong::Stamp>(),
      .ends_snapshot = request.attr("ends_snapshot").cast<bool>()};
  if (const py::object range = request.attr("range"); !range.is_none()) {
    transaction.range =
        struct_from<strong::RangeRead>(range.cast<std::tuple<Bytes, Bytes, bool, std::uint32_t>>());
    transaction.range->part_cursor = request.attr("part_cursor").cast<std::optional<Bytes>>();
  }
  if (const py::object part = request.attr("part"); !part.is_none()) {
    transaction.part = struct_from<strong::PartWrite>(
        part.cast<std::tuple<Bytes, Bytes, std::uint64_t, std::uint64_t, bool, std::int64_t>>());
  }
  return transaction;
}

Operation operation_of(const Target& target, const strong::Transaction& transaction,
                       const StrongTerms& terms) {
  return WriteOperation{.bucket = target.first,
                        .key = target.second,
                        .kind = WriteKind::transact,
                        .value = unwrap(strong::encode_transaction(transaction)),
                        .options = {.timeout = duration_from(terms.first)},
                        .is_read_only = transaction.has_reads()};
}

SharedBatch transact(const std::shared_ptr<ClientHandle>& client,
                     const std::vector<std::pair<Target, py::object>>& requests,
                     const StrongTerms& terms) {
  std::vector<Operation> operations;
  operations.reserve(requests.size());
  for (const auto& [target, request] : requests) {
    operations.push_back(operation_of(target, transaction_from(request), terms));
  }
  return client->submit(std::move(operations), {"transact", {}, terms.first, terms.second});
}

/// (state, snapshot, items, next, digest, part_cursor). An item is its key, its version and a Got.
py::tuple transaction_result(const Wrote& wrote, const Target& target) {
  strong::TransactionResult result = unwrap(strong::decode_result(wrote.reply.result));
  py::list items;
  for (auto& [key, object] : result.items) {
    Got got({.object = std::move(object),
             .answered = wrote.reply.acked,
             .is_strict = true,
             .time_ms = wrote.reply.time_ms},
            context_scope(target.first, target.second + key), wrote.layout, wrote.now);
    const strong::Stamp version = strong::version_in(got.outline().context);
    items.append(py::make_tuple(py::bytes(key), version, std::move(got)));
  }
  return py::make_tuple(result.state, result.snapshot, items, py::bytes(result.next), result.digest,
                        py::bytes(result.part_cursor));
}

/// `step` has the fields of RecountStep.
SharedBatch recount(const std::shared_ptr<ClientHandle>& client,
                    const std::pair<Bytes, strong::Stamp>& snapshot,
                    const std::tuple<std::uint8_t, Bytes, Bytes, Bytes, std::int64_t>& step,
                    const StrongTerms& terms) {
  const auto& [action, key, id, cursor, change] = step;
  const strong::Transaction transaction{
      .snapshot = snapshot.second,
      .recount = {{static_cast<strong::RecountAction>(action), key, id, cursor, change}}};
  std::vector<Operation> operations;
  operations.push_back(operation_of({snapshot.first, {}}, transaction, terms));
  return client->submit(std::move(operations), {"recount", {}, terms.first, terms.second});
}

/// The fields of RecountResult.
py::tuple recount_result(const Wrote& wrote) {
  const strong::RecountResult result = unwrap(strong::decode_recount_result(wrote.reply.result));
  py::list miscounts;
  for (const auto& [key, id, type, recorded, found, unindexed] : result.miscounts) {
    miscounts.append(py::make_tuple(py::bytes(key), py::bytes(id),
                                    strong::container_type_name(type), recorded, found, unindexed));
  }
  const auto list_of = [](const std::vector<Bytes>& ids) {
    py::list listed;
    for (const Bytes& id : ids) listed.append(py::bytes(id));
    return listed;
  };
  return py::make_tuple(result.snapshot, result.recorded_keys, result.found_keys, miscounts,
                        list_of(result.stored_ids), list_of(result.used_ids),
                        py::bytes(result.next));
}

/// `request` has the fields of LockRequest, with times in seconds.
SharedBatch request_lock(const std::shared_ptr<ClientHandle>& client, const Target& target,
                         const std::tuple<std::uint8_t, std::uint64_t, double, double>& request,
                         const StrongTerms& terms) {
  const auto& [number, claim, ttl, wait] = request;
  const auto action = static_cast<strong::LockAction>(number);
  std::vector<Operation> operations;
  operations.emplace_back(WriteOperation{
      .bucket = target.first,
      .key = target.second,
      .kind = WriteKind::lock,
      .value =
          strong::encode_lock_request({action, claim, duration_from(ttl), duration_from(wait)}),
      .options = {.timeout = duration_from(terms.first)},
      .is_read_only = action == strong::LockAction::inspect});
  return client->submit(std::move(operations), {"lock", {}, terms.first, terms.second});
}

strong::Head newest_head(const std::vector<Bytes>& replicas) {
  strong::Record newest;
  for (const Bytes& replica : replicas) {
    strong::Record record = unwrap(strong::decode_record(replica));
    if (record.stamp > newest.stamp) newest = std::move(record);
  }
  return unwrap(strong::decode_head(newest.head));
}

/// The names and records of the effects in the newest of these replicas of a head.
py::list newest_effects(const std::vector<Bytes>& replicas) {
  const strong::Head head = newest_head(replicas);
  py::list effects;
  for (ByteReader in(head.effects); !in.at_end();) {
    const BytesView name = in.string();
    const BytesView record = in.string();
    if (!in.ok()) raise_error({ErrorCode::corruption, "the head of a partition is malformed"});
    effects.append(py::make_tuple(py::bytes(name), py::bytes(record)));
  }
  return effects;
}

/// See Part in python/dynakv/_backup/elements.py; None for an object that is no part.
py::object part_fields(const Object& object) {
  const std::optional<strong::Part> part = unwrap(strong::part_in(object));
  if (!part) return py::none();
  py::list elements;
  for (const auto& [name, value] : part->elements) {
    elements.append(py::make_tuple(py::bytes(name), py::bytes(value)));
  }
  return py::make_tuple(strong::container_type_name(part->type), elements,
                        object.siblings().front().payload.expires_at_ms, part->count, part->offset);
}

py::bytes encode_elements(std::string_view type_name,
                          const std::vector<std::pair<Bytes, Bytes>>& elements) {
  strong::Part part{.elements = {elements.begin(), elements.end()}};
  for (const DataType type :
       {DataType::set, DataType::map, DataType::list, DataType::sorted_set, DataType::stream}) {
    if (strong::container_type_name(type) == type_name) part.type = type;
  }
  return {strong::encode_part(part)};
}

py::bytes encode_entry_words(const std::vector<Bytes>& words) {
  return {strong::encode_entry_words(std::vector<BytesView>(words.begin(), words.end()))};
}

py::list entry_words(BytesView value) {
  py::list words;
  for (const BytesView word : strong::entry_words(value)) words.append(py::bytes(word));
  return words;
}

/// What a record of a single-partition bucket holds, and the keyspace and key by which it is known.
py::tuple database_record(const Target& stored) {
  const auto& [keyspace, key] = stored;
  const Bytes name = strong::locate_record(keyspace, key).name;
  const py::bytes bucket(bucket_of_keyspace(keyspace));
  if (name.starts_with(strong::kKeyTag))
    return py::make_tuple("key", bucket, py::bytes(name.substr(1)));
  if (name.starts_with(strong::kItemTag)) {
    return py::make_tuple("item", py::bytes(keyspace), py::bytes(name.substr(1)));
  }
  return py::make_tuple(name.starts_with(strong::kElementTag) ? "element" : "internal", bucket,
                        py::bytes(name));
}

/// The version in a key's record, and if it is a container, its number of elements and the bounds
/// of their records' names. Those of a packed one are empty.
py::tuple stored_key(BytesView record) {
  const strong::Value value = unwrap(strong::decode_record(record)).value;
  if (!strong::is_container(value)) return py::make_tuple(value.version, py::none());
  ByteReader in(strong::plain_bytes(value));
  const strong::ContainerHeader header = strong::read_header(in);
  if (!in.ok()) raise_error({ErrorCode::corruption, "the header of a key is malformed"});
  const auto names = strong::element_records(header).value_or(strong::NameRange{});
  return py::make_tuple(
      value.version, py::make_tuple(header.count, py::bytes(names.first), py::bytes(names.last)));
}

/// The part object for a record that stored_key() found to be a container, and the names and
/// records of consecutive elements.
py::bytes stored_part(BytesView record, std::uint64_t offset,
                      std::vector<std::pair<Bytes, Bytes>> elements) {
  for (std::pair<Bytes, Bytes>& element : elements) {
    element.second =
        Bytes(strong::plain_bytes(unwrap(strong::decode_record(element.second)).value));
  }
  return {strong::part_from_records(unwrap(strong::decode_record(record)).value, offset, elements)};
}

}  // namespace

void bind_strong(py::module_& module) {
  module.def(
      "part_of", [](Got& got) { return part_fields(got.object()); }, py::arg("got"));
  module.def(
      "saved_part", [](BytesView object) { return part_fields(unwrap(decode_object(object))); },
      py::arg("saved"));
  module.def("encode_elements", &encode_elements, py::arg("type_name"), py::arg("elements"));
  module.def("encode_entry_words", &encode_entry_words, py::arg("words"));
  module.def("entry_words", &entry_words, py::arg("value"));
  module.def("database_record", &database_record, py::arg("stored"));
  module.def("stored_key", &stored_key, py::arg("record"));
  module.def("stored_part", &stored_part, py::arg("record"), py::arg("offset"),
             py::arg("elements"));
  module.def(
      "flushed_at",
      [](const std::vector<Bytes>& replicas) { return newest_head(replicas).keys.flushed_at; },
      py::arg("replicas"));
  module.def("transact", &transact, py::arg("client"), py::arg("requests"), py::arg("terms"));
  module.def("transaction_result", &transaction_result, py::arg("wrote"), py::arg("target"));
  module.def("recount", &recount, py::arg("client"), py::arg("snapshot"), py::arg("step"),
             py::arg("terms"));
  module.def("recount_result", &recount_result, py::arg("wrote"));
  module.def("request_lock", &request_lock, py::arg("client"), py::arg("target"),
             py::arg("request"), py::arg("terms"));
  module.def("newest_effects", &newest_effects, py::arg("replicas"));
  module.def(
      "absent_got",
      [](const Target& name) { return Got(Bytes(), context_scope(name.first, name.second), {}); },
      py::arg("name"));
}

}  // namespace dynakv
