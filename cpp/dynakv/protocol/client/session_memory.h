// What each flow of a client has seen of each key: the contexts that its next writes carry
// (DESIGN §10, Sessions).
//
// Bounded over all flows: the entry that was not used for longest goes first (a clock's second
// chance, which moves nothing when an entry is used). Forgetting is safe: a flow that remembers
// nothing is concurrent with everything, and makes a sibling instead of destroying what it did not
// read. But people load a million keys and then load them again. So entries are small: most
// contexts are one dot, which an entry holds itself. The index is a table of places, each with half
// of its hash, so that a search looks at no other entry than the one that it finds.
//
// At the bound a read of a new key costs no allocation and touches few cache lines. Linked lists
// and new nodes cost a read 5 µs of 17.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <span>
#include <vector>

#include <set>
#include "dynakv/domain/object/context.h"
#include "dynakv/protocol/client/client_operations.h"
#include "dynakv/protocol/client/seen_version.h"

namespace dynakv {

class SessionMemory {
 public:
  /// A context of one dot counts as one, and a longer one as its dots and one more; each live value
  /// beyond the first adds one. The last one that was set is kept whatever it counts.
  explicit SessionMemory(std::size_t count_max) : count_max_(count_max) {}

  /// What the flow saw of the key with this context_scope; nullptr when nothing is remembered.
  /// Valid until the next call.
  const SeenVersion* find(FlowId flow, std::uint64_t scope);

  struct Name {
    FlowId flow{};
    std::uint64_t scope = 0;
  };
  /// find() will soon be asked for these. It waits twice for memory, at the index and at the entry;
  /// here all wait together. Nothing changes.
  void expect(std::span<const Name> names) const;
  /// For so many names. One alone waits as long either way.
  bool is_worth_expecting(std::size_t count) const { return count > 1 && size_ > 0; }

  /// Replaces what the flow saw. An empty context forgets it.
  void set(FlowId flow, std::uint64_t scope, SeenVersion seen, std::uint64_t bucket_hash = 0);

  void forget(FlowId flow);
  /// Forgets the keys of these buckets in all flows. It takes time for each entry of any bucket.
  void forget_buckets(const std::set<std::uint64_t>& bucket_hashes);

  void forget_all() { *this = SessionMemory(count_max_); }

  std::size_t size() const { return size_; }

 private:
  using Place = std::uint32_t;
  static constexpr Place kNone = UINT32_MAX;

  enum class Form : std::uint8_t { vector_dot, isolated_dot, several_dots };

  struct Entry {
    /// Zero: the entry is free.
    FlowId flow{};
    std::uint64_t scope = 0;
    /// Of several dots: its counter is their place in `several_`.
    Dot dot;
    /// The other entries of its flow.
    Place previous = kNone;
    Place next = kNone;
    /// The low half of the hash of the bucket's name. A collision only forgets more.
    std::uint32_t bucket = 0;
    Form form = Form::vector_dot;
    /// Of one dot: it is the live value. Otherwise there is none.
    bool is_live = false;
    /// Of one dot: see SeenVersion.
    bool is_written = false;
    bool was_used = false;
  };

  struct Cell {
    Place place = kNone;
    std::uint32_t hash = 0;
  };

  static std::uint32_t hash_of(FlowId flow, std::uint64_t scope);
  std::size_t wrap(std::size_t at) const { return at & (index_.size() - 1); }
  /// Where the index has the entry, or would have it.
  std::size_t index_of(FlowId flow, std::uint64_t scope) const;
  void grow_index();
  void remove_from_index(std::size_t at);

  void hold(Place place, SeenVersion&& seen);
  /// The entry has several dots no more.
  void drop_several(const Entry& entry);
  std::size_t weight_of(Place place) const;
  /// Evicts until so much more fits, but never `kept`.
  void make_room(std::size_t weight, Place kept);
  void link(Place place);
  void unlink(Place place);
  void erase(Place place);

  std::size_t count_max_;
  std::size_t count_ = 0;
  std::size_t size_ = 0;
  std::vector<Entry> entries_;
  std::vector<Place> free_;
  std::size_t hand_ = 0;
  /// Open addressing; its size is a power of two.
  std::vector<Cell> index_;
  /// A deque, because a vector that grows would need the room twice.
  std::deque<SeenVersion> several_;
  std::vector<Place> free_several_;
  /// The last entry that each flow made; none is empty.
  std::map<FlowId, Place> flows_;
  SeenVersion found_;
};

}  // namespace dynakv
