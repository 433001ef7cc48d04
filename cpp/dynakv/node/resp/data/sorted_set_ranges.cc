// Commands on ranges of sorted sets, by rank, by score or by member.
#include <cmath>
#include <cstdint>
#include <optional>
#include <tuple>
#include <utility>

#include "dynakv/node/resp/data/scored.h"

namespace dynakv::resp {
namespace {

enum class RangeKind : std::uint8_t { rank, score, member };

RangeKind range_kind_of(const Command& command) {
  if (command.has(kByScore)) return RangeKind::score;
  return command.has(kByMember) ? RangeKind::member : RangeKind::rank;
}

/// The score, and whether it is excluded.
std::pair<double, bool> score_bound(BytesView text) {
  const bool is_excluded = text.starts_with('(');
  const auto score = parse_double(text.substr(is_excluded ? 1 : 0));
  if (!score) throw CommandError("ERR min or max is not a float");
  return {*score, is_excluded};
}

/// The first member that is not before the bound; nothing for "+". `joins` is the bracket that puts
/// the named member before it.
std::optional<Bytes> member_bound(BytesView text, char joins) {
  if (text == "+") return std::nullopt;
  if (text == "-") return Bytes();
  if (!text.starts_with('(') && !text.starts_with('[')) {
    throw CommandError("ERR min or max not valid string range item");
  }
  return Bytes(text.substr(1)).append(text.front() == joins ? 1 : 0, '\0');
}

class MemberSelection {
 public:
  MemberSelection(RangeKind kind, BytesView min, BytesView max) : kind_(kind) {
    if (kind == RangeKind::rank) {
      first_rank_ = integer_argument(min);
      last_rank_ = integer_argument(max);
    } else if (kind == RangeKind::score) {
      std::tie(scores_.min, scores_.excludes_min) = score_bound(min);
      std::tie(scores_.max, scores_.excludes_max) = score_bound(max);
    } else {
      const std::optional<Bytes> first = member_bound(min, '(');
      members_ = {first.value_or(""), member_bound(max, '[')};
      if (!first) members_.end.emplace();
    }
  }

  /// A negative `count` is no limit.
  std::vector<Scored> members(const strong::SortedSet& set, bool is_reversed,
                              std::int64_t offset = 0, std::int64_t count = -1) const {
    if (kind_ == RangeKind::rank) {
      return members_by_rank(set, index_range(first_rank_, last_rank_, set.size()), is_reversed);
    }
    std::vector<Scored> found;
    if (offset < 0 || count == 0) return found;
    const auto add = [&](BytesView member, double score) {
      offset > 0 ? void(--offset) : found.push_back({Bytes(member), score});
      return std::cmp_not_equal(found.size(), count);
    };
    if (kind_ == RangeKind::score) {
      set.walk(scores_, is_reversed, add, static_cast<std::size_t>(std::exchange(offset, 0)));
    } else {
      set.walk(members_, is_reversed, add);
    }
    return found;
  }

  /// Whether it selects every member, whatever the set holds.
  bool is_everything() const {
    if (kind_ == RangeKind::rank) return first_rank_ == 0 && last_rank_ == -1;
    if (kind_ == RangeKind::member) return members_.first.empty() && !members_.end;
    return scores_.min == -HUGE_VAL && scores_.max == HUGE_VAL && !scores_.excludes_min &&
           !scores_.excludes_max;
  }

  /// REQUIRES: it is not by rank.
  std::size_t count_in(const strong::SortedSet& set) const {
    if (kind_ == RangeKind::score) return set.count(scores_);
    std::size_t count = 0;
    set.walk(members_, false, [&count](BytesView, double) { return ++count != 0; });
    return count;
  }

  std::size_t erase_from(const strong::SortedSet& set) const {
    if (kind_ == RangeKind::score) return set.erase(scores_);
    if (kind_ == RangeKind::member) return set.erase(members_);
    const IndexRange ranks = index_range(first_rank_, last_rank_, set.size());
    return set.erase_ranks(ranks.first, ranks.end);
  }

 private:
  RangeKind kind_;
  std::int64_t first_rank_ = 0;
  std::int64_t last_rank_ = 0;
  strong::ScoreRange scores_;
  strong::MemberRange members_;
};

struct RangeOptions {
  RangeOptions(const Command& command, std::span<const BytesView> words)
      : kind(range_kind_of(command)), is_reversed(command.has(kFromEnd)) {
    const bool is_general = command.has(kRangeOptions);
    for (std::size_t i = 0; i < words.size(); ++i) {
      const bool may_choose = is_general && kind == RangeKind::rank;
      if (is_keyword(words[i], "withscores") && !command.has(kStoresResult)) {
        has_scores = true;
      } else if (is_keyword(words[i], "limit") && i + 2 < words.size()) {
        offset = integer_argument(words[++i]);
        count = integer_argument(words[++i]);
      } else if (is_keyword(words[i], "rev") && is_general && !is_reversed) {
        is_reversed = true;
      } else if (is_keyword(words[i], "byscore") && may_choose) {
        kind = RangeKind::score;
      } else if (is_keyword(words[i], "bylex") && may_choose) {
        kind = RangeKind::member;
      } else {
        throw CommandError(kSyntaxError);
      }
    }
    if (count != -1 && kind == RangeKind::rank) {
      throw CommandError(
          "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX");
    }
    if (has_scores && kind == RangeKind::member) {
      throw CommandError("ERR syntax error, WITHSCORES not supported in combination with BYLEX");
    }
  }

  RangeKind kind;
  bool is_reversed;
  bool has_scores = false;
  std::int64_t offset = 0;
  std::int64_t count = -1;
};

}  // namespace

/// All forms of ZRANGE and ZREVRANGE.
void zrange(DataCall& call) {
  const bool stores = call.command.has(kStoresResult);
  const auto own = call.from(stores ? 2 : 1);
  const RangeOptions options(call.command, own.subspan(3));
  const bool is_max_first = options.is_reversed && options.kind != RangeKind::rank;
  const MemberSelection selection(options.kind, own[is_max_first ? 2 : 1],
                                  own[is_max_first ? 1 : 2]);
  const std::vector<Scored> members = selection.members(
      sorted_set_at(call, own[0]), options.is_reversed, options.offset, options.count);
  stores ? store_members(call, members)
         : reply_with_members(call.reply, members, options.has_scores);
}

/// Also ZLEXCOUNT.
void zcount(DataCall& call) {
  const MemberSelection selection(range_kind_of(call.command), call.arguments[2],
                                  call.arguments[3]);
  const strong::SortedSet set = sorted_set_at(call, call.arguments[1]);
  call.reply.count(selection.is_everything() ? set.size() : selection.count_in(set));
}

void zremrange(DataCall& call) {
  const MemberSelection selection(range_kind_of(call.command), call.arguments[2],
                                  call.arguments[3]);
  const strong::SortedSet set = sorted_set_at(call, call.arguments[1]);
  if (selection.is_everything()) {
    call.reply.count(set.size());
    call.key().apply({StepKind::clear});
    return;
  }
  call.reply.count(selection.erase_from(set));
}

}  // namespace dynakv::resp
