#include "dynakv/bindings/server/bind_node.h"

#include <pybind11/stl.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "dynakv/bindings/admin/bind_layout.h"
#include "dynakv/bindings/client/bind_client.h"
#include "dynakv/bindings/common/bind_errors.h"
#include "dynakv/bindings/common/layout_view.h"
#include "dynakv/bindings/common/process_life.h"
#include "dynakv/bindings/common/results.h"
#include "dynakv/bindings/server/bind_node_options.h"
#include "dynakv/node/server/node.h"
#include "dynakv/node/support/huge_blocks.h"

namespace dynakv {
namespace {

namespace py = pybind11;

struct NodeHandle {
  explicit NodeHandle(std::unique_ptr<Node> n) : node(std::shared_ptr<Node>(std::move(n))) {}
  Owned<Node> node;
};

using SharedNode = std::shared_ptr<NodeHandle>;

SharedNode start(NodeOptions options) {
  note_node();
  auto started = [&] {
    const WithoutGil section;
    return Node::start(std::move(options));
  }();
  return std::make_shared<NodeHandle>(unwrap(std::move(started)));
}

void bootstrap(const NodeHandle& handle, std::vector<Member> members, const py::dict& defaults,
               const py::dict& buckets) {
  GivenProperties given = properties_from(defaults, buckets);
  Node& node = *handle.node;
  const Status adopted = [&] {
    const WithoutGil section;
    return node.bootstrap(std::move(members), given.defaults, std::move(given.buckets));
  }();
  unwrap(adopted);
}

void wait_ready(const NodeHandle& handle, double timeout, std::size_t peers) {
  Node& node = *handle.node;
  Duration left = duration_from(timeout);
  while (true) {
    const Duration slice = std::min(left, kSignalSlice);
    const Status ready = [&] {
      const WithoutGil section;
      return node.wait_ready(slice, peers);
    }();
    if (ready) return;
    left = left - slice;
    if (ready.error().code != ErrorCode::timeout || left <= Duration{}) unwrap(ready);
    check_signals();
  }
}

void stop(const NodeHandle& handle, std::optional<double> timeout) {
  if (handle.node.is_foreign()) return;  // the parent stops it
  Node& node = *handle.node;
  const Status stopped = [&] {
    const WithoutGil section(WithoutGil::Purpose::closing);
    if (!timeout) return node.stop();
    return node.stop(duration_from(*timeout));
  }();
  unwrap(stopped);
}

void kill(const NodeHandle& handle) {
  if (handle.node.is_foreign()) return;
  Node& node = *handle.node;
  const WithoutGil section(WithoutGil::Purpose::closing);
  node.kill();
}

std::shared_ptr<LayoutView> layout_of(const NodeHandle& handle) {
  const Bytes encoded = handle.node->encoded_layout();
  if (encoded.empty()) return nullptr;
  return std::make_shared<LayoutView>(
      std::make_shared<const Layout>(unwrap(decode_layout(encoded))));
}

py::dict status_of(const NodeHandle& handle) {
  const NodeStatus now = handle.node->status();
  const std::shared_ptr<LayoutView> view = layout_of(handle);
  py::dict fields = status_fields(now.ready, now.layout, now.incarnation, now.peers,
                                  view ? &view->layout() : nullptr);
  fields["counters"] = now.counters;
  fields["symptom"] = name_of(now.symptom);
  py::dict settings;
  for (const auto& [name, value] : handle.node->settings()) {
    settings[py::bytes(name)] = py::bytes(value);
  }
  fields["settings"] = settings;
  fields["recovering"] = now.recovering;
  return fields;
}

bool is_running(const NodeHandle& handle) {
  return !handle.node.is_foreign() && !handle.node->has_ended();
}

py::object failure_of(const NodeHandle& handle) {
  const std::optional<Error> failure = handle.node->failure();
  return failure ? to_exception(*failure) : py::none();
}

}  // namespace

void bind_node(py::module_& module) {
  bind_node_options(module);
  module.def("watch_huge_blocks", &watch_huge_blocks);
  py::class_<NodeHandle, SharedNode>(module, "Node", py::is_final())
      .def_static("start", &start, py::arg("options"))
      .def_property_readonly("id", [](const NodeHandle& h) { return to_string(h.node->id()); })
      .def_property_readonly("name", [](const NodeHandle& h) { return h.node->name(); })
      .def_property_readonly("address", [](const NodeHandle& h) { return h.node->address(); })
      .def_property_readonly("http_address",
                             [](const NodeHandle& h) { return h.node->http_address(); })
      .def_property_readonly("resp_address",
                             [](const NodeHandle& h) { return h.node->resp_address(); })
      .def_property_readonly("member", [](const NodeHandle& h) { return h.node->member(); })
      .def_property_readonly("running", &is_running)
      .def_property_readonly("failure", &failure_of)
      .def_property_readonly("former_cluster",
                             [](const NodeHandle& h) { return h.node->former_cluster(); })
      .def_property_readonly("is_discardable",
                             [](const NodeHandle& h) { return h.node->is_discardable(); })
      .def("bootstrap", &bootstrap, py::arg("members"), py::arg("defaults"), py::arg("buckets"))
      .def("wait_ready", &wait_ready, py::arg("timeout"), py::arg("peers"))
      .def("stop", &stop, py::arg("timeout"))
      .def("kill", &kill)
      .def(
          "set_link_faults",
          [](const NodeHandle& h, const std::vector<FaultFields>& faults) {
            unwrap(h.node->set_link_faults(faults_from(faults)));
          },
          py::arg("link_faults"))
      .def("pause", [](const NodeHandle& h) { unwrap(h.node->pause()); })
      .def("resume", [](const NodeHandle& h) { unwrap(h.node->resume()); })
      .def("status", &status_of)
      .def("layout", &layout_of);
}

}  // namespace dynakv
