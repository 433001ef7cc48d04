// The native module dynakv._core. What it offers is written down in python/dynakv/_core.pyi.
#include <pybind11/pybind11.h>

#include <algorithm>

#include "dynakv/bindings/admin/bind_backup.h"
#include "dynakv/bindings/admin/bind_layout.h"
#include "dynakv/bindings/admin/bind_store.h"
#include "dynakv/bindings/client/bind_client.h"
#include "dynakv/bindings/client/bind_feed.h"
#include "dynakv/bindings/client/bind_indexes.h"
#include "dynakv/bindings/client/bind_results.h"
#include "dynakv/bindings/client/bind_strong.h"
#include "dynakv/bindings/client/bind_watch.h"
#include "dynakv/bindings/common/bind_errors.h"
#include "dynakv/bindings/common/process_life.h"
#include "dynakv/bindings/server/bind_certificates.h"
#include "dynakv/bindings/server/bind_node.h"
#include "dynakv/bindings/sim/bind_linearizability.h"
#include "dynakv/bindings/sim/bind_sim.h"
#include "dynakv/bindings/sim/bind_sim_runs.h"
#include "dynakv/domain/bucket/bucket.h"

namespace dynakv {
namespace {

namespace py = pybind11;

// With pickle's protocols 0 and 1, Python would make an instance of pybind11's own base class, and
// that ends the process.
void take_protocol_2_at_least(py::module_& module) {
  const py::object reduce = py::module_::import("builtins").attr("object").attr("__reduce_ex__");
  for (const auto& [name, value] : module.attr("__dict__").cast<py::dict>()) {
    if (!PyType_Check(value.ptr())) continue;
    value.attr("__reduce_ex__") =
        py::cpp_function([reduce](const py::object& self,
                                  int protocol) { return reduce(self, std::max(protocol, 2)); },
                         py::is_method(value));
  }
}

}  // namespace
}  // namespace dynakv

PYBIND11_MODULE(_core, module) {
  module.doc() = "The native module. Not part of the public API, except Context, Layout, Member.";
  module.attr("version") = DYNAKV_VERSION;
  module.attr("is_quick_build") = DYNAKV_IS_QUICK_BUILD;
  module.attr("has_rocksdb") = DYNAKV_HAS_ROCKSDB;
  module.attr("has_lua") = DYNAKV_HAS_LUA;
  module.attr("replicas_max") = dynakv::kReplicasMax;
  dynakv::bind_results(module);
  dynakv::bind_errors(module);
  dynakv::bind_layout(module);
  dynakv::bind_client(module);
  dynakv::bind_strong(module);
  dynakv::bind_watch(module);
  dynakv::bind_feed(module);
  dynakv::bind_indexes(module);
  dynakv::bind_node(module);
  dynakv::bind_sim(module);
  dynakv::bind_sim_runs(module);
  dynakv::bind_linearizability(module);
#ifndef DYNAKV_WITHOUT_ROCKSDB
  dynakv::bind_store(module);
#endif
  dynakv::bind_backup(module);
  dynakv::bind_certificates(module);
  dynakv::take_protocol_2_at_least(module);
  module.def("begin_exit", &dynakv::begin_exit);
  module.def("finish_exit", &dynakv::finish_exit);
  module.def("fork_generation", &dynakv::fork_generation);
  module.def("raise_forked", &dynakv::raise_forked);
  dynakv::watch_forks();
}
