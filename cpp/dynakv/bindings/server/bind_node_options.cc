#include "dynakv/bindings/server/bind_node_options.h"

#include <pybind11/stl.h>

#include <cmath>
#include <functional>
#include <map>
#include <optional>
#include <type_traits>
#include <utility>

#include "dynakv/adapters/memory/memory_store.h"
#include "dynakv/bindings/admin/bind_layout.h"
#include "dynakv/bindings/common/bind_errors.h"
#include "dynakv/bindings/common/results.h"
#include "dynakv/node/support/node_options.h"

namespace dynakv {
namespace {

namespace py = pybind11;

class OptionsClass {
 public:
  explicit OptionsClass(py::module_& module) : class_(module, "NodeOptions", py::is_final()) {
    class_.def(py::init<>());
  }

  template <typename Value>
  void setter(const char* name, std::function<void(NodeOptions&, const Value&)> set) {
    class_.def_property(name, nullptr, py::cpp_function(std::move(set)));
  }

  /// `path` leads from NodeOptions to the member.
  template <typename... Path>
  void field(const char* name, Path... path) {
    using Value = std::remove_cvref_t<decltype((std::declval<NodeOptions&>().*....*path))>;
    setter<Value>(name,
                  [=](NodeOptions& options, const Value& value) { (options.*....*path) = value; });
  }

  template <typename Value>
  void choice(const char* name, Value NodeOptions::*member,
              const std::map<std::string, Value>& words) {
    setter<std::string>(name, [=](NodeOptions& options, const std::string& word) {
      if (!words.contains(word)) {
        raise_error({ErrorCode::invalid_argument, std::string(name) + " cannot be '" + word + "'"});
      }
      options.*member = words.at(word);
    });
  }

