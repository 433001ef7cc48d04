#include "dynakv/bindings/admin/bind_store.h"

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "dynakv/bindings/common/bind_errors.h"
#include "dynakv/bindings/common/layout_view.h"
#include "dynakv/node/disk/stored_copies.h"

namespace dynakv {
namespace {

namespace py = pybind11;

std::unique_ptr<StoredCopies> open_copies(const py::bytes& data_dir, std::int64_t wall_ms) {
  const std::string path = data_dir.cast<std::string>();
  auto opened = [&] {
    const py::gil_scoped_release released;
    return StoredCopies::open(path, WallTime{wall_ms});
  }();
  return unwrap(std::move(opened));
}

py::list to_list(const std::vector<StoredCopy>& copies) {
  py::list page;
  for (const StoredCopy& copy : copies) {
    py::object digest = py::none();
    if (copy.digest) digest = py::make_tuple(copy.digest->high, copy.digest->low);
    page.append(py::make_tuple(py::bytes(copy.place), py::bytes(copy.bucket), py::bytes(copy.key),
                               std::move(digest), py::bytes(copy.object)));
  }
  return page;
}

py::list next_copies(StoredCopies& copies, std::size_t count_max) {
  auto found = [&] {
    const py::gil_scoped_release released;
    return copies.next(count_max);
  }();
  return to_list(unwrap(std::move(found)));
}

py::list index_findings(const StoredCopies& copies) {
  py::list findings;
  for (const auto& [bucket, index, expected, stored] : copies.index_findings()) {
    findings.append(py::make_tuple(py::bytes(bucket), index, expected, stored));
  }
  return findings;
}

py::list hint_owners(StoredCopies& copies) {
  py::list owners;
  for (const NodeId& owner : unwrap(copies.hint_owners())) owners.append(to_string(owner));
  return owners;
}

py::list next_hints(StoredCopies& copies, const std::string& owner, std::size_t count_max) {
  return to_list(unwrap(copies.next_hints(parse_node_id(owner).value_or(NodeId{}), count_max)));
}

py::list incomplete_slots(StoredCopies& copies) {
  py::list ranges;
  for (const auto& [first, end] : unwrap(copies.incomplete_slots())) {
    ranges.append(py::make_tuple(first, end));
  }
  return ranges;
}

}  // namespace

void bind_store(py::module_& module) {
  py::class_<StoredCopies>(module, "StoredCopies", py::is_final())
      .def(py::init(&open_copies), py::arg("data_dir"), py::arg("wall_ms"))
      .def_property_readonly("node", &StoredCopies::node_name)
      .def_property_readonly(
          "layout",
          [](const StoredCopies& copies) {
            return std::make_shared<LayoutView>(std::make_shared<const Layout>(copies.layout()));
          })
      .def("next", &next_copies, py::arg("count_max"))
      .def("audit_indexes", [](StoredCopies& copies) { unwrap(copies.audit_indexes()); })
      .def("index_findings", &index_findings)
      .def("hint_owners", &hint_owners)
      .def("next_hints", &next_hints, py::arg("owner"), py::arg("count_max"))
      .def("incomplete_slots", &incomplete_slots);
}

}  // namespace dynakv
