#include "dynakv/bindings/bind_node.h"

#include <pybind11/stl.h>

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "dynakv/bindings/bind_client.h"
#include "dynakv/bindings/bind_errors.h"
#include "dynakv/bindings/bind_layout.h"
#include "dynakv/bindings/layout_view.h"
#include "dynakv/bindings/process_life.h"
#include "dynakv/bindings/results.h"
#include "dynakv/node/server/node.h"

namespace dynakv {
namespace {

namespace py = pybind11;

struct NodeHandle {
  explicit NodeHandle(std::unique_ptr<Node> n) : node(std::shared_ptr<Node>(std::move(n))) {}
  Owned<Node> node;
};

using SharedNode = std::shared_ptr<NodeHandle>;

Durability durability_from(const std::string& name) {
  if (name == "group") return Durability::group;
  if (name == "os") return Durability::os;
  raise_error({ErrorCode::invalid_argument, "durability is '" + name + "'; use 'group' or 'os'"});
}

StorageKind storage_from(const std::string& name) {
  if (name == "rocksdb") return StorageKind::rocksdb;
  if (name == "memory") return StorageKind::memory;
  raise_error(
      {ErrorCode::invalid_argument, "storage is '" + name + "'; use 'rocksdb' or 'memory'"});
}

LogLevel log_level_from(const std::string& name) {
  if (name == "debug") return LogLevel::debug;
  if (name == "info") return LogLevel::info;
  if (name == "warning") return LogLevel::warning;
  if (name == "error") return LogLevel::error;
  if (name == "off") return LogLevel::off;
  raise_error({ErrorCode::invalid_argument,
               "log_level is '" + name + "'; use debug, info, warning, error or off"});
}

LogFormat log_format_from(const std::string& name) {
  if (name == "text") return LogFormat::text;
  if (name == "json") return LogFormat::json;
  raise_error({ErrorCode::invalid_argument, "log_format is '" + name + "'; use 'text' or 'json'"});
}

/// (id of the peer, permille lost to it, permille lost from it, delay to it in seconds)
using FaultFields = std::tuple<std::string, std::uint32_t, std::uint32_t, double>;

std::vector<LinkFault> faults_from(const std::vector<FaultFields>& rows) {
  std::vector<LinkFault> faults;
  for (const auto& [id, lose_sent, lose_received, delay] : rows) {
    const std::optional<NodeId> peer = parse_node_id(id);
    if (!peer) raise_error({ErrorCode::invalid_argument, "'" + id + "' is not a node ID"});
    faults.push_back({*peer, lose_sent, lose_received, {static_cast<std::int64_t>(delay * 1e9)}});
  }
  return faults;
}

/// By the names that NodeConfig gives them.
using Texts = std::map<std::string, std::string>;
using Switches = std::map<std::string, bool>;
using Limits = std::map<std::string, std::size_t>;

/// The arguments of bootstrap().
using FirstClusterFields = std::tuple<std::vector<Member>, py::dict, py::dict>;

SharedNode start(const Texts& texts, std::vector<std::string> contact_points,
                 const Switches& switches, const Limits& limits,
                 const std::vector<FaultFields>& faults,
                 const std::optional<FirstClusterFields>& first_cluster) {
  NodeOptions options;
  options.name = texts.at("name");
  options.data_dir = texts.at("data_dir");
  options.backup_dir = texts.at("backup_dir");
  options.listen = texts.at("listen");
  options.advertise = texts.at("advertise");
  options.http = texts.at("http");
  options.http_api = switches.at("http_api");
  options.resp = texts.at("resp");
  options.resp_advertise = texts.at("resp_advertise");
  options.resp_service_name = texts.at("resp_service_name");
  options.creates_strong_databases = texts.at("resp_consistency") == "strong";
  options.resp_uses_local_quorum = texts.at("resp_quorum") == "local_quorum";
  options.script_timeout = milliseconds(static_cast<std::int64_t>(limits.at("script_timeout_ms")));
  options.tls = texts.at("tls");
  options.zone = texts.at("zone");
  options.durability = durability_from(texts.at("durability"));
  options.storage = storage_from(texts.at("storage"));
  options.log_level = log_level_from(texts.at("log_level"));
  options.log_format = log_format_from(texts.at("log_format"));
  options.contact_points = std::move(contact_points);
  if (first_cluster) {
    const auto& [members, defaults, buckets] = *first_cluster;
    GivenProperties given = properties_from(defaults, buckets);
    options.first_cluster = {members, given.defaults, std::move(given.buckets)};
  }
  if (const auto cluster = texts.find("cluster_on_disk"); cluster != texts.end()) {
    options.cluster_on_disk = parse_node_id(cluster->second).value_or(NodeId{});
  }
  options.insecure = switches.at("insecure");
  options.has_slot_memtable = switches.at("custom_memtable");
  options.rejoin = switches.at("rejoin");
  options.accept_backup = switches.at("accept_backup");
  options.protocol.anti_entropy.is_on = switches.at("anti_entropy");
  // Tombstones are reaped when their owners agree.
  options.protocol.reaping.is_on = switches.at("anti_entropy");
  options.development = switches.at("development");
  options.capacity_percent = static_cast<std::uint32_t>(limits.at("capacity_percent"));
  options.protocol.admission.value_bytes_max = limits.at("value_bytes_max");
  options.protocol.admission.in_flight_bytes_max = limits.at("in_flight_bytes_max");
  options.protocol.coordinators.sibling_count_max = limits.at("sibling_count_max");
  options.client_count_max = limits.at("client_count_max");
  options.compaction_rate_max = static_cast<std::int64_t>(limits.at("compaction_rate_max"));
  options.protocol.recovery.rate_max = static_cast<std::int64_t>(limits.at("recovery_rate_max"));
  options.slow_request = milliseconds(static_cast<std::int64_t>(limits.at("slow_request_ms")));
  options.link_faults = faults_from(faults);
  // Not a setting: tests use it to make a node behave like an older release.
  if (const auto version = limits.find("wire_version"); version != limits.end()) {
    options.wire_version = static_cast<std::uint8_t>(version->second);
  }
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
  py::class_<NodeHandle, SharedNode>(module, "Node", py::is_final())
      .def_static("start", &start, py::kw_only(), py::arg("texts"), py::arg("contact_points"),
                  py::arg("switches"), py::arg("limits"), py::arg("link_faults"),
                  py::arg("first_cluster") = py::none())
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
