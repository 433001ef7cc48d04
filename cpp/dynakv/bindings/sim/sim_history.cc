#include "dynakv/bindings/sim/sim_history.h"

#include <variant>

#include "dynakv/base/byte_io.h"
#include "dynakv/bindings/client/client_handle.h"
#include "dynakv/bindings/common/results.h"
#include "dynakv/domain/object/context_token.h"
#include "dynakv/domain/object/typed_operation.h"
#include "dynakv/domain/strong/lock_request.h"
#include "dynakv/domain/strong/transaction.h"

namespace dynakv {
namespace {

namespace py = pybind11;

/// An operation in the words of the Python face.
struct Asked {
  const char* verb = "status";
  FlowId flow{};
  py::object bucket = py::none();
  py::object key = py::none();
  py::object value = py::none();
  py::object context = py::none();
  int condition = 0;
  std::uint64_t scope = 0;
  /// See python/dynakv/_sim/operation_words.py.
  py::object detail = py::none();
};

/// The arguments that encode_command() was given.
py::object command_words(BytesView command) {
  ByteReader in(command.substr(sizeof(std::uint8_t) + sizeof(std::uint64_t)));
  py::list words;
  for (std::uint64_t left = in.varint(); left > 0; --left) words.append(py::bytes(in.string()));
  return words;
}

py::object typed_steps(BytesView encoded) {
  py::list steps;
  const TypedOperation operation = decode_operation(encoded).value_or(TypedOperation{});
  for (const TypedStep& step : operation.steps) {
    steps.append(py::make_tuple(static_cast<int>(step.kind), py::bytes(step.name),
                                py::bytes(step.value), step.number));
  }
  return steps;
}

py::object lock_fields(BytesView encoded) {
  const auto request = strong::decode_lock_request(encoded).value_or(strong::LockRequest{});
  return py::make_tuple(static_cast<int>(request.action), request.claim, seconds_of(request.ttl));
}

/// None for the steps of a recount or restore.
py::object transaction_fields(BytesView encoded) {
  const auto transaction = strong::decode_transaction(encoded);
  if (!transaction || transaction->recount || transaction->part) return py::none();
  py::list writes;
  for (const strong::ItemWrite& write : transaction->writes) {
    writes.append(py::make_tuple(py::bytes(write.key), write.is_delete, py::bytes(write.value)));
  }
  return py::make_tuple(py::bytes(transaction->read), writes);
}

Asked asked(const StatusOperation& status) {
  Asked fields;
  fields.flow = status.options.flow;
  return fields;
}

Asked asked(const ScanOperation& scan) {
  Asked fields;
  fields.verb = "scan";
  fields.flow = scan.options.flow;
  fields.bucket = py::bytes(scan.question.bucket);
  return fields;
}

Asked asked(const RangeOperation& read) {
  Asked fields;
  fields.verb = "range";
  fields.flow = read.options.flow;
  fields.bucket = py::bytes(read.bucket);
  fields.key = py::bytes(read.key);
  return fields;
}

Asked asked(const GetOperation& get) {
  Asked fields;
  fields.verb = get.operation.empty() ? "get" : "look_up";
  if (!get.operation.empty()) fields.detail = command_words(get.operation);
  fields.flow = get.options.flow;
  fields.bucket = py::bytes(get.bucket);
  fields.key = py::bytes(get.key);
  fields.scope = context_scope(get.bucket, get.key);
  return fields;
}

Asked asked(const WriteOperation& write) {
  Asked fields;
  const bool is_put = write.kind == WriteKind::put;
  fields.verb = is_put ? "put" : write.kind == WriteKind::merge ? "merge" : "delete";
  if (write.kind == WriteKind::operate) {
    fields.verb = "operate";
    fields.detail = typed_steps(write.value);
  } else if (write.kind == WriteKind::transact) {
    fields.verb = "transact";
    fields.detail = transaction_fields(write.value);
  } else if (write.kind == WriteKind::lock) {
    fields.verb = "lock";
    fields.detail = lock_fields(write.value);
  }
  fields.flow = write.options.flow;
  fields.bucket = py::bytes(write.bucket);
  fields.key = py::bytes(write.key);
  if (is_put) fields.value = py::bytes(write.value);
  fields.scope = context_scope(write.bucket, write.key);
  if (write.has_context) fields.context = py::cast(ContextToken{write.context, fields.scope});
  fields.condition = static_cast<int>(write.precondition);
  return fields;
}

}  // namespace

py::tuple history_row(const SimRecord& record, const std::shared_ptr<const Layout>& layout) {
  const Asked what = std::visit([](const auto& each) { return asked(each); }, record.operation);
  py::object end = py::none();
  py::object outcome = py::none();
  if (record.reply) {
    end = py::float_(seconds_of(record.ended));
    outcome = reply_to_python(*record.reply, what.verb, what.scope, layout, record.wall);
  }
  return py::make_tuple(record.client, static_cast<std::uint64_t>(what.flow), what.verb,
                        what.bucket, what.key, what.value, what.context, what.condition,
                        what.detail, seconds_of(record.started), end, outcome);
}

}  // namespace dynakv
