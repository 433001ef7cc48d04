// Lists of a few items that need no memory of their own. Most keys have three owners, and contexts
// of three actors at the most.
#pragma once

// Moving a list copies its unused inline storage, which GCC reports as a read of uninitialized
// data.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wuninitialized"
#include <absl/container/inlined_vector.h>
#pragma GCC diagnostic pop

#include <concepts>
#include <vector>

namespace dynakv {

/// As std::vector, but the first three items are kept in the list itself.
template <typename T>
using ShortList = absl::InlinedVector<T, 3>;

/// Either kind of list.
template <typename L>
concept List = std::same_as<L, std::vector<typename L::value_type>> ||
    std::same_as<L, ShortList<typename L::value_type>>;

}  // namespace dynakv
