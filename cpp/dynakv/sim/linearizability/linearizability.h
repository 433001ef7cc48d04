// Checks whether a history of concurrent operations is linearizable under a sequential model.
//
// Each key is an object of its own, and is checked by itself (Herlihy and Wing's locality). For
// operations that span keys, such as transactions, use the partition as the key.
//
// A history lists each operation that has returned a result, and each that is in doubt. Leave out
// those that are known not to have been applied. models.h has the models.
#pragma once

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "dynakv/base/bytes.h"
#include "dynakv/sim/linearizability/search.h"

namespace dynakv::linearizability {

/// A deterministic sequential specification. A default State is that of a key before its first
/// operation. `apply` changes the state and returns the result; `is_read` may be true only of
/// inputs that change no state.
template <typename Model>
concept SequentialModel = std::totally_ordered<typename Model::State> &&
    std::totally_ordered<typename Model::Input> &&
    std::equality_comparable<typename Model::Output> &&
    requires(typename Model::State state, const typename Model::Input input,
             const typename Model::Output output) {
  { Model::apply(state, input) } -> std::same_as<typename Model::Output>;
  { Model::is_read(input) } -> std::same_as<bool>;
  { Model::describe_state(state) } -> std::same_as<std::string>;
  { Model::describe_input(input) } -> std::same_as<std::string>;
  { Model::describe_output(input, output) } -> std::same_as<std::string>;
};

/// Times are in any unit, on one clock. An operation precedes another if it returns strictly
/// before that one is called.
template <SequentialModel Model>
struct Operation {
  Bytes key;
  /// Only for the explanation.
  int client = 0;
  typename Model::Input input;
  std::int64_t called = 0;
  /// Nothing if it is in doubt: it may take effect at any time after its call, or never.
  std::optional<std::int64_t> returned;
  /// Ignored if it is in doubt.
  typename Model::Output output{};
};

template <SequentialModel Model>
using History = std::vector<Operation<Model>>;

struct Finding {
  /// The worst of all keys.
  Verdict verdict = Verdict::linearizable;
  /// For the first key with that verdict; empty if the history is linearizable.
  std::string explanation;
};

/// For each key. A history that needs no backtracking takes about one step for each pair of
/// concurrent operations; a step takes up to about 250 bytes.
inline constexpr std::uint64_t kDefaultStepCount = 2'000'000;

/// The check of one key; see check().
template <SequentialModel Model>
class KeyCheck {
 public:
  void add(const Operation<Model>& operation) {
    operations_.push_back(&operation);
    Interval interval{operation.called, operation.returned, Model::is_read(operation.input)};
    if (!operation.returned) {
      interval.input_number = inputs_.try_emplace(operation.input, inputs_.size()).first->second;
    }
    intervals_.push_back(interval);
  }

  Finding run(std::uint64_t step_count_max) {
    number_of({});
    const SearchResult result = search(
        intervals_, [this](StateNumber state, std::size_t index) { return step(state, index); },
        step_count_max);
    if (result.verdict == Verdict::linearizable) return {};
    const std::string subject = "the history of \"" + printable(operations_.front()->key) + "\" (" +
                                std::to_string(operations_.size()) + " operations)";
    if (result.verdict == Verdict::undecided) {
      return {result.verdict,
              subject + " is undecided after " + std::to_string(step_count_max) + " steps"};
    }
    return {result.verdict, subject + " is not linearizable." + explain(result)};
  }

 private:
  using State = typename Model::State;
  static constexpr std::size_t kShownCount = 6;

  StateNumber number_of(State state) {
    const auto [entry, is_new] = numbers_.try_emplace(std::move(state), states_.size());
    if (is_new) states_.push_back(&entry->first);
    return entry->second;
  }

  std::optional<StateNumber> step(StateNumber from, std::size_t index) {
    const Operation<Model>& operation = *operations_[index];
    State state = *states_[from];
    const typename Model::Output output = Model::apply(state, operation.input);
    if (operation.returned && output != operation.output) return std::nullopt;
    return number_of(std::move(state));
  }

  std::string describe(std::size_t index) const {
    const Operation<Model>& operation = *operations_[index];
    const std::string text = "\n  client " + std::to_string(operation.client) + " [" +
                             std::to_string(operation.called) + ", ";
    const std::string input = Model::describe_input(operation.input);
    if (!operation.returned) return text + "in doubt] " + input;
    return text + std::to_string(*operation.returned) + "] " + input + " -> " +
           Model::describe_output(operation.input, operation.output);
  }

  std::string explain(const SearchResult& result) const {
    const auto& order = result.longest_order;
    std::string text;
    if (!order.empty()) {
      text = "\nThe longest valid order has " + std::to_string(order.size()) + " and ends with:";
    }
    for (std::size_t i = order.size() - std::min(order.size(), kShownCount); i < order.size();
         ++i) {
      text += describe(order[i].index);
    }
    const State& state = *states_[order.empty() ? 0 : order.back().state_after];
    text += "\nOne of these must come next, but none fits the state " +
            Model::describe_state(state) + ":";
    for (std::size_t i = 0; i < result.stuck.size(); ++i) {
      if (i == kShownCount) {
        return text + "\n  and " + std::to_string(result.stuck.size() - i) + " more";
      }
      const typename Model::Input& input = operations_[result.stuck[i]]->input;
      State after = state;
      text += describe(result.stuck[i]) + ", expected " +
              Model::describe_output(input, Model::apply(after, input));
    }
    return text;
  }

  std::vector<const Operation<Model>*> operations_;
  std::vector<Interval> intervals_;
  std::map<typename Model::Input, std::size_t> inputs_;
  std::map<State, StateNumber> numbers_;
  std::vector<const State*> states_;
};

/// The history may be in any order. REQUIRES: no operation returns before its call.
template <SequentialModel Model>
Finding check(const History<Model>& history, std::uint64_t step_count_max = kDefaultStepCount) {
  std::map<BytesView, KeyCheck<Model>> keys;
  for (const Operation<Model>& operation : history) keys[operation.key].add(operation);
  Finding worst;
  while (!keys.empty() && worst.verdict != Verdict::violated) {
    Finding finding = keys.extract(keys.begin()).mapped().run(step_count_max);
    if (finding.verdict > worst.verdict) worst = std::move(finding);
  }
  return worst;
}

}  // namespace dynakv::linearizability
