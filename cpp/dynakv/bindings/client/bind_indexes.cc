#include "dynakv/bindings/client/bind_indexes.h"

#include <pybind11/stl.h>

#include <array>
#include <cstdint>
#include <optional>
#include <tuple>
#include <utility>
#include <vector>

#include "dynakv/adapters/json/json_parser.h"
#include "dynakv/bindings/client/client_handle.h"
#include "dynakv/bindings/common/bind_errors.h"
#include "dynakv/bindings/common/results.h"
#include "dynakv/domain/index/index_query.h"
#include "dynakv/domain/object/object_kinds.h"
#include "dynakv/protocol/messages/client/scan_messages.h"

namespace dynakv {
namespace {

namespace py = pybind11;

IndexQuery open_query(const Bytes& index, const std::array<Bytes, 4>& json, bool is_reversed) {
  const auto& [equal, start, stop, prefix] = json;
  return unwrap(IndexQuery::make(parse_json, index, {equal, start, stop, prefix, is_reversed}));
}

/// (bucket, the entry before the page, its size, R as a number)
using PageFields = std::tuple<Bytes, Bytes, std::uint32_t, std::int16_t>;

SharedBatch ask_for_entries(const IndexQuery& query, ClientHandle& client, const PageFields& page,
                            double timeout, std::uint64_t tag) {
  const auto& [bucket, from, count_max, r] = page;
  std::vector<AnyOperation> operations;
  operations.emplace_back(ScanOperation{
      {.bucket = bucket, .from = from, .count_max = count_max, .entries = query.range()},
      {.quorum = QuorumSize::from_number(r), .timeout = duration_from(timeout)}});
  return client.submit(std::move(operations), {"find", {}, timeout, tag});
}

bool admits_result(IndexQuery& query, BytesView entry, Got& got,
                   const std::optional<BytesView>& resolved) {
  const Object& object = got.object();
  if (object.kind() != ObjectKind::strong) {
    return query.admits(entry, visible_values(object, got.wall()), resolved);
  }
  const Object plain = as_kind(ObjectKind::siblings, object);
  return query.admits(entry, visible_values(plain, got.wall()), resolved);
}

/// The name, and for each field its part of the name, the names of each step, and its suffix.
py::tuple describe_index(const Bytes& text) {
  const IndexDefinition index = unwrap(parse_index(text));
  constexpr std::array kCasts{"", "time", "decimal"};
  py::list fields;
  for (const IndexField& field : index.fields) {
    fields.append(
        py::make_tuple(field.text, field.path, kCasts.at(static_cast<std::size_t>(field.cast))));
  }
  return py::make_tuple(index.name, fields);
}

bool has_entries(const Bytes& index, BytesView value) {
  const IndexDefinition definition = unwrap(parse_index(index));
  return !terms_in(parse_json, value, definition.fields, 1).front().empty();
}

}  // namespace

void bind_indexes(py::module_& module) {
  module.def("parse_index", &describe_index, py::arg("index"));
  module.def("has_entries", &has_entries, py::arg("index"), py::arg("value"));
  py::class_<IndexQuery>(module, "IndexQuery", py::is_final())
      .def(py::init(&open_query), py::arg("index"), py::arg("arguments"), py::arg("reverse"))
      .def("ask", &ask_for_entries, py::arg("client"), py::arg("page"), py::arg("timeout"),
           py::arg("tag"))
      .def("admits", &admits_result, py::arg("entry"), py::arg("got"), py::arg("resolved"))
      .def(
          "cursor_of",
          [](const IndexQuery& query, BytesView entry) {
            return py::bytes(query.cursor_of(entry));
          },
          py::arg("entry"))
      .def(
          "entry_in",
          [](const IndexQuery& query, BytesView cursor) {
            return py::bytes(unwrap(query.entry_in(cursor, kEntryBytesMax)));
          },
          py::arg("cursor"));
}

}  // namespace dynakv
