// A container as a sorted set: Fields with the scores as values, and an index by score.
//
//   record := 's' sortable_score:u64 short_name  ->  [member]      the member if it is long
//
// No counts are stored. Ranks use those that the proposer caches (Records::skip()).
#pragma once

#include <cstddef>
#include <functional>
#include <optional>

#include "dynakv/protocol/containers/fields.h"

namespace dynakv::strong {

struct ScoreRange {
  double min = 0;
  double max = 0;
  bool excludes_min = false;
  bool excludes_max = false;
};

/// The members in [first, end) in byte order; without an end, all from `first` on.
struct MemberRange {
  Bytes first;
  std::optional<Bytes> end;
};

class SortedSet {
 public:
  /// Returns false to end the walk. It must not write.
  using Visitor = std::function<bool(BytesView member, double score)>;

  explicit SortedSet(Container& container) : container_(container) {}

  /// The score that a value of its Fields holds.
  static double score_in(BytesView value);

  std::size_t size() const { return container_.size(); }
  std::optional<double> score(BytesView member) const;
  /// REQUIRES: the score is a number. Errors: those of Fields::put().
  Status set(BytesView member, double score) const;
  bool erase(BytesView member) const;
  /// These take the time of the smaller part, kept or removed, and return the number removed.
  std::size_t erase(const ScoreRange& range) const;
  std::size_t erase(const MemberRange& range) const;
  std::size_t erase_ranks(std::size_t first, std::size_t end) const;

  void walk(bool is_reversed, const Visitor& visit) const;
  /// Begins with the member of this rank in that direction. REQUIRES: rank <= size().
  void walk_from(std::size_t rank, bool is_reversed, const Visitor& visit) const;
  void walk(const ScoreRange& range, bool is_reversed, const Visitor& visit,
            std::size_t offset = 0) const;
  /// As in Redis, the range is meaningful only if all scores are equal.
  void walk(const MemberRange& range, bool is_reversed, const Visitor& visit) const;
  std::size_t count(const ScoreRange& range) const;
  /// The number of members before this one, in that direction.
  std::optional<std::size_t> rank(BytesView member, bool is_reversed) const;

  /// Adds the members of one page that the index lacks. The cursors are those of Fields::scan().
  std::uint64_t complete_index(std::uint64_t cursor, PageBudget budget) const;

 private:
  NameRange whole_index() const { return {container_.header().low, container_.header().high}; }
  NameRange within_index(NameRange range) const;
  std::size_t erase_records(NameRange range) const;
  void scan(NameRange range, const Visitor& visit) const;
  std::optional<double> score_at_end(bool is_reversed) const;
  void index(BytesView member, double score) const;
  void unindex(BytesView member, double score) const;

  Container& container_;
};

}  // namespace dynakv::strong
