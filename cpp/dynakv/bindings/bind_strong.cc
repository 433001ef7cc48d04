#include "dynakv/bindings/bind_strong.h"

#include <pybind11/stl.h>

#include <tuple>
#include <utility>
#include <vector>

#include "dynakv/base/byte_io.h"
#include "dynakv/bindings/bind_errors.h"
#include "dynakv/bindings/client_handle.h"
#include "dynakv/bindings/results.h"
#include "dynakv/domain/strong/head.h"
#include "dynakv/domain/strong/lock_request.h"
#include "dynakv/domain/strong/record.h"
#include "dynakv/domain/strong/transaction.h"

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
  }
  return transaction;
}

SharedBatch transact(const std::shared_ptr<ClientHandle>& client,
                     const std::vector<std::pair<Target, py::object>>& requests,
                     const StrongTerms& terms) {
  std::vector<Operation> operations;
  operations.reserve(requests.size());
  for (const auto& [target, request] : requests) {
    const strong::Transaction transaction = transaction_from(request);
    operations.emplace_back(WriteOperation{.bucket = target.first,
                                           .key = target.second,
                                           .kind = WriteKind::transact,
                                           .value = unwrap(strong::encode_transaction(transaction)),
                                           .options = {.timeout = duration_from(terms.first)},
                                           .is_read_only = transaction.has_reads()});
  }
  return client->submit(std::move(operations), {"transact", {}, terms.first, terms.second});
}

/// (state, snapshot, items, next, digest). An item is its key, its version and a Got.
py::tuple transaction_result(const Wrote& wrote, const Target& target) {
  strong::TransactionResult result = unwrap(strong::decode_result(wrote.reply.result));
  py::list items;
  for (auto& [key, object] : result.items) {
    Got got({.object = std::move(object), .answered = wrote.reply.acked, .is_strict = true},
            context_scope(target.first, target.second + key), wrote.layout, wrote.wall);
    const strong::Stamp version = strong::version_in(got.outline().context);
    items.append(py::make_tuple(py::bytes(key), version, std::move(got)));
  }
  return py::make_tuple(result.state, result.snapshot, items, py::bytes(result.next),
                        result.digest);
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

/// The names and records of the effects in the newest of these replicas of a head.
py::list newest_effects(const std::vector<Bytes>& replicas) {
  strong::Record newest;
  for (const Bytes& replica : replicas) {
    strong::Record record = unwrap(strong::decode_record(replica));
    if (record.stamp > newest.stamp) newest = std::move(record);
  }
  const strong::Head head = unwrap(strong::decode_head(newest.head));
  py::list effects;
  for (ByteReader in(head.effects); !in.at_end();) {
    const BytesView name = in.string();
    const BytesView record = in.string();
    if (!in.ok()) raise_error({ErrorCode::corruption, "the head of a partition is malformed"});
    effects.append(py::make_tuple(py::bytes(name), py::bytes(record)));
  }
  return effects;
}

}  // namespace

void bind_strong(py::module_& module) {
  module.def("transact", &transact, py::arg("client"), py::arg("requests"), py::arg("terms"));
  module.def("transaction_result", &transaction_result, py::arg("wrote"), py::arg("target"));
  module.def("request_lock", &request_lock, py::arg("client"), py::arg("target"),
             py::arg("request"), py::arg("terms"));
  module.def("newest_effects", &newest_effects, py::arg("replicas"));
  module.def(
      "absent_got",
      [](const Target& name) { return Got(Bytes(), context_scope(name.first, name.second)); },
      py::arg("name"));
}

}  // namespace dynakv
