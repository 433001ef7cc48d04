#include "dynakv/bindings/admin/bind_backup.h"

#include <pybind11/stl.h>

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "dynakv/bindings/common/bind_errors.h"
#include "dynakv/bindings/common/layout_view.h"
#include "dynakv/bindings/common/results.h"
#include "dynakv/domain/layout/next_layout.h"
#include "dynakv/domain/object/object_format.h"
#include "dynakv/domain/object/object_kinds.h"
#include "dynakv/domain/object/reader_view.h"
#include "dynakv/domain/object/typed_value.h"
#include "dynakv/domain/strong/container_part.h"
#include "dynakv/node/disk/backup_records.h"
#include "dynakv/node/disk/restore_writes.h"

namespace dynakv {
namespace {

namespace py = pybind11;

/// Valid for as long as the Python object is.
BytesView borrow_bytes(py::handle bytes) {
  char* data = nullptr;
  Py_ssize_t size = 0;
  if (PyBytes_AsStringAndSize(bytes.ptr(), &data, &size) != 0) throw py::error_already_set();
  return {data, static_cast<std::size_t>(size)};
}

ObjectKind kind_of_conflict(const std::string& conflict) {
  const auto kind = object_kind_named(conflict);
  if (!kind) raise_error({ErrorCode::invalid_argument, "conflict must be " + object_kind_names()});
  return *kind;
}

/// A container has a record for each part, and counts as a key with its last.
bool ends_key(const Object& object) {
  const std::optional<strong::Part> part = unwrap(strong::part_in(object));
  return !part || part->is_last();
}

py::tuple pack_records(const py::bytes& bucket, const py::list& keys, const py::list& results) {
  Bytes chunk;
  std::size_t count = 0;
  for (std::size_t i = 0; i < keys.size(); ++i) {
    Got& got = results[i].cast<Got&>();
    if (!has_visible_value(got.object(), got.wall())) continue;
    const Bytes object = encode_object(got.object());
    append_backup_record({borrow_bytes(bucket), borrow_bytes(keys[i]), object}, chunk);
    if (ends_key(got.object())) ++count;
  }
  return py::make_tuple(py::bytes(chunk), count);
}

bool records_have_stamps(const py::bytes& page) {
  for (ByteReader in(borrow_bytes(page)); !in.at_end();) {
    if (unwrap(decode_outline(unwrap(read_backup_record(in)).object)).has_stamps) return true;
  }
  return false;
}

/// The records, the offset after them, and their number of keys.
py::tuple unpack_records(const py::bytes& chunk, std::size_t offset, std::size_t count_max) {
  const BytesView all = borrow_bytes(chunk);
  ByteReader in(all.substr(std::min(offset, all.size())));
  py::list records;
  py::bytes bucket;
  std::size_t key_count = 0;
  for (std::size_t count = 0; count < count_max && !in.at_end(); ++count) {
    const BackupRecord record = unwrap(read_backup_record(in));
    if (borrow_bytes(bucket) != record.bucket) bucket = py::bytes(record.bucket);
    records.append(py::make_tuple(bucket, py::bytes(record.key), py::bytes(record.object)));
    const bool is_strong = unwrap(decode_object_head(record.object)).kind == ObjectKind::strong;
    if (!is_strong || ends_key(unwrap(decode_object(record.object)))) ++key_count;
  }
  return py::make_tuple(records, all.size() - in.left(), key_count);
}

py::object join_stored(const std::string& conflict, const py::list& replicas,
                       std::int64_t wall_ms) {
  std::vector<BytesView> views;
  views.reserve(replicas.size());
  for (const py::handle replica : replicas) views.push_back(borrow_bytes(replica));
  const auto joined = unwrap(join_replicas(kind_of_conflict(conflict), views, WallTime{wall_ms}));
  if (!joined) return py::none();
  return py::bytes(*joined);
}

/// The converted object or None, and whether it lacks some siblings.
py::tuple convert_stored(const std::string& conflict, BytesView encoded, std::int64_t wall_ms) {
  const ObjectKind kind = kind_of_conflict(conflict);
  const Object saved = unwrap(decode_object(encoded));
  const auto object = converted(kind, saved, WallTime{wall_ms});
  if (!object) return py::make_tuple(py::none(), false);
  return py::make_tuple(py::bytes(encode_object(*object)),
                        loses_siblings(kind, saved, WallTime{wall_ms}));
}

/// The bytes of the values, members and field names that a reader sees.
std::size_t content_bytes(BytesView encoded, std::int64_t wall_ms) {
  const Object object = unwrap(decode_object(encoded));
  std::size_t bytes = 0;
  if (traits_of(object.kind()).has_entries) {
    const TypedValue typed = read_typed(object, WallTime{wall_ms});
    for (const auto& [name, cell] : typed.cells) bytes += name.size() + cell.text().size();
    return bytes;
  }
  for (const ShownSibling& shown : shown_siblings(object, WallTime{wall_ms})) {
    bytes += shown.sibling->payload.value.size();
  }
  return bytes;
}

py::dict plan_restore(RestoreWrites& writes, const std::string& conflict, const py::list& records,
                      const py::list& results) {
  const ObjectKind kind = kind_of_conflict(conflict);
  py::list merges;
  py::list restored;
  py::list sibling_counts;
  py::list skipped;
  std::size_t unchanged = 0;
  std::size_t expired = 0;
  std::size_t bytes_read = 0;
  for (std::size_t i = 0; i < records.size(); ++i) {
    const auto record = records[i].cast<py::tuple>();
    const py::object key = record[1];
    Got& got = results[i].cast<Got&>();
    const Object saved = as_kind(kind, unwrap(decode_object(borrow_bytes(record[2]))));
    const Slot slot = hashes_of(borrow_bytes(record[0]), borrow_bytes(key)).slot();
    const RestorePlan plan = writes.plan(slot, saved, got.object(), got.read_at());
    for (const Sibling& each : got.object().siblings()) bytes_read += each.payload.value.size();
    for (const Bytes& object : plan.objects) {
      merges.append(py::make_tuple(record[0], key, py::bytes(object)));
    }
    if (plan.outcome == RestoreOutcome::restored) {
      restored.append(key);
      sibling_counts.append(plan.sibling_count);
    }
    if (plan.outcome == RestoreOutcome::skipped) skipped.append(key);
    if (plan.outcome == RestoreOutcome::unchanged) ++unchanged;
    if (plan.outcome == RestoreOutcome::expired) ++expired;
  }
  return py::dict(py::arg("merges") = merges, py::arg("restored") = restored,
                  py::arg("sibling_counts") = sibling_counts, py::arg("skipped") = skipped,
                  py::arg("unchanged") = unchanged, py::arg("expired") = expired,
                  py::arg("bytes_read") = bytes_read);
}

/// `written` is the restored keys, and the number of siblings of each.
py::list plan_retractions(const RestoreWrites& writes, const py::bytes& bucket,
                          const std::pair<py::list, py::list>& written, const py::list& results) {
  const auto& [keys, sibling_counts] = written;
  py::list merges;
  for (std::size_t i = 0; i < keys.size(); ++i) {
    Got& got = results[i].cast<Got&>();
    const Slot slot = hashes_of(borrow_bytes(bucket), borrow_bytes(keys[i])).slot();
    const auto count = sibling_counts[i].cast<std::size_t>();
    if (const auto object = writes.retraction(slot, count, got.object(), got.read_at())) {
      merges.append(py::make_tuple(bucket, keys[i], py::bytes(*object)));
    }
  }
  return merges;
}

/// By name: the grants, as pairs of a right and a bucket pattern, and the password digest.
using SavedUsers = std::map<Bytes, std::pair<std::vector<std::pair<std::string, Bytes>>, Bytes>>;

// One layout holds all users, because the first of them may take the caller's rights away.
std::shared_ptr<LayoutView> layout_with_users(const LayoutView& view, const SavedUsers& users) {
  Layout next = successor_of(view.layout());
  next.users.clear();
  for (const auto& [name, saved] : users) {
    User& user = next.users[name];
    for (const auto& [right_text, buckets] : saved.first) {
      const auto right = find_right(right_text);
      if (!right) raise_error({ErrorCode::invalid_argument, "a user has an unknown right"});
      user.grants.push_back({*right, buckets});
    }
    std::sort(user.grants.begin(), user.grants.end());
    user.password_digest = saved.second;
  }
  unwrap(check_next(view.layout(), next));
  return std::make_shared<LayoutView>(std::make_shared<const Layout>(std::move(next)));
}

/// The bytes, label (field_stamps.h) and expiry time of an object's single sibling.
py::tuple only_value_fields(BytesView encoded) {
  const Object object = unwrap(decode_object(encoded));
  if (object.siblings().size() != 1) {
    raise_error({ErrorCode::corruption, "an object of the largest size must have one value"});
  }
  const Payload& payload = object.siblings().front().payload;
  return py::make_tuple(py::bytes(payload.value), py::bytes(payload.content_type),
                        payload.expires_at_ms);
}

}  // namespace

void bind_backup(py::module_& module) {
  module.def("pack_records", &pack_records, py::arg("bucket"), py::arg("keys"), py::arg("results"));
  module.def("records_have_stamps", &records_have_stamps, py::arg("page"));
  module.def("unpack_records", &unpack_records, py::arg("chunk"), py::arg("offset"),
             py::arg("count_max"));
  module.def("join_stored", &join_stored, py::arg("conflict"), py::arg("replicas"),
             py::arg("wall_ms"));
  module.def("convert_stored", &convert_stored, py::arg("conflict"), py::arg("encoded"),
             py::arg("wall_ms"));
  module.def("content_bytes", &content_bytes, py::arg("encoded"), py::arg("wall_ms"));
  module.def("only_value", &only_value_fields, py::arg("encoded"));
  module.def("layout_with_users", &layout_with_users, py::arg("layout"), py::arg("users"));
  py::class_<RestoreWrites>(module, "RestoreWrites", py::is_final())
      .def(py::init<std::uint64_t, bool>(), py::arg("seed"), py::arg("overwrite"))
      .def("plan", &plan_restore, py::arg("conflict"), py::arg("records"), py::arg("results"))
      .def("retractions", &plan_retractions, py::arg("bucket"), py::arg("written"),
           py::arg("results"));
}

}  // namespace dynakv
