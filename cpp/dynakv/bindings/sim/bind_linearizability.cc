#include "dynakv/bindings/sim/bind_linearizability.h"

#include <array>
#include <utility>

#include "dynakv/sim/linearizability/linearizability.h"
#include "dynakv/sim/linearizability/models.h"

namespace dynakv {
namespace {

namespace py = pybind11;
using linearizability::CounterModel;
using linearizability::RegisterModel;

RegisterModel::State register_value(const py::object& value) {
  return value.is_none() ? RegisterModel::State() : value.cast<Bytes>();
}

void read_call(const py::object& input, const py::object& output,
               linearizability::Operation<CounterModel>& operation) {
  operation.input = input.cast<std::int64_t>();
  if (operation.returned) operation.output = output.cast<std::int64_t>();
}

void read_call(const py::object& input, const py::object& output,
               linearizability::Operation<RegisterModel>& operation) {
  using Verb = RegisterModel::Verb;
  const auto words = input.cast<py::tuple>();
  const auto verb = words[0].cast<std::string>();
  if (verb == "read") {
    operation.output.value = register_value(output);
  } else if (verb == "write") {
    operation.input = {Verb::write, register_value(words[1])};
  } else if (verb == "compare_and_set") {
    operation.input = {Verb::compare_and_set, register_value(words[2]), register_value(words[1])};
    operation.output.has_matched = output.cast<bool>();
  } else {
    throw py::value_error("a register has no operation " + verb);
  }
}

template <typename Model>
py::tuple check_rows(const py::iterable& rows, std::uint64_t step_count_max) {
  linearizability::History<Model> history;
  for (const py::handle each : rows) {
    const auto row = each.cast<py::tuple>();
    auto& operation = history.emplace_back();
    operation.key = row[0].cast<Bytes>();
    operation.client = row[1].cast<int>();
    operation.called = row[3].cast<std::int64_t>();
    if (!row[4].is_none()) operation.returned = row[4].cast<std::int64_t>();
    if (operation.returned && *operation.returned < operation.called) {
      throw py::value_error("an operation returns before its call");
    }
    read_call(row[2], row[5], operation);
  }
  constexpr std::array kVerdicts{"linearizable", "undecided", "violated"};
  const linearizability::Finding finding = linearizability::check(history, step_count_max);
  return py::make_tuple(kVerdicts.at(static_cast<std::size_t>(finding.verdict)),
                        finding.explanation);
}

}  // namespace

void bind_linearizability(py::module_& module) {
  const py::arg_v bound = py::arg("step_count_max") = linearizability::kDefaultStepCount;
  module.def("check_counter_history", &check_rows<CounterModel>, py::arg("history"), bound);
  module.def("check_register_history", &check_rows<RegisterModel>, py::arg("history"), bound);
}

}  // namespace dynakv
