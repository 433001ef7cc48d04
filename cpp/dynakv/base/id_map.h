// What is under way, by its id: requests, operations, flights.
//
// Each request is added, found and erased in several such tables. Here that takes constant time; a
// std::map rebalances its tree for each. Iteration goes from the oldest entry to the newest, so it
// is deterministic. As in a std::map, entries never move.
#pragma once

#include <cstddef>
#include <list>
#include <tuple>
#include <utility>

#include "dynakv/base/check.h"
#include "dynakv/base/hash_index.h"
#include "dynakv/base/types.h"

namespace dynakv {

template <typename Id, typename Value>
class IdMap {
  using Entries = std::list<std::pair<const Id, Value>>;

 public:
  using iterator = typename Entries::iterator;

  IdMap() = default;
  IdMap(const IdMap&) = delete;
  IdMap& operator=(const IdMap&) = delete;

  std::size_t size() const { return entries_.size(); }
  bool empty() const { return entries_.empty(); }
  auto begin() { return entries_.begin(); }
  auto end() { return entries_.end(); }
  auto begin() const { return entries_.begin(); }
  auto end() const { return entries_.end(); }

  iterator find(Id id) {
    const iterator* found =
        index_.find(to_number(id), [id](iterator at) { return at->first == id; });
    return found != nullptr ? *found : end();
  }
  /// Null if the id is absent.
  const Value* get(Id id) const {
    const iterator* found =
        index_.find(to_number(id), [id](iterator at) { return at->first == id; });
    return found != nullptr ? &(*found)->second : nullptr;
  }
  /// REQUIRES: the id is there.
  Value& at(Id id) {
    const iterator found = find(id);
    DYNAKV_CHECK(found != end());
    return found->second;
  }

  /// Makes the newest entry's value from the arguments. REQUIRES: the id is not there.
  template <typename... Arguments>
  iterator add(Id id, Arguments&&... arguments) {
    const iterator added =
        entries_.emplace(end(), std::piecewise_construct, std::tuple(id),
                         std::forward_as_tuple(std::forward<Arguments>(arguments)...));
    index_.insert(to_number(id), added);
    return added;
  }

  /// Returns the entry behind it.
  iterator erase(iterator at) {
    index_.erase(to_number(at->first), at);
    return entries_.erase(at);
  }
  void erase(Id id) {
    if (const iterator found = find(id); found != end()) erase(found);
  }

 private:
  Entries entries_;
  HashIndex<iterator> index_;
};

}  // namespace dynakv
