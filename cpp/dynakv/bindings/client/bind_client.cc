#include "dynakv/bindings/client/bind_client.h"

#include <pybind11/stl.h>

#include <array>
#include <optional>
#include <tuple>
#include <utility>

#include "dynakv/bindings/client/bind_batch.h"
#include "dynakv/bindings/client/client_handle.h"
#include "dynakv/bindings/common/bind_errors.h"
#include "dynakv/bindings/common/layout_view.h"
#include "dynakv/bindings/common/results.h"
#include "dynakv/domain/object/field_stamps.h"
#include "dynakv/domain/object/object_kinds.h"
#include "dynakv/domain/object/typed_operation.h"
#include "dynakv/node/observe/health_findings.h"
#include "dynakv/node/resp/execution/interpreter.h"
#include "dynakv/node/support/resources.h"
#include "dynakv/protocol/config/options.h"
#include "dynakv/protocol/storage/store_keys.h"

namespace dynakv {
namespace {

namespace py = pybind11;

using SharedClient = std::shared_ptr<ClientHandle>;

// Borrowed for as long as the object is.
BytesView view_of(py::handle bytes) {
  char* data = nullptr;
  Py_ssize_t size = 0;
  if (PyBytes_AsStringAndSize(bytes.ptr(), &data, &size) != 0) throw py::error_already_set();
  return {data, static_cast<std::size_t>(size)};
}

OperationOptions options_from(double timeout) {
  OperationOptions options;
  options.timeout = duration_from(timeout);
  return options;
}

/// What a data request is asked with: (quorum, mode, read_repair, explain, prior_quorum,
/// accepts_one_owner, confirms_absence), as numbers.
using Choices = std::tuple<int, int, int, bool, int, bool, bool>;

/// Follows the values of Precondition: `if_context` with WriteOperation::is_condition_optional.
constexpr int kOptionalIfContext = 4;
/// No precondition, with WriteOperation::empties_key, which an overwriting delete also has.
constexpr int kEmptyKey = 5;

/// REQUIRES: the write has its kind.
void set_condition(WriteOperation& write, int condition) {
  write.is_condition_optional = condition == kOptionalIfContext;
  if (write.is_condition_optional) {
    write.precondition = Precondition::if_context;
  } else if (condition != kEmptyKey) {
    write.precondition = static_cast<Precondition>(condition);
  }
  write.empties_key = write.kind == WriteKind::remove &&
                      (condition == kEmptyKey || write.precondition == Precondition::overwrite);
}

OperationOptions options_from(const Choices& choices, double timeout, std::uint64_t flow) {
  const auto& [quorum, mode, read_repair, explain, prior_quorum, accepts_one_owner,
               confirms_absence] = choices;
  OperationOptions options = options_from(timeout);
  options.accepts_one_owner = accepts_one_owner;
  options.confirms_absence = confirms_absence;
  options.quorum = QuorumSize::from_number(static_cast<std::int16_t>(quorum));
  options.mode = static_cast<QuorumMode>(mode);
  options.read_repair = static_cast<ReadRepair>(read_repair);
  options.explain = explain;
  options.prior_quorum = QuorumSize::from_number(static_cast<std::int16_t>(prior_quorum));
  options.flow = static_cast<FlowId>(flow);
  return options;
}

template <bool kIsProvisional>
SharedBatch get(const SharedClient& client, const py::bytes& bucket, const py::sequence& keys,
                const Choices& choices, double timeout, std::uint64_t flow, std::uint64_t tag) {
  const Bytes name(view_of(bucket));
  OperationOptions options = options_from(choices, timeout, flow);
  options.is_provisional = kIsProvisional;
  std::vector<Operation> operations;
  std::vector<std::uint64_t> scopes;
  operations.reserve(keys.size());
  scopes.reserve(keys.size());
  for (const py::handle key : keys) {
    const BytesView bytes = view_of(key);
    scopes.push_back(context_scope(name, bytes));
    operations.emplace_back(GetOperation{name, Bytes(bytes), options});
  }
  return client->submit(std::move(operations), {"get", std::move(scopes), timeout, tag});
}

void remember(ClientHandle& client, std::uint64_t flow, const py::iterable& results) {
  std::vector<SeenKey> keys;
  for (const py::handle result : results) {
    const Got& got = result.cast<const Got&>();
    ObjectOutline outline = got.outline();
    if (!traits_of(outline.kind).has_sessions || outline.is_absent()) continue;
    keys.push_back(
        {got.scope(), {std::move(outline.context), std::move(outline.dots)}, got.reply().origin});
  }
  if (!keys.empty()) client.remember(static_cast<FlowId>(flow), std::move(keys));
}

void set_context(WriteOperation& write, const ContextToken* context, std::uint64_t scope) {
  if (context == nullptr) return;
  unwrap(check_scope(context->scope, scope));
  write.has_context = true;
  write.context = context->context;
  write.observation = context->observation;
  write.context_scope = scope;
}

SharedBatch put(const SharedClient& client, const py::bytes& bucket, const py::sequence& items,
                const std::string& content_type, const Choices& choices, double timeout,
                std::uint64_t flow, std::uint64_t tag, const ContextToken* context, int condition,
                double ttl, std::int64_t expires_at_ms) {
  WriteOperation form;
  form.bucket = Bytes(view_of(bucket));
  form.options = options_from(choices, timeout, flow);
  set_condition(form, condition);
  form.content_type = content_type;
  form.ttl = duration_from(ttl);
  form.expires_at_ms = expires_at_ms;
  std::vector<Operation> operations;
  std::vector<std::uint64_t> scopes;
  operations.reserve(items.size());
  scopes.reserve(items.size());
  for (const py::handle item : items) {
    const auto pair = py::reinterpret_borrow<py::tuple>(item);
    WriteOperation write = form;
    write.key = Bytes(view_of(pair[0]));
    write.value = Bytes(view_of(pair[1]));
    if (pair.size() > 2) write.content_type = encode_label({content_type, view_of(pair[2])});
    scopes.push_back(context_scope(form.bucket, write.key));
    set_context(write, context, scopes.back());
    operations.emplace_back(std::move(write));
  }
  return client->submit(std::move(operations), {"put", std::move(scopes), timeout, tag});
}

SharedBatch remove(const SharedClient& client, const py::bytes& bucket, const py::bytes& key,
                   const Choices& choices, double timeout, std::uint64_t flow, std::uint64_t tag,
                   const ContextToken* context, int condition) {
  WriteOperation write;
  write.kind = WriteKind::remove;
  set_condition(write, condition);
  write.bucket = Bytes(view_of(bucket));
  write.key = Bytes(view_of(key));
  write.options = options_from(choices, timeout, flow);
  const std::uint64_t scope = context_scope(write.bucket, write.key);
  set_context(write, context, scope);
  std::vector<Operation> operations;
  operations.emplace_back(std::move(write));
  return client->submit(std::move(operations), {"delete", {scope}, timeout, tag});
}

/// (choices, timeout, flow, tag), as for a single request.
using Terms = std::tuple<Choices, double, std::uint64_t, std::uint64_t>;

/// A get that carries a command on its key. The owner may send the object instead of the result.
/// It belongs to no flow, since a result has no context.
SharedBatch look_up(const SharedClient& client, const std::pair<py::bytes, py::bytes>& key,
                    const py::list& command, const Terms& terms) {
  const auto& [choices, timeout, flow, tag] = terms;
  std::vector<BytesView> arguments;
  for (const py::handle each : command) arguments.push_back(view_of(each));
  GetOperation get{Bytes(view_of(key.first)), Bytes(view_of(key.second)),
                   options_from(choices, timeout, 0), resp::encode_command(arguments, false, 0)};
  if (get.operation.size() > kReadOperationBytesMax) get.operation = Bytes();
  const std::uint64_t scope = context_scope(get.bucket, get.key);
  std::vector<Operation> operations;
  operations.emplace_back(std::move(get));
  return client->submit(std::move(operations), {"get", {scope}, timeout, tag});
}

/// `items`: pairs of a key and the context that its delete covers, or None.
SharedBatch remove_many(const SharedClient& client, const py::bytes& bucket,
                        const py::sequence& items, const Terms& terms, int condition) {
  const auto& [choices, timeout, flow, tag] = terms;
  WriteOperation form;
  form.kind = WriteKind::remove;
  set_condition(form, condition);
  form.bucket = Bytes(view_of(bucket));
  form.options = options_from(choices, timeout, flow);
  std::vector<Operation> operations;
  std::vector<std::uint64_t> scopes;
  for (const py::handle item : items) {
    const auto pair = py::reinterpret_borrow<py::tuple>(item);
    WriteOperation write = form;
    write.key = Bytes(view_of(pair[0]));
    scopes.push_back(context_scope(form.bucket, write.key));
    set_context(write, pair[1].cast<const ContextToken*>(), scopes.back());
    operations.emplace_back(std::move(write));
  }
  return client->submit(std::move(operations), {"delete", std::move(scopes), timeout, tag});
}

/// The fields of ItemRange.
using Bounds = std::tuple<py::bytes, py::bytes, bool, std::uint32_t>;

/// `name`: the keyspace and the collection.
SharedBatch item_range(const SharedClient& client, const std::pair<py::bytes, py::bytes>& name,
                       const Bounds& bounds, const Terms& terms) {
  const auto& [keyspace, collection] = name;
  const auto& [choices, timeout, flow, tag] = terms;
  const auto& [start, stop, is_reversed, count_max] = bounds;
  std::vector<Operation> operations;
  operations.emplace_back(
      RangeOperation{Bytes(view_of(keyspace)),
                     Bytes(view_of(collection)),
                     {Bytes(view_of(start)), Bytes(view_of(stop)), is_reversed, count_max},
                     options_from(choices, timeout, flow)});
  return client->submit(std::move(operations), {"range", {}, timeout, tag});
}

/// (choices, timeout, flow, tag) as in the other requests, and a TypedCondition.
using OperateTerms = std::tuple<Choices, double, std::uint64_t, std::uint64_t, std::uint8_t>;

/// Each step is a tuple of the fields of TypedStep.
SharedBatch operate(const SharedClient& client, const std::pair<py::bytes, py::bytes>& key,
                    const py::list& steps, const OperateTerms& terms) {
  const auto& [choices, timeout, flow, tag, condition] = terms;
  TypedOperation operation{.condition = static_cast<TypedCondition>(condition)};
  for (const py::handle each : steps) {
    const auto step = each.cast<py::tuple>();
    operation.steps.push_back({static_cast<StepKind>(step[0].cast<std::uint8_t>()),
                               view_of(step[1]), view_of(step[2]), step[3].cast<std::int64_t>()});
  }
  WriteOperation write;
  write.kind = WriteKind::operate;
  write.bucket = Bytes(view_of(key.first));
  write.key = Bytes(view_of(key.second));
  write.value = unwrap(encode_operation(operation));
  write.options = options_from(choices, timeout, flow);
  const std::uint64_t scope = context_scope(write.bucket, write.key);
  std::vector<Operation> operations;
  operations.emplace_back(std::move(write));
  return client->submit(std::move(operations), {"operate", {scope}, timeout, tag});
}

NodeId node_from(const std::string& id) {
  const std::optional<NodeId> node = parse_node_id(id);
  if (!node) raise_error({ErrorCode::invalid_argument, "'" + id + "' is not a node ID"});
  return *node;
}

SharedBatch status(const SharedClient& client, const std::vector<std::string>& nodes,
                   const py::bytes& bucket, const py::bytes& key, double timeout, std::uint64_t tag,
                   bool objects) {
  std::vector<Operation> operations;
  for (const std::string& id : nodes) {
    operations.emplace_back(StatusOperation{.node = node_from(id),
                                            .bucket = Bytes(view_of(bucket)),
                                            .key = Bytes(view_of(key)),
                                            .options = options_from(timeout),
                                            .wants_objects = objects});
  }
  return client->submit(std::move(operations), {"status", {}, timeout, tag});
}

/// (nodes to ask, bucket or empty, skipped nodes).
using ReportQuestion = std::tuple<std::vector<std::string>, py::bytes, std::vector<std::string>>;

SharedBatch bucket_reports(const SharedClient& client, const ReportQuestion& question,
                           double timeout, std::uint64_t tag) {
  const auto& [nodes, bucket, skipped] = question;
  std::vector<NodeId> without(skipped.size());
  std::ranges::transform(skipped, without.begin(), node_from);
  std::vector<Operation> operations;
  operations.reserve(nodes.size());
  for (const std::string& id : nodes) {
    operations.emplace_back(StatusOperation{.node = node_from(id),
                                            .bucket = Bytes(view_of(bucket)),
                                            .options = options_from(timeout),
                                            .report_without = without});
  }
  return client->submit(std::move(operations), {"status", {}, timeout, tag});
}

/// What a node is asked of its Merkle trees: (node, other, range, bits, wants_objects, from).
using RangeQuestion =
    std::tuple<std::string, std::string, std::uint32_t, std::uint8_t, bool, Bytes>;

SharedBatch ranges(const SharedClient& client, const std::vector<RangeQuestion>& questions,
                   double timeout, std::uint64_t tag) {
  std::vector<Operation> operations;
  for (const auto& [node, other, range, bits, wants_objects, from] : questions) {
    StatusOperation operation{.node = node_from(node), .options = options_from(timeout)};
    operation.range = RangeRequest{{range}, node_from(other), bits, wants_objects, from};
    operations.emplace_back(std::move(operation));
  }
  return client->submit(std::move(operations), {"merkle", {}, timeout, tag});
}

SharedBatch merge(const SharedClient& client, const py::sequence& objects, double timeout) {
  std::vector<Operation> operations;
  for (const py::handle each : objects) {
    const auto fields = py::reinterpret_borrow<py::tuple>(each);
    WriteOperation write;
    write.kind = WriteKind::merge;
    write.bucket = Bytes(view_of(fields[0]));
    write.key = Bytes(view_of(fields[1]));
    write.value = Bytes(view_of(fields[2]));
    write.options = options_from(timeout);
    operations.emplace_back(std::move(write));
  }
  std::vector<std::uint64_t> scopes(operations.size());
  return client->submit(std::move(operations), {"restore", std::move(scopes), timeout, 0});
}

SharedBatch backup(const SharedClient& client, const std::vector<std::string>& nodes,
                   const py::bytes& name, double timeout) {
  std::vector<Operation> operations;
  for (const std::string& id : nodes) {
    StatusOperation operation{.node = node_from(id), .options = options_from(timeout)};
    operation.backup = BackupRequest{Bytes(view_of(name))};
    operations.emplace_back(std::move(operation));
  }
  return client->submit(std::move(operations), {"backup", {}, timeout, 0});
}

SharedBatch activity(const SharedClient& client, const std::vector<std::string>& nodes,
                     double timeout, std::uint64_t tag) {
  std::vector<Operation> operations;
  operations.reserve(nodes.size());
  for (const std::string& id : nodes) {
    operations.emplace_back(StatusOperation{
        .node = node_from(id), .options = options_from(timeout), .wants_activity = true});
  }
  return client->submit(std::move(operations), {"status", {}, timeout, tag});
}

SharedBatch reclaim_space(const SharedClient& client, const std::vector<std::string>& nodes,
                          double timeout) {
  std::vector<Operation> operations;
  for (const std::string& id : nodes) {
    operations.emplace_back(StatusOperation{
        .node = node_from(id), .options = options_from(timeout), .reclaims_space = true});
  }
  return client->submit(std::move(operations), {"reclaim", {}, timeout, 0});
}

/// What is to be listed, as in ScanQuestion, and R as a number.
using Listed = std::tuple<py::bytes, py::bytes, py::bytes, std::uint32_t, std::int16_t>;

SharedBatch scan(const SharedClient& client, const Listed& question, double timeout,
                 std::uint64_t tag, bool precedes_gets, bool omits_plain) {
  const auto& [bucket, prefix, from, count_max, r] = question;
  ScanOperation operation;
  operation.question = {Bytes(view_of(bucket)), Bytes(view_of(prefix)), Bytes(view_of(from)),
                        count_max, precedes_gets};
  operation.question.omits_plain = omits_plain;
  operation.options = options_from(timeout);
  operation.options.quorum = QuorumSize::from_number(r);
  std::vector<Operation> operations;
  operations.emplace_back(std::move(operation));
  return client->submit(std::move(operations), {"scan", {}, timeout, tag});
}

SharedBatch change_layout(const SharedClient& client, const LayoutView& next, double timeout,
                          std::uint64_t tag) {
  StatusOperation operation{.options = options_from(timeout)};
  operation.next_layout = encode_layout(next.layout());
  std::vector<Operation> operations;
  operations.emplace_back(std::move(operation));
  return client->submit(std::move(operations), {"change", {}, timeout, tag});
}

SharedClient connect(const std::vector<std::string>& contact_points, double timeout,
                     const std::pair<int, double>& retry, std::size_t max_in_flight,
                     double connect_timeout, const std::string& prefer,
                     const std::array<std::string, 3>& credentials) {
  ClientOptions options;
  options.timeout = duration_from(timeout);
  options.limit_attempts(retry.first);
  options.retry_pause = duration_from(retry.second);
  options.in_flight_max = max_in_flight;
  options.prefer = prefer;
  const Duration patience = duration_from(connect_timeout);
  using Connected = Result<std::unique_ptr<Client>>;
  Connected client = start_with_resources([&] {
    return run_interruptibly<Connected>([contact_points, options, patience, credentials] {
      const auto& [tls, user, password] = credentials;
      return Client::connect(contact_points, options, patience, {tls, {user, password}});
    });
  });
  return std::make_shared<RealClient>(std::shared_ptr<Client>(unwrap(std::move(client))));
}

py::dict counters_of(const ClientHandle& handle) {
  const ClientCounters counters = handle.counters();
  py::dict fields;
  fields["operations_started"] = counters.operations_started;
  fields["operations_ended"] = counters.operations_ended;
  fields["wakes"] = counters.wakes;
  fields["disconnects"] = counters.disconnects;
  return fields;
}

}  // namespace

void bind_client(py::module_& module) {
  module.def(
      "place_behind",
      [](const py::bytes& bucket, const py::bytes& key) {
        return py::bytes(place_behind({view_of(bucket), view_of(key)}));
      },
      py::arg("bucket"), py::arg("key"));
  module.def(
      "token_of",
      [](const py::bytes& keyspace, const py::bytes& key) {
        return to_number(KeyRef(view_of(keyspace), view_of(key)).token);
      },
      py::arg("keyspace"), py::arg("key"));
  module.attr("verdicts") = kVerdicts;
  bind_batch(module);
  py::class_<ClientHandle, SharedClient>(module, "Client", py::is_final())
      .def_static("connect", &connect, py::arg("contact_points"), py::arg("timeout"),
                  py::arg("retry"), py::arg("max_in_flight"), py::arg("connect_timeout"),
                  py::arg("prefer"), py::arg("credentials"))
      .def("get", &get<false>, py::arg("bucket"), py::arg("keys"), py::arg("choices"),
           py::arg("timeout"), py::arg("flow"), py::arg("tag"))
      .def("peek", &get<true>, py::arg("bucket"), py::arg("keys"), py::arg("choices"),
           py::arg("timeout"), py::arg("flow"), py::arg("tag"))
      .def("remember", &remember, py::arg("flow"), py::arg("results"))
      .def("put", &put, py::arg("bucket"), py::arg("items"), py::arg("content_type"),
           py::arg("choices"), py::arg("timeout"), py::arg("flow"), py::arg("tag"),
           py::arg("context").none(true), py::arg("condition"), py::arg("ttl"),
           py::arg("expires_at_ms") = 0)
      .def("delete", &remove, py::arg("bucket"), py::arg("key"), py::arg("choices"),
           py::arg("timeout"), py::arg("flow"), py::arg("tag"), py::arg("context").none(true),
           py::arg("condition") = 0)
      .def("delete_many", &remove_many, py::arg("bucket"), py::arg("items"), py::arg("terms"),
           py::arg("condition") = 0)
      .def("look_up", &look_up, py::arg("key"), py::arg("command"), py::arg("terms"))
      .def("item_range", &item_range, py::arg("name"), py::arg("bounds"), py::arg("terms"))
      .def("operate", &operate, py::arg("key"), py::arg("steps"), py::arg("terms"))
      .def("status", &status, py::arg("nodes"), py::arg("bucket"), py::arg("key"),
           py::arg("timeout"), py::arg("tag"), py::arg("objects") = false)
      .def("bucket_reports", &bucket_reports, py::arg("question"), py::arg("timeout"),
           py::arg("tag"))
      .def("activity", &activity, py::arg("nodes"), py::arg("timeout"), py::arg("tag"))
      .def("ranges", &ranges, py::arg("questions"), py::arg("timeout"), py::arg("tag"))
      .def("merge", &merge, py::arg("objects"), py::arg("timeout"))
      .def("reclaim_space", &reclaim_space, py::arg("nodes"), py::arg("timeout"))
      .def("backup", &backup, py::arg("nodes"), py::arg("name"), py::arg("timeout"))
      .def("scan", &scan, py::arg("question"), py::arg("timeout"), py::arg("tag"), py::kw_only(),
           py::arg("precedes_gets") = false, py::arg("omits_plain") = false)
      .def("change_layout", &change_layout, py::arg("layout"), py::arg("timeout"), py::arg("tag"))
      .def("drain", &ClientHandle::drain)
      .def("set_corked", &ClientHandle::set_corked, py::arg("is_corked"))
      .def_property_readonly("completion_fd", &ClientHandle::completion_fd)
      .def("layout", &ClientHandle::layout)
      .def_property_readonly("has_layout", &ClientHandle::has_layout)
      .def(
          "expect_conflict",
          [](ClientHandle& client, const Bytes& bucket, const std::string& conflict) {
            client.expect_kind(bucket, object_kind_named(conflict).value());
          },
          py::arg("bucket"), py::arg("conflict"))
      .def("cluster_time_ms",
           [](const ClientHandle& client) { return client.cluster_time().milliseconds; })
      .def_property_readonly("in_flight", &ClientHandle::in_flight)
      .def_property_readonly("closed", &ClientHandle::is_closed)
      .def("take_events", [](ClientHandle& client) { return to_list(client.take_events()); })
      .def("counters", &counters_of)
      .def(
          "forget_flow",
          [](ClientHandle& h, std::uint64_t flow) { h.forget_flow(static_cast<FlowId>(flow)); },
          py::arg("flow"))
      .def("close", &ClientHandle::close);
}

}  // namespace dynakv
