// The sequential model of a strong partition: named items, which each operation compares with what
// it expects and, if all match, replaces. A read expects what it returned and writes nothing.
#pragma once

#include <compare>
#include <map>
#include <string>

#include "dynakv/base/bytes.h"

namespace dynakv::linearizability {

struct PartitionModel {
  /// An empty value stands for an absent item; a State has none.
  using Items = std::map<Bytes, Bytes>;
  using State = Items;
  struct Input {
    Items expected;
    Items written;

    auto operator<=>(const Input&) const = default;
  };
  /// Whether the items were as expected.
  using Output = bool;

  static Output apply(State& state, const Input& input);
  static bool is_read(const Input& input) { return input.written.empty(); }
  static std::string describe_state(const State& state);
  static std::string describe_input(const Input& input);
  static std::string describe_output(const Input&, Output has_matched) {
    return has_matched ? "matched" : "differed";
  }
};

}  // namespace dynakv::linearizability
