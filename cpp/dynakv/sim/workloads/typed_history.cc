#include "dynakv/sim/workloads/typed_history.h"

#include <algorithm>

namespace dynakv::checks {
namespace {

using Records = std::vector<TypedRecord>;
using RecordKind = TypedRecord::Kind;

/// Whether `later` is guaranteed to reflect `earlier`.
bool must_reflect(const TypedRecord& later, const TypedRecord& earlier) {
  if (earlier.outcome != TypedRecord::Outcome::acknowledged) return false;
  if (later.kind == RecordKind::joined_state) return earlier.reply_count <= later.reply_count;
  return later.outcome == TypedRecord::Outcome::acknowledged && earlier.is_strict &&
         later.is_strict && earlier.ended < later.begun;
}

bool may_reflect(const TypedRecord& later, const TypedRecord& earlier) {
  return earlier.outcome != TypedRecord::Outcome::failed && earlier.begun <= later.ended;
}

bool counts(const TypedRecord& view, const TypedRecord& increment) {
  return (view.shown.value_or(0) & amount_of_increment(increment.item)) != 0;
}

bool observes(const TypedRecord& reset, const TypedRecord& increment) {
  return (reset.observed & amount_of_increment(increment.item)) != 0;
}

std::string at_time(const TypedRecord& view) {
  return " at " + std::to_string((view.ended - Instant{}).milliseconds()) + " ms";
}

std::string check_increment(const Records& records, const TypedRecord& view,
                            const TypedRecord& increment) {
  const auto may_have_removed = [&](const TypedRecord& other) {
    if (!may_reflect(view, other)) return false;
    if (other.kind == RecordKind::expire) return increment.begun <= other.passed_at;
    if (other.kind == RecordKind::reset_by_context) return observes(other, increment);
    if (other.kind != RecordKind::reset) return false;
    return other.shown ? counts(other, increment) : may_reflect(other, increment);
  };
  const auto has_removed = [&](const TypedRecord& other) {
    if (other.kind == RecordKind::reset_by_context) {
      return must_reflect(view, other) && must_reflect(other, increment) &&
             observes(other, increment);
    }
    return other.kind == RecordKind::reset && must_reflect(view, other) && counts(other, increment);
  };
  if (!counts(view, increment)) {
    const bool is_lost =
        must_reflect(view, increment) && std::ranges::none_of(records, may_have_removed);
    return is_lost ? "lacks an acknowledged increment that no reset or expiry covers" : "";
  }
  if (!may_reflect(view, increment)) return "counts an increment that failed or had not begun";
  return std::ranges::any_of(records, has_removed) ? "counts an increment that a reset observed"
                                                   : "";
}

std::string check_member(const Records& records, const TypedRecord& view, int member) {
  const auto removes = [member](const TypedRecord& other) {
    return other.kind == RecordKind::reset ||
           (other.kind == RecordKind::remove && other.item == member);
  };
  const bool is_shown = ((view.shown.value_or(0) >> member) & 1) != 0;
  for (const TypedRecord& add : records) {
    if (add.kind != RecordKind::add || add.item != member) continue;
    const auto may_have_removed = [&](const TypedRecord& other) {
      return removes(other) && may_reflect(view, other) && may_reflect(other, add);
    };
    const auto has_removed = [&](const TypedRecord& other) {
      return removes(other) && must_reflect(view, other) && must_reflect(other, add);
    };
    if (is_shown) {
      if (may_reflect(view, add) && std::ranges::none_of(records, has_removed)) return {};
    } else if (must_reflect(view, add) && std::ranges::none_of(records, may_have_removed)) {
      return "lacks an acknowledged member that no removal can have seen";
    }
  }
  return is_shown ? "shows a member that was removed or never added" : "";
}

}  // namespace

std::string check_counter_history(const Records& records) {
  std::int64_t possible = 0;
  for (const TypedRecord& record : records) {
    if (record.kind == RecordKind::increment) possible |= amount_of_increment(record.item);
  }
  for (const TypedRecord& view : records) {
    if (!view.shown) continue;
    if ((*view.shown & ~possible) != 0) return "counts an increment twice" + at_time(view);
    for (const TypedRecord& increment : records) {
      if (increment.kind != RecordKind::increment) continue;
      const std::string problem = check_increment(records, view, increment);
      if (!problem.empty()) return problem + at_time(view);
    }
  }
  return {};
}

std::string check_set_history(const Records& records) {
  for (const TypedRecord& view : records) {
    for (int member = 0; view.shown && member < kMembersPerSet; ++member) {
      const std::string problem = check_member(records, view, member);
      if (!problem.empty()) return problem + at_time(view);
    }
  }
  return {};
}

}  // namespace dynakv::checks
