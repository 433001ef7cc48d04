#include "dynakv/sim/linearizability/partition_model.h"

namespace dynakv::linearizability {

bool PartitionModel::apply(State& state, const Input& input) {
  for (const auto& [name, value] : input.expected) {
    const auto at = state.find(name);
    if (at == state.end() ? !value.empty() : at->second != value) return false;
  }
  for (const auto& [name, value] : input.written) {
    if (value.empty()) {
      state.erase(name);
    } else {
      state[name] = value;
    }
  }
  return true;
}

std::string PartitionModel::describe_state(const State& state) {
  std::string text = "{";
  for (const auto& [name, value] : state) {
    if (text.size() > 1) text += ", ";
    text.append(name).append(": ").append(value.empty() ? "absent" : value);
  }
  return text + "}";
}

std::string PartitionModel::describe_input(const Input& input) {
  const std::string expectation = "expect " + describe_state(input.expected);
  return is_read(input) ? expectation : expectation + ", write " + describe_state(input.written);
}

}  // namespace dynakv::linearizability
