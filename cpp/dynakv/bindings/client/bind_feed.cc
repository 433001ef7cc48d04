#include "dynakv/bindings/client/bind_feed.h"

#include <pybind11/stl.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <tuple>
#include <utility>

#include "dynakv/bindings/client/client_handle.h"
#include "dynakv/bindings/common/bind_errors.h"
#include "dynakv/bindings/common/results.h"
#include "dynakv/protocol/client/feed/feed_reader.h"

namespace dynakv {
namespace {

namespace py = pybind11;

/// (existing, follow, restart, limit, timeout, window)
using TermFields = std::tuple<bool, bool, bool, std::uint32_t, double, std::size_t>;

std::unique_ptr<FeedReader> open_reader(const Bytes& bucket, const std::optional<Bytes>& cursor,
                                        const TermFields& fields) {
  const auto& [existing, follows, restarts, limit, timeout, window] = fields;
  FeedTerms terms{bucket, existing, follows, restarts, limit};
  terms.round_keys = std::max(terms.round_keys, limit);
  terms.timeout = duration_from(timeout);
  terms.window = window;
  return std::make_unique<FeedReader>(
      std::move(terms),
      cursor ? std::optional(unwrap(decode_cursor(*cursor, bucket))) : std::nullopt);
}

Instant instant_of(double seconds) { return Instant{} + duration_from(seconds); }

/// (reset, changes, cursor, caught_up, missing, gaps), where a change is (is_item, key, Got).
py::tuple to_python(FeedBatch& batch, const Bytes& bucket, ClientHandle& client) {
  const std::shared_ptr<const Layout> layout = client.layout()->shared();
  const WallTime now = client.cluster_time();
  const Bytes items = item_keyspace_of(bucket);
  py::list changes;
  for (auto& [is_item, key, reply] : batch.changes) {
    const std::uint64_t scope = context_scope(is_item ? items : bucket, key);
    changes.append(
        py::make_tuple(is_item, py::bytes(key), Got(std::move(reply), scope, layout, now)));
  }
  return py::make_tuple(batch.is_reset, changes, py::bytes(batch.cursor), batch.is_caught_up,
                        node_names(layout.get(), batch.missing),
                        node_names(layout.get(), batch.gaps));
}

/// A Batch to wait for and to pass to take(); to_python() of a batch; a pause as a list of its
/// seconds and its cause; or None at the end.
py::object next_step(FeedReader& reader, ClientHandle& client, double now, std::uint64_t tag) {
  FeedStep step = unwrap(reader.next(instant_of(now), client.layout()->layout()));
  if (auto* requests = std::get_if<std::vector<AnyOperation>>(&step)) {
    return py::cast(
        client.submit(std::move(*requests), {"get", {}, seconds_of(reader.terms().timeout), tag}));
  }
  if (auto* batch = std::get_if<FeedBatch>(&step))
    return to_python(*batch, reader.terms().bucket, client);
  const auto* pause = std::get_if<FeedPause>(&step);
  if (pause == nullptr) return py::none();
  return py::list(
      py::make_tuple(seconds_of(pause->time),
                     pause->outage ? printable(pause->outage->message, kErrorTextBytesMax) : ""));
}

}  // namespace

void bind_feed(py::module_& module) {
  module.attr("FEED_LIMIT_MAX") = kFeedLimitMax;
  py::class_<FeedReader>(module, "FeedReader", py::is_final())
      .def(py::init(&open_reader), py::arg("bucket"), py::arg("cursor"), py::arg("terms"))
      .def("next", &next_step, py::arg("client"), py::arg("now"), py::arg("tag"))
      .def(
          "take",
          [](FeedReader& reader, double now, BatchHandle& batch) {
            reader.take(instant_of(now), batch.take());
          },
          py::arg("now"), py::arg("batch"));
}

}  // namespace dynakv
