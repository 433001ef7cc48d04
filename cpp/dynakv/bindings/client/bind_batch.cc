#include "dynakv/bindings/client/bind_batch.h"

#include <pybind11/stl.h>

#include "dynakv/bindings/client/client_handle.h"
#include "dynakv/bindings/common/bind_errors.h"
#include "dynakv/node/client/completion_queue.h"
#include "dynakv/node/support/resources.h"

namespace dynakv {
namespace {

namespace py = pybind11;

/// Python knows the batches in it by their addresses.
void bind_completions(py::module_& module) {
  using Shared = std::shared_ptr<CompletionQueue>;
  py::class_<CompletionQueue, Shared>(module, "Completions", py::is_final())
      .def(py::init([] {
        return unwrap(start_with_resources(
            []() -> Result<Shared> { return std::make_shared<CompletionQueue>(); }));
      }))
      .def("fileno", &CompletionQueue::descriptor)
      .def(
          "add",
          [](const Shared& queue, BatchHandle& batch) {
            return reinterpret_cast<std::uintptr_t>(batch.report_to(queue));
          },
          py::arg("batch"))
      .def("drain", [](CompletionQueue& queue) {
        py::list addresses;
        for (const auto& batch : queue.drain()) {
          addresses.append(reinterpret_cast<std::uintptr_t>(batch.get()));
        }
        return addresses;
      });
}

}  // namespace

py::list to_list(const std::vector<ClientEvent>& events) {
  py::list list;
  for (const auto& [is_warning, text, first_at, count] : events) {
    list.append(py::make_tuple(is_warning, py::bytes(text), first_at.milliseconds, count));
  }
  return list;
}

void bind_batch(py::module_& module) {
  py::class_<BatchHandle, SharedBatch>(module, "Batch", py::is_final())
      .def("block",
           [](BatchHandle& batch) {
             batch.wait();
             return to_list(batch.take_events());
           })
      .def("cancel", &BatchHandle::cancel)
      .def_property_readonly("done", &BatchHandle::is_done)
      .def_property_readonly("tag", &BatchHandle::tag)
      .def_property_readonly("timeout", &BatchHandle::timeout)
      .def("take_get", &BatchHandle::take_one)
      .def("take_write", &BatchHandle::take_one)
      .def("take_gets", &BatchHandle::take_all)
      .def("take_writes", &BatchHandle::take_all)
      .def("take_statuses", &BatchHandle::take_all)
      .def("take_ranges", &BatchHandle::take_all)
      .def("take_layout", &BatchHandle::take_one)
      .def("take_scan", &BatchHandle::take_one)
      .def("take_items", &BatchHandle::take_one)
      .def("take_backups", &BatchHandle::take_all);
  bind_completions(module);
}

}  // namespace dynakv