 private:
  py::class_<NodeOptions> class_;
};

void bind_node_settings(OptionsClass& add) {
  add.field("name", &NodeOptions::name);
  add.field("data_dir", &NodeOptions::data_dir);
  add.field("backup_dir", &NodeOptions::backup_dir);
  add.field("listen", &NodeOptions::listen);
  add.field("advertise", &NodeOptions::advertise);
  add.field("contact_points", &NodeOptions::contact_points);
  add.field("http", &NodeOptions::http);
  add.field("http_api", &NodeOptions::http_api);
  add.field("resp", &NodeOptions::resp);
  add.field("resp_advertise", &NodeOptions::resp_advertise);
  add.field("resp_service_name", &NodeOptions::resp_service_name);
  add.field("tls", &NodeOptions::tls);
  add.field("insecure", &NodeOptions::insecure);
  add.field("zone", &NodeOptions::zone);
  add.field("n", &NodeOptions::configured_n);
  add.field("r", &NodeOptions::configured_r);
  add.field("w", &NodeOptions::configured_w);
  add.field("rejoin", &NodeOptions::rejoin);
  add.field("accept_backup", &NodeOptions::accept_backup);
  add.field("development", &NodeOptions::development);
  add.field("client_count_max", &NodeOptions::client_count_max);
  add.field("compaction_rate_max", &NodeOptions::compaction_rate_max);
  add.field("custom_memtable", &NodeOptions::has_slot_memtable);
  add.setter<double>("script_timeout", [](NodeOptions& options, double timeout) {
    // Nodes report it in whole milliseconds. It is rounded up, since zero turns scripts off.
    options.script_timeout = milliseconds(static_cast<std::int64_t>(std::ceil(timeout * 1000)));
  });
  add.setter<double>("slow_request", [](NodeOptions& options, double threshold) {
    options.slow_request = duration_from(threshold);
  });
  add.choice("resp_consistency", &NodeOptions::creates_strong_databases,
             {{"eventual", false}, {"strong", true}});
  add.choice("resp_quorum", &NodeOptions::resp_uses_local_quorum,
             {{"bucket", false}, {"local_quorum", true}});
  add.choice("resp_master", &NodeOptions::resp_agrees_on_master,
             {{"agreed", true}, {"self", false}});
  add.choice("durability", &NodeOptions::durability,
             {{"group", Durability::group}, {"os", Durability::os}});
  add.choice("storage", &NodeOptions::storage,
             {{"rocksdb", StorageKind::rocksdb}, {"memory", StorageKind::memory}});
  add.choice("log_format", &NodeOptions::log_format,
             {{"text", LogFormat::text}, {"json", LogFormat::json}});
  add.choice("log_level", &NodeOptions::log_level,
             {{"debug", LogLevel::debug},
              {"info", LogLevel::info},
              {"warning", LogLevel::warning},
              {"error", LogLevel::error},
              {"off", LogLevel::off}});
  add.setter<double>("capacity", [](NodeOptions& options, double weight) {
    options.capacity_percent = static_cast<std::uint32_t>(std::lrint(weight * 100));
  });
}

void bind_protocol_settings(OptionsClass& add) {
  const auto protocol = &NodeOptions::protocol;
  const auto admission = &ProtocolOptions::admission;
  add.field("value_bytes_max", protocol, admission, &AdmissionOptions::value_bytes_max);
  add.field("in_flight_bytes_max", protocol, admission, &AdmissionOptions::in_flight_bytes_max);
  add.field("sibling_count_max", protocol, &ProtocolOptions::coordinators,
            &CoordinatorOptions::sibling_count_max);
  add.field("recovery_rate_max", protocol, &ProtocolOptions::recovery, &RecoveryOptions::rate_max);
  add.setter<bool>("anti_entropy", [](NodeOptions& options, bool is_on) {
    // Tombstones are reaped when their owners agree.
    options.protocol.anti_entropy.is_on = options.protocol.reaping.is_on = is_on;
  });
}

/// These follow from the setting `memory`.
void bind_memory_sizes(OptionsClass& add) {
  const auto protocol = &NodeOptions::protocol;
  const auto objects = &ProtocolOptions::objects;
  add.field("object_cache_bytes", protocol, objects, &ObjectTableOptions::cache_bytes);
  add.field("version_bytes", protocol, objects, &ObjectTableOptions::version_bytes);
  add.field("block_cache_bytes", &NodeOptions::block_cache_bytes);
  add.field("memtable_bytes", &NodeOptions::memtable_bytes);
  add.field("frontend_bytes_min", &NodeOptions::frontend_bytes_min);
  add.setter<std::size_t>("queue_bytes", [](NodeOptions& options, std::size_t bytes) {
    options.unsynced_bytes_max = bytes;
    options.protocol.strong.held_reply_bytes = bytes;
  });
  add.setter<std::size_t>("index_bytes", [](NodeOptions& options, std::size_t bytes) {
    StrongOptions& strong = options.protocol.strong;
    strong.recent_name_bytes = strong.records.range_cache_bytes = bytes;
    options.protocol.reaping.candidate_bytes = bytes;
  });
}

/// These are no fields of NodeConfig.
void bind_start_conditions(OptionsClass& add) {
  using First = std::tuple<std::vector<Member>, py::dict, py::dict>;
  add.setter<First>("first_cluster", [](NodeOptions& options, const First& first) {
    const auto& [members, defaults, buckets] = first;
    GivenProperties given = properties_from(defaults, buckets);
    options.first_cluster = {members, given.defaults, std::move(given.buckets)};
  });
  add.setter<std::string>("cluster_on_disk", [](NodeOptions& options, const std::string& id) {
    options.cluster_on_disk = parse_node_id(id).value_or(NodeId{});
  });
  add.setter<std::vector<FaultFields>>("link_faults", [](NodeOptions& options, const auto& rows) {
    options.link_faults = faults_from(rows);
  });
  add.field("kept_store", &NodeOptions::kept_store);
  add.field("wire_version", &NodeOptions::wire_version);
}

}  // namespace

std::vector<LinkFault> faults_from(const std::vector<FaultFields>& rows) {
  std::vector<LinkFault> faults;
  for (const auto& [id, lose_sent, lose_received, delay] : rows) {
    const std::optional<NodeId> peer = parse_node_id(id);
    if (!peer) raise_error({ErrorCode::invalid_argument, "'" + id + "' is not a node ID"});
    faults.push_back({*peer, lose_sent, lose_received, {static_cast<std::int64_t>(delay * 1e9)}});
  }
  return faults;
}

void bind_node_options(py::module_& module) {
  py::class_<MemoryStore, std::shared_ptr<MemoryStore>>(module, "KeptStore", py::is_final())
      .def(py::init<>());
  OptionsClass options(module);
  bind_node_settings(options);
  bind_protocol_settings(options);
  bind_memory_sizes(options);
  bind_start_conditions(options);
}

}  // namespace dynakv
