#include "dynakv/bindings/client/bind_results.h"

#include <pybind11/stl.h>

#include <utility>

#include "dynakv/base/hash.h"
#include "dynakv/bindings/common/bind_errors.h"
#include "dynakv/bindings/common/explain_fields.h"
#include "dynakv/bindings/common/results.h"
#include "dynakv/domain/object/context_token.h"
#include "dynakv/domain/object/field_stamps.h"
#include "dynakv/domain/object/object_kinds.h"
#include "dynakv/domain/object/observation.h"
#include "dynakv/domain/object/typed_operation.h"
#include "dynakv/domain/object/typed_value.h"
#include "dynakv/domain/strong/container_part.h"

namespace dynakv {
namespace {

namespace py = pybind11;

constexpr std::size_t kShownDotsMax = 4;

constexpr const char* kContextDoc =
    "The causal context of one key: the writes that a read or write has seen.\n\n"
    "Pass it to the next put or delete of that key. It is opaque: store ``bytes(context)`` and\n"
    "restore it with ``Context.from_bytes``. A token that is corrupt, truncated, or used for\n"
    "another key raises `ContextError`. ``a | b`` covers every write that either context covers.";

py::tuple as_tuple(const Dot& dot) { return py::make_tuple(to_number(dot.actor), dot.counter); }

std::string text_of(const ContextToken& token) {
  std::string text = "<Context";
  std::size_t count = 0;
  const auto add = [&](const auto& dots) {
    for (const auto& dot : dots) {
      if (++count <= kShownDotsMax) text += " " + to_string(dot);
    }
  };
  const Context events = token.context.events();
  add(events.vector().entries());
  add(events.isolated());
  if (count > kShownDotsMax) text += " and " + std::to_string(count - kShownDotsMax) + " more";
  return text + (count == 0 ? " nothing seen>" : ">");
}

ContextToken united(const ContextToken& a, const ContextToken& b) {
  unwrap(check_same_key(a, b));
  return join_tokens(a, b);
}

ContextToken token_of(Got& got) {
  return {got.object().context(), got.scope(),
          encode_observation(observe_read(got.object(), got.wall()))};
}

/// Equal contexts may differ in their observations and markers.
ContextToken causal_part_of(const ContextToken& token) {
  return {token.context.events(), token.scope};
}

bool has_entries(Got& got) { return traits_of(got.object().kind()).has_entries; }

py::object cell_to_python(const Cell& cell) {
  if (cell.is_counter()) return py::int_(saturated(cell.number().value_or(0)));
  const BytesView value = cell.value.value_or(BytesView(""));
  return py::bytes(value.data(), value.size());
}

py::tuple entry_to_python(BytesView value) {
  const std::vector<BytesView> words = strong::entry_words(value);
  py::list pairs;
  for (std::size_t i = 0; i < words.size(); i += 2) {
    pairs.append(py::make_tuple(py::bytes(words[i]), py::bytes(words[i + 1])));
  }
  return {pairs};
}

/// A list, a sorted set's scores by member, or a stream's entries by ID. None if the container was
/// too large to be shown.
py::object sequence_to_python(const strong::Part& part) {
  if (!part.is_whole() || part.type < DataType::list) return py::none();
  py::list elements;
  py::dict by_name;
  for (const auto& [name, value] : part.elements) {
    if (part.type == DataType::list) {
      elements.append(py::bytes(name));
    } else if (part.type == DataType::sorted_set) {
      by_name[py::bytes(name)] = strong::decode_score(value);
    } else if (!name.empty()) {
      by_name[py::str(strong::entry_id_text(name))] = entry_to_python(value);
    }
  }
  return part.type == DataType::list ? py::object(elements) : py::object(by_name);
}

/// (type, content, expires_at_ms) with None for the first two if the key has no value. None unless
/// the object is of a `crdt` bucket.
py::object typed_content(Got& got) {
  if (!has_entries(got)) return py::none();
  const TypedValue shown = read_typed(got.object(), got.wall());
  if (shown.type == DataType::none) return py::make_tuple(py::none(), py::none(), 0);
  if (const auto part = unwrap(strong::part_in(got.object()))) {
    return py::make_tuple(strong::container_type_name(part->type), sequence_to_python(*part),
                          shown.expires_at_ms);
  }
  py::object content;
  if (shown.type == DataType::scalar) {
    content = cell_to_python(shown.cells.begin()->second);
  } else {
    py::dict cells;
    for (const auto& [name, cell] : shown.cells) {
      cells[py::bytes(name.data(), name.size())] = cell_to_python(cell);
    }
    content = shown.type == DataType::set ? py::object(py::frozenset(cells)) : py::object(cells);
  }
  return py::make_tuple(shown.type_name(), content, shown.expires_at_ms);
}

/// A key of a `crdt` bucket has one version, with the metadata of its newest entry. The value of a
/// key with elements is empty.
py::list typed_version(Got& got) {
  py::list fields;
  const Object& object = got.object();
  const TypedValue shown = read_typed(object, got.wall());
  if (shown.type == DataType::none) return fields;
  const Sibling* newest = nullptr;
  for (const auto& [name, cell] : shown.cells) {
    const Sibling& each = object.siblings()[cell.row];
    if (newest == nullptr || each.payload.written_at > newest->payload.written_at) newest = &each;
  }
  const bool is_scalar = shown.type == DataType::scalar && !unwrap(strong::part_in(object));
  const Bytes value = is_scalar ? shown.cells.begin()->second.text() : Bytes();
  Dot dot = newest->dot;
  // In a strong bucket, the version takes the place of the counter.
  if (object.kind() == ObjectKind::strong) {
    dot.counter = object.context().highest_counter_of(dot.actor);
  }
  fields.append(py::make_tuple(
      py::bytes(value), as_tuple(dot), token_of(got), newest->payload.written_at.packed,
      py::bytes(Bytes(shown.content_type)), 0, shown.expires_at_ms, py::bytes()));
  return fields;
}

py::list siblings_of(Got& got) {
  if (has_entries(got)) return typed_version(got);
  py::list fields;
  for (const ShownSibling& shown : shown_siblings(got.object(), got.wall(), Stamps::distinguish)) {
    const Payload& payload = shown.sibling->payload;
    const Label label = decode_label(payload.content_type);
    fields.append(
        py::make_tuple(py::bytes(payload.value), as_tuple(shown.sibling->dot),
                       ContextToken{shown.covers, got.scope(),
                                    encode_observation(observe_write(shown.sibling->dot))},
                       payload.written_at.packed, py::bytes(label.content_type), payload.write_id,
                       payload.expires_at_ms, py::bytes(label.stamps)));
  }
  return fields;
}

/// (value, stamps, written_at, dot), if there is exactly one.
py::object only_version(Got& got) {
  if (has_entries(got)) return py::none();
  const Sibling* only = only_sibling(got.object(), got.wall(), Stamps::distinguish);
  if (only == nullptr) return py::none();
  const Payload& payload = only->payload;
  return py::make_tuple(py::bytes(payload.value),
                        py::bytes(decode_label(payload.content_type).stamps),
                        payload.written_at.packed, as_tuple(only->dot));
}

/// Of a provisional read in a session: the context that the session had for the key.
ContextToken seen_before(Got& got) {
  const GetReply& reply = got.reply();
  if (reply.is_first_read) return {.scope = got.scope()};
  return {reply.seen_before ? *reply.seen_before : got.object().context(), got.scope()};
}

bool covers(const ContextToken& token, const std::pair<std::uint64_t, std::uint64_t>& dot) {
  return token.context.covers(Dot{static_cast<ActorId>(dot.first), dot.second});
}

/// Pairs of names: the node that holds the hint, and the owner it is for.
py::list hinted_by(const Wrote& wrote) {
  py::list pairs;
  for (const StandIn& each : wrote.reply.hinted) {
    pairs.append(py::make_tuple(name_in(wrote.layout.get(), each.node),
                                name_in(wrote.layout.get(), each.owner)));
  }
  return pairs;
}

using Relation = bool (Context::*)(const Context&) const;

template <Relation relation>
bool related(const ContextToken& a, const ContextToken& b) {
  unwrap(check_same_key(a, b));
  return (a.context.events().*relation)(b.context.events());
}

void bind_context(py::module_& module) {
  module.def("empty_context", [](BytesView bucket, BytesView key) {
    return ContextToken{.scope = context_scope(bucket, key)};
  });
  py::class_<ContextToken>(module, "Context", py::is_final(), kContextDoc)
      .def("__bytes__", [](const ContextToken& token) { return py::bytes(encode_token(token)); })
      .def_static(
          "from_bytes",
          [](const py::object& token) {
            if (!py::isinstance<py::bytes>(token)) {
              raise("ArgumentTypeError",
                    "a stored context must be bytes; pass the result of bytes(context)",
                    ErrorCode::invalid_argument);
            }
            return unwrap(decode_token(token.cast<std::string_view>()));
          },
          py::arg("token"), "The inverse of bytes(). Raises ContextError.")
      .def("descends", &related<&Context::descends>, py::arg("other"),
           "Whether this context covers every write that `other` covers.")
      .def("dominates", &related<&Context::dominates>, py::arg("other"),
           "Whether this context descends from `other` and covers more writes.")
      .def("concurrent", &related<&Context::concurrent>, py::arg("other"),
           "Whether neither context descends from the other.")
      .def("_covers", &covers, py::arg("dot"))
      .def("__or__", &united, py::is_operator())
      .def(
          "__eq__",
          [](const ContextToken& a, const ContextToken& b) {
            return causal_part_of(a) == causal_part_of(b);
          },
          py::is_operator())
      .def("__hash__",
           [](const ContextToken& token) {
             return static_cast<std::int64_t>(hash64(encode_token(causal_part_of(token))) >> 2);
           })
      .def(py::pickle([](const ContextToken& token) { return py::bytes(encode_token(token)); },
                      [](const py::bytes& token) {
                        return unwrap(decode_token(token.cast<std::string_view>()));
                      }))
      .def("__repr__", &text_of);
}

}  // namespace

void bind_results(py::module_& module) {
  bind_context(module);
  module.attr("STAMP_BYTES_MAX") = kStampBytesMax;
  py::class_<Got>(module, "Got", py::is_final())
      .def("siblings", &siblings_of)
      .def("typed", &typed_content)
      .def("result",
           [](const Got& got) -> py::object {
             const std::optional<BytesView> result = got.result();
             if (!result) return py::none();
             return py::bytes(result->data(), result->size());
           })
      .def("only_value",
           [](Got& got) -> py::object {
             if (has_entries(got)) return py::none();
             const Bytes* value = only_value(got.object(), got.wall());
             if (value == nullptr) return py::none();
             return py::bytes(*value);
           })
      .def("only_version", &only_version)
      .def_property_readonly("context", &token_of)
      .def_property_readonly("seen_before", &seen_before)
      .def_property_readonly("has_sessions",
                             [](Got& got) { return traits_of(got.object().kind()).has_sessions; })
      .def_property_readonly(
          "answered", [](const Got& got) { return node_names(got.layout(), got.reply().answered); })
      .def_property_readonly(
          "fallbacks",
          [](const Got& got) { return node_names(got.layout(), got.reply().fallbacks); })
      .def_property_readonly("read_at_ms",
                             [](const Got& got) { return got.read_at().milliseconds; })
      .def_property_readonly("all_answered",
                             [](const Got& got) { return got.reply().all_answered; })
      .def_property_readonly("strict", [](const Got& got) { return got.reply().is_strict; })
      .def_property_readonly("explain", [](const Got& got) {
        return explain_fields(got.reply().explain, "get", got.layout());
      });
  py::class_<Wrote>(module, "Wrote", py::is_final())
      .def_property_readonly("context",
                             [](const Wrote& wrote) {
                               return ContextToken{
                                   wrote.reply.context, wrote.scope,
                                   encode_observation(observe_write(wrote.value_dot()))};
                             })
      .def_property_readonly("dot", [](const Wrote& wrote) { return as_tuple(wrote.reply.dot); })
      .def_property_readonly(
          "acked",
          [](const Wrote& wrote) { return node_names(wrote.layout.get(), wrote.reply.acked); })
      .def_property_readonly("hinted", &hinted_by)
      .def_property_readonly("results",
                             [](const Wrote& wrote) {
                               const auto& results = wrote.reply.results;
                               return StepResults(results.begin(), results.end());
                             })
      .def_property_readonly("strict", [](const Wrote& wrote) { return wrote.reply.is_strict; })
      .def_property_readonly("has_siblings",
                             [](const Wrote& wrote) { return wrote.reply.has_siblings; })
      .def_property_readonly("sibling_count",
                             [](const Wrote& wrote) { return wrote.reply.sibling_count; })
      .def_property_readonly("sibling_count_max",
                             [](const Wrote& wrote) { return wrote.reply.sibling_count_max; })
      .def_property_readonly("explain", [](const Wrote& wrote) {
        return explain_fields(wrote.reply.explain, wrote.verb, wrote.layout.get());
      });
}

}  // namespace dynakv
