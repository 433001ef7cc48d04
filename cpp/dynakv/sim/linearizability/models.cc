#include "dynakv/sim/linearizability/models.h"

namespace dynakv::linearizability {

RegisterModel::Output RegisterModel::apply(State& state, const Input& input) {
  if (input.verb == Verb::read) return {.value = state};
  const bool is_conditional = input.verb == Verb::compare_and_set;
  if (is_conditional && state != input.expected) return {};
  state = input.value;
  return {.has_matched = is_conditional};
}

std::string RegisterModel::describe_state(const State& state) {
  return state ? "\"" + printable(*state) + "\"" : "absent";
}

std::string RegisterModel::describe_input(const Input& input) {
  if (input.verb == Verb::read) return "read";
  const std::string change = input.value ? "write " + describe_state(input.value) : "delete";
  return input.verb == Verb::write ? change : change + " if " + describe_state(input.expected);
}

std::string RegisterModel::describe_output(const Input& input, const Output& output) {
  if (input.verb == Verb::read) return describe_state(output.value);
  return input.verb == Verb::write || output.has_matched ? "ok" : "condition failed";
}

CounterModel::Output CounterModel::apply(State& state, Input amount) {
  // The search also tries orders that never happened, whose sums may overflow.
  state =
      static_cast<State>(static_cast<std::uint64_t>(state) + static_cast<std::uint64_t>(amount));
  return state;
}

std::string CounterModel::describe_input(Input amount) {
  return amount == 0 ? "read" : "add " + std::to_string(amount);
}

}  // namespace dynakv::linearizability
