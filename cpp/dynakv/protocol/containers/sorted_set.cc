#include "dynakv/protocol/containers/sorted_set.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstdint>
#include <utility>
#include <vector>

#include "dynakv/base/check.h"
#include "dynakv/base/hash.h"
#include "dynakv/protocol/containers/trim.h"

namespace dynakv::strong {
namespace {

constexpr char kScoreTag = 's';
constexpr BytesView kScoresEnd = "t";
constexpr std::size_t kScorePrefixBytes = 9;
constexpr std::uint64_t kScoreSignBit = std::uint64_t{1} << 63;
/// The bounds of the index are moved inwards after about this many erased records.
constexpr std::uint64_t kErasedPerTightening = 16;

/// Ordered like the scores; both zeros are the same.
std::uint64_t score_order(double score) {
  const auto bits = std::bit_cast<std::uint64_t>(score == 0 ? 0.0 : score);
  return (bits & kScoreSignBit) != 0 ? ~bits : bits | kScoreSignBit;
}

Bytes place_of_order(std::uint64_t order) { return kScoreTag + sortable(order); }

Bytes index_record(BytesView member, double score) {
  return place_of_order(score_order(score)) + short_name(member);
}

BytesView member_in(BytesView record, BytesView long_member) {
  return long_member.empty() ? record.substr(kScorePrefixBytes) : long_member;
}

NameRange index_records(const ScoreRange& range, bool is_reversed) {
  return {place_of_order(score_order(range.min) + (range.excludes_min ? 1 : 0)),
          place_of_order(score_order(range.max) + (range.excludes_max ? 0 : 1)), is_reversed};
}

}  // namespace

double SortedSet::score_in(BytesView value) {
  const std::uint64_t order = from_sortable(value);
  return std::bit_cast<double>((order & kScoreSignBit) != 0 ? order & ~kScoreSignBit : ~order);
}

std::optional<double> SortedSet::score(BytesView member) const {
  const std::optional<BytesView> value = Fields(container_).find(member);
  return value ? std::optional(score_in(*value)) : std::nullopt;
}

Status SortedSet::set(BytesView member, double score) const {
  DYNAKV_CHECK(!std::isnan(score));
  const std::optional<double> before = this->score(member);
  if (before == score) return {};
  const auto stored = Fields(container_).put(member, sortable(score_order(score)));
  if (!stored) return fail(stored.error());
  index(member, score);
  if (before) unindex(member, *before);
  return {};
}

void SortedSet::index(BytesView member, double score) const {
  const Bytes record = index_record(member, score);
  container_.put(record, member.size() > kElementNameBytesMax ? member : BytesView());
  ContainerHeader& header = container_.change_header();
  if (header.low.empty() || record < header.low) header.low = record;
  if (record >= header.high) header.high = record + '\0';
}

std::uint64_t SortedSet::complete_index(std::uint64_t cursor, PageBudget budget) const {
  std::vector<std::pair<Bytes, double>> members;
  const std::uint64_t next = Fields(container_).scan(cursor, [&](BytesView name, BytesView value) {
    members.emplace_back(name, score_in(value));
    return budget.take(name.size());
  });
  for (const auto& [member, score] : members) {
    if (!container_.get(index_record(member, score))) index(member, score);
  }
  return next;
}

bool SortedSet::erase(BytesView member) const {
  const std::optional<double> before = score(member);
  if (!before) return false;
  Fields(container_).erase(member);
  unindex(member, *before);
  return true;
}

std::size_t SortedSet::erase_records(NameRange range) const {
  const Trim plan = plan_trim(container_, whole_index(), within_index(std::move(range)));
  if (plan.copies) container_.clear();
  for (const auto& [record, long_member] : plan.records) {
    const BytesView member = member_in(record, long_member);
    if (!plan.copies) {
      erase(member);
    } else if (!set(member, score_in(BytesView(record).substr(1)))) {
      container_.note_gap();
    }
  }
  return plan.removed_count;
}

std::size_t SortedSet::erase(const ScoreRange& range) const {
  return erase_records(index_records(range, false));
}

std::size_t SortedSet::erase(const MemberRange& range) const {
  const std::optional<double> lowest = score_at_end(false);
  const std::size_t bound_bytes = std::max(range.first.size(), range.end.value_or("").size());
  // Only then are the members consecutive in the index.
  if (lowest && lowest == score_at_end(true) && bound_bytes <= kElementNameBytesMax) {
    const Bytes place = place_of_order(score_order(*lowest));
    return erase_records({place + range.first, range.end ? place + *range.end : Bytes(kScoresEnd)});
  }
  std::vector<Bytes> members;
  walk(range, false, [&members](BytesView member, double) {
    members.emplace_back(member);
    return true;
  });
  if (members.size() == size()) return erase_ranks(0, size());
  for (const Bytes& member : members) erase(BytesView(member));
  return members.size();
}

std::size_t SortedSet::erase_ranks(std::size_t first, std::size_t end) const {
  if (first >= end) return 0;
  return erase_records(
      {bound_at(container_, whole_index(), first), bound_at(container_, whole_index(), end)});
}

void SortedSet::unindex(BytesView member, double score) const {
  container_.erase(index_record(member, score));
  ContainerHeader& header = container_.change_header();
  // A removal erases two records, and a new score one.
  if (container_.is_packed() || header.erased % kErasedPerTightening > 1) return;
  // A lookup is far cheaper than a scan, and finds a bound that is still tight.
  if (!container_.get(header.low))
    header.low = container_.skip_tombstones({header.low, header.high});
  if (!header.high.ends_with('\0') ||
      !container_.get(BytesView(header.high).substr(0, header.high.size() - 1))) {
    header.high = container_.skip_tombstones({header.low, header.high, true});
  }
}

NameRange SortedSet::within_index(NameRange range) const {
  range.first = std::max(range.first, container_.header().low);
  range.last = std::min(range.last, container_.header().high);
  return range;
}

void SortedSet::scan(NameRange range, const Visitor& visit) const {
  if (size() == 0) return;
  container_.scan(within_index(std::move(range)), [&visit](BytesView record, BytesView value) {
    return visit(member_in(record, value), score_in(record.substr(1)));
  });
}

void SortedSet::walk(bool is_reversed, const Visitor& visit) const {
  scan({Bytes(1, kScoreTag), Bytes(kScoresEnd), is_reversed}, visit);
}

void SortedSet::walk_from(std::size_t rank, bool is_reversed, const Visitor& visit) const {
  NameRange rest = whole_index();
  rest.is_reversed = is_reversed;
  rest.start() = bound_at(container_, whole_index(), is_reversed ? size() - rank : rank);
  scan(std::move(rest), visit);
}

void SortedSet::walk(const ScoreRange& range, bool is_reversed, const Visitor& visit,
                     std::size_t offset) const {
  NameRange records = within_index(index_records(range, is_reversed));
  container_.skip(records, offset);
  scan(std::move(records), visit);
}

std::size_t SortedSet::count(const ScoreRange& range) const {
  return container_.count(within_index(index_records(range, false)));
}

std::optional<double> SortedSet::score_at_end(bool is_reversed) const {
  std::optional<double> found;
  walk(is_reversed, [&found](BytesView, double score) {
    found = score;
    return false;
  });
  return found;
}

void SortedSet::walk(const MemberRange& range, bool is_reversed, const Visitor& visit) const {
  NameRange names{Bytes(1, kScoreTag), Bytes(kScoresEnd), is_reversed};
  const std::optional<double> lowest = score_at_end(false);
  const bool is_one_score = lowest && lowest == score_at_end(true);
  if (is_one_score) {
    // Long members that share their first part are in the order of their digests.
    const Bytes place = place_of_order(score_order(*lowest));
    names.first = place + range.first.substr(0, kElementNameBytesMax);
    if (range.end) {
      names.last = place + range.end->substr(0, kElementNameBytesMax);
      if (range.end->size() > kElementNameBytesMax) names.last.append(sizeof(Hash128) + 1, '\xff');
    }
  }
  bool has_begun = false;
  scan(std::move(names), [&](BytesView member, double score) {
    const bool is_early = member < range.first;
    const bool is_late = range.end && member >= *range.end;
    if (is_one_score) return is_early || is_late || visit(member, score);
    has_begun = has_begun || !(is_reversed ? is_late : is_early);
    return !has_begun || (!(is_reversed ? is_early : is_late) && visit(member, score));
  });
}

std::optional<std::size_t> SortedSet::rank(BytesView member, bool is_reversed) const {
  const std::optional<double> own = score(member);
  if (!own) return std::nullopt;
  const Bytes record = index_record(member, *own);
  return container_.count(within_index(is_reversed ? NameRange{record + '\0', Bytes(kScoresEnd)}
                                                   : NameRange{{}, record}));
}

}  // namespace dynakv::strong
