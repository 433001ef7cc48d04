// A container as a list. Its elements have consecutive positions, so both ends and every index are
// found without a scan. An operation that misses an element notes a gap (Container::has_gap()).
//
//   record := position:u64  ->  element
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <vector>

#include "dynakv/protocol/containers/container.h"

namespace dynakv::strong {

enum class ListEnd : std::uint8_t { head, tail };

class List {
 public:
  /// Returns false to end the walk. It must not write.
  using Visitor = std::function<bool(std::size_t index, BytesView element)>;

  explicit List(Container& container) : container_(container) {}

  std::size_t size() const { return container_.size(); }
  /// Every index REQUIRES an element there, unless it ends a range.
  Bytes at(std::size_t index) const;
  void set(std::size_t index, BytesView element) const;
  void push(ListEnd end, BytesView element) const;
  /// REQUIRES: the list is not empty.
  Bytes pop(ListEnd end) const;
  /// Visits the elements in [first, end), starting at that end.
  void walk(std::size_t first, std::size_t end, ListEnd from, const Visitor& visit) const;
  /// Replaces those in [first, end), and moves the shorter of the remaining parts.
  void replace(std::size_t first, std::size_t end, std::span<const Bytes> elements) const;
  /// Keeps only those in [first, end). It takes the time of the smaller part, kept or removed.
  void trim(std::size_t first, std::size_t end) const;

  /// Moves one page of elements from this position on towards the head, into the places of missing
  /// ones. Returns the next position; after the last page, it shortens the list instead.
  std::optional<std::uint64_t> close_gaps(std::uint64_t position, PageBudget budget) const;

 private:
  Bytes name_of(std::size_t index) const { return sortable(container_.header().first + index); }
  std::vector<Bytes> copy(std::size_t first, std::size_t end) const;
  /// Removes elements without reading them.
  void drop(ListEnd end, std::size_t count) const;

  Container& container_;
};

}  // namespace dynakv::strong
