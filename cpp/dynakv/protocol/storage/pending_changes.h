// What a step has changed so far. A store answers reads from here first, and makes its batch of it
// when the step ends.
//
// Why: each put asks for its key here and adds it, on each owner, and hardly any step scans. So
// keys are found by their hashes, and are sorted only when a scan asks for it. The next step uses
// the memory of small changes again.
//
// Invariant 1: of several changes to one key only the last is left. Invariant 2: no order depends
// on a hash.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "dynakv/base/bytes.h"
#include "dynakv/base/hash_index.h"
#include "dynakv/protocol/storage/store.h"

namespace dynakv {

struct PendingChange {
  Bytes key;
  /// Empty when the key is erased.
  Bytes value;
  bool is_erased = false;
  /// hash64() of the key.
  std::uint64_t hash = 0;

  /// What Store::get() says of the key.
  std::optional<Bytes> record() const { return is_erased ? std::nullopt : std::optional(value); }
};

/// Some changes in the order of their keys, to be taken one by one.
class ChangeRange {
 public:
  ChangeRange() = default;
  ChangeRange(std::span<const PendingChange> changes, std::span<const std::uint32_t> places)
      : changes_(changes), places_(places) {}

  bool empty() const { return places_.empty(); }
  const PendingChange& front() const { return changes_[places_.front()]; }
  void pop_front() { places_ = places_.subspan(1); }
  const PendingChange& back() const { return changes_[places_.back()]; }
  void pop_back() { places_ = places_.first(places_.size() - 1); }

 private:
  std::span<const PendingChange> changes_;
  std::span<const std::uint32_t> places_;
};

/// All that it returns is valid until the next put(), erase() or clear().
class PendingChanges {
 public:
  /// The next step finds the memory of so many changes of a space, each up to this size (I23).
  static constexpr std::size_t kKeptCountMax = 512;
  static constexpr std::size_t kKeptBytesMax = 2048;

  void put(Space space, BytesView key, BytesView value);
  void erase(Space space, BytesView key);

  /// Null when the step did not change the key.
  const PendingChange* find(Space space, BytesView key) const;
  /// In the order in which their keys were first changed.
  std::span<const PendingChange> all(Space space) const { return of(space).all(); }
  /// Those of [first, last); an empty `last` means "to the end".
  ChangeRange range(Space space, BytesView first, BytesView last);

  bool is_empty() const;
  void clear();

 private:
  struct OfSpace {
    /// The first `count` are of this step. The others wait to be used again.
    std::vector<PendingChange> changes;
    std::size_t count = 0;
    /// Both hold places in `changes`. The second one lacks those that came since the last scan.
    HashIndex<std::uint32_t> by_hash;
    std::vector<std::uint32_t> by_key;

    std::span<const PendingChange> all() const { return {changes.data(), count}; }
    const std::uint32_t* place_of(BytesView key, std::uint64_t hash) const;
    PendingChange& change_of(BytesView key);
    void sort();
    void clear();
  };

  OfSpace& of(Space space) { return spaces_[static_cast<std::size_t>(space)]; }
  const OfSpace& of(Space space) const { return spaces_[static_cast<std::size_t>(space)]; }

  std::array<OfSpace, kSpaces.size()> spaces_;
};

}  // namespace dynakv
