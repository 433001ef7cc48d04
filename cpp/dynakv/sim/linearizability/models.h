// Sequential models for linearizability.h. To add one, write a struct like these.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>

#include "dynakv/base/bytes.h"

namespace dynakv::linearizability {

/// A value that may be absent, as it is at first. A delete writes the absent value.
struct RegisterModel {
  using State = std::optional<Bytes>;
  enum class Verb : std::uint8_t { read, write, compare_and_set };

  struct Input {
    Verb verb = Verb::read;
    State value;
    /// Of a compare-and-set.
    State expected;

    auto operator<=>(const Input&) const = default;
  };
  struct Output {
    /// Of a read.
    State value;
    /// Of a compare-and-set.
    bool has_matched = false;

    bool operator==(const Output&) const = default;
  };

  static Output apply(State& state, const Input& input);
  static bool is_read(const Input& input) { return input.verb == Verb::read; }
  static std::string describe_state(const State& state);
  static std::string describe_input(const Input& input);
  static std::string describe_output(const Input& input, const Output& output);
};

/// An integer that begins at 0. An operation adds an amount and returns the sum; a read adds 0.
struct CounterModel {
  using State = std::int64_t;
  using Input = std::int64_t;
  using Output = std::int64_t;

  static Output apply(State& state, Input amount);
  static bool is_read(Input amount) { return amount == 0; }
  static std::string describe_state(State state) { return std::to_string(state); }
  static std::string describe_input(Input amount);
  static std::string describe_output(Input, Output sum) { return std::to_string(sum); }
};

}  // namespace dynakv::linearizability
