#include "dynakv/bindings/client/bind_watch.h"

#include <pybind11/stl.h>

#include <cstdint>
#include <tuple>
#include <utility>

#include "dynakv/bindings/client/client_handle.h"
#include "dynakv/bindings/common/results.h"

namespace dynakv {
namespace {

namespace py = pybind11;

/// The fields of WatchWait, with times in seconds. A feed has no key.
using WaitFields = std::tuple<std::uint64_t, Bytes, std::optional<Bytes>, double, double>;

SharedBatch await_change(ClientHandle& client, const WaitFields& fields, std::uint64_t tag) {
  const auto& [watch, bucket, key, interval, timeout] = fields;
  return client.await_change({WatchId{watch}, bucket, key.value_or(Bytes()),
                              duration_from(interval), duration_from(timeout), !key},
                             tag);
}

void end_watch(ClientHandle& client, std::uint64_t watch) { client.end_watch(WatchId{watch}); }

}  // namespace

void bind_watch(py::module_& module) {
  module.def("await_change", &await_change, py::arg("client"), py::arg("wait"), py::arg("tag"));
  module.def("end_watch", &end_watch, py::arg("client"), py::arg("watch"));
}

}  // namespace dynakv
