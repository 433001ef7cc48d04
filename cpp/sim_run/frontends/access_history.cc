#include "sim_run/frontends/access_history.h"

#include <algorithm>
#include <bit>
#include <map>
#include <set>
#include <utility>

#include "dynakv/domain/object/entry.h"

namespace dynakv::frontend_sim {
namespace {

using AccessKind = Access::Kind;

bool is_acknowledged(const Access& access) { return access.outcome == AccessOutcome::acknowledged; }

/// REQUIRES: they are of one key, and not both reads.
bool precedes(const Access& first, const Access& second) {
  if (!is_acknowledged(first)) return false;
  return first.ended < second.begun ||
         (first.connection == second.connection && first.number < second.number);
}

std::string describe(const Access& access) {
  if (access.is_of_disks) return "the join of all disks";
  return "connection " + std::to_string(access.connection) + " at " +
         std::to_string((access.begun - Instant{}).milliseconds()) + " ms";
}

std::string quoted_value(BytesView value) { return "\"" + printable(value, 16) + "\""; }

/// Checks the accesses to one cell.
class CellCheck {
 public:
  CellCheck(const std::vector<const Access*>& accesses, const HistoryRules& rules)
      : accesses_(accesses), rules_(rules) {}

  std::optional<Violation> run() const;

 private:
  using Problem = std::optional<Violation>;

  bool must_reflect(const Access& read, const Access& write) const {
    if (read.is_of_disks) return is_acknowledged(write);
    return rules_.do_quorums_intersect && precedes(write, read);
  }
  /// The write with this value that the read may have seen. Of several, one that is not replaced.
  Problem check_origin(const Access& read, BytesView value) const;
  bool is_replaced(const Access& write, const Access& read) const;
  Problem check_absence(const Access& read) const;
  Problem check_expiry(const Access& read) const;
  Problem check_log(const Access& read) const;
  Problem check_counter() const;
  /// Whether the write's TTL has passed on every clock when the read begins, or on any when it
  /// ends.
  bool must_have_expired(const Access& write, const Access& read) const;
  bool may_have_expired(const Access& write, const Access& read) const;

  const std::vector<const Access*>& accesses_;
  const HistoryRules& rules_;
};

/// Clocks and deadlines are rounded to milliseconds.
constexpr std::int64_t kRoundingMs = 2;

bool CellCheck::must_have_expired(const Access& write, const Access& read) const {
  if (write.ttl == Duration{} || !is_acknowledged(write)) return false;
  return rules_.walls_at(read.begun).earliest.milliseconds >
         rules_.walls_at(write.ended).latest.milliseconds + write.ttl.milliseconds() + kRoundingMs;
}

bool CellCheck::may_have_expired(const Access& write, const Access& read) const {
  if (write.ttl == Duration{}) return false;
  return rules_.walls_at(read.ended).latest.milliseconds + kRoundingMs >=
         rules_.walls_at(write.begun).earliest.milliseconds + write.ttl.milliseconds();
}

bool CellCheck::is_replaced(const Access& write, const Access& read) const {
  return rules_.do_quorums_intersect && std::ranges::any_of(accesses_, [&](const Access* later) {
           const bool replaces = later->kind == AccessKind::write ||
                                 (later->kind == AccessKind::remove && !later->found_nothing);
           return replaces && precedes(write, *later) && must_reflect(read, *later);
         });
}

CellCheck::Problem CellCheck::check_origin(const Access& read, BytesView value) const {
  Violation problem{"I34", "which no client wrote"};
  for (const Access* write : accesses_) {
    if (write->kind == AccessKind::read || write->value != value) continue;
    if (write->outcome == AccessOutcome::failed) {
      problem = {"I13", "whose write was refused as not applied, or never sent"};
    } else if (precedes(read, *write)) {
      problem = {"I34", "which was written later, by " + describe(*write)};
    } else if (is_replaced(*write, read)) {
      problem = {"I34", "which an acknowledged write had replaced"};
    } else {
      return std::nullopt;
    }
  }
  problem.detail = "shows " + quoted_value(value) + ", " + problem.detail;
  return problem;
}

CellCheck::Problem CellCheck::check_absence(const Access& read) const {
  for (const Access* write : accesses_) {
    const bool adds = write->kind == AccessKind::write || write->kind == AccessKind::append;
    if (!adds || !must_reflect(read, *write) || may_have_expired(*write, read)) continue;
    const auto may_have_removed = [&](const Access* removal) {
      return removal->kind == AccessKind::remove && removal->outcome != AccessOutcome::failed &&
             !precedes(*removal, *write) && !precedes(read, *removal);
    };
    if (std::ranges::any_of(accesses_, may_have_removed)) continue;
    return Violation{use_of(read.key) == KeyUse::set ? "I31" : "I34",
                     "lacks the acknowledged write of " + describe(*write)};
  }
  return std::nullopt;
}

CellCheck::Problem CellCheck::check_expiry(const Access& read) const {
  const auto is_over = [&](const Access* write) { return must_have_expired(*write, read); };
  if (std::ranges::none_of(accesses_, is_over)) return std::nullopt;
  return Violation{"I32", "shows a value whose TTL has passed on every clock"};
}

CellCheck::Problem CellCheck::check_log(const Access& read) const {
  std::set<BytesView> seen;
  for (BytesView rest = *read.value; !rest.empty();) {
    const BytesView suffix = rest.substr(0, std::min(rest.find(','), rest.size()) + 1);
    rest.remove_prefix(suffix.size());
    if (!seen.insert(suffix).second) return Violation{"I34", "repeats " + quoted_value(suffix)};
    if (Problem problem = check_origin(read, suffix)) return problem;
  }
  return std::nullopt;
}

CellCheck::Problem CellCheck::check_counter() const {
  using Record = checks::TypedRecord;
  std::vector<Record> records;
  for (const Access* access : accesses_) {
    Record record{.kind = access->is_of_disks ? Record::Kind::joined_state : Record::Kind::read,
                  .begun = access->begun,
                  .ended = access->ended,
                  .outcome = access->outcome,
                  .is_strict = rules_.do_quorums_intersect};
    if (access->kind == AccessKind::increment) {
      record.kind = Record::Kind::increment;
      record.item = std::countr_zero(static_cast<std::uint64_t>(access->amount)) / 2;
    }
    if (is_acknowledged(*access)) {
      record.shown = parse_integer(access->value.value_or("0"));
      if (!record.shown || (*record.shown & access->amount) != access->amount) {
        return Violation{"I30", "is " + quoted_value(access->value.value_or("")) + " for " +
                                    describe(*access) + ", which cannot be its sum"};
      }
    }
    records.push_back(record);
  }
  std::string problem = checks::check_counter_history(records);
  return problem.empty() ? Problem() : Violation{"I30", std::move(problem)};
}

std::optional<Violation> CellCheck::run() const {
  const KeyUse use = use_of(accesses_.front()->key);
  if (use == KeyUse::counter || use == KeyUse::hash_of_counters) return check_counter();
  for (const Access* read : accesses_) {
    if (read->kind != AccessKind::read || !is_acknowledged(*read)) continue;
    Problem problem = !read->value         ? check_absence(*read)
                      : use == KeyUse::log ? check_log(*read)
                                           : check_origin(*read, *read->value);
    if (!problem && read->value) problem = check_expiry(*read);
    if (!problem) continue;
    problem->detail = "as read by " + describe(*read) + " " + problem->detail;
    return problem;
  }
  return std::nullopt;
}

}  // namespace

std::vector<Violation> check_accesses(const AccessHistory& history, const HistoryRules& rules) {
  std::map<std::pair<Bytes, Bytes>, std::vector<const Access*>> cells;
  for (const Access& access : history) {
    if (use_of(access.key) == KeyUse::healthy_counter) continue;
    cells[{access.key, access.element}].push_back(&access);
  }
  std::vector<Violation> violations;
  for (const auto& [name, accesses] : cells) {
    std::optional<Violation> problem = CellCheck(accesses, rules).run();
    if (!problem) continue;
    const auto& [key, element] = name;
    problem->detail.insert(0, element.empty() ? " " : "[" + element + "] ").insert(0, key);
    violations.push_back(std::move(*problem));
  }
  return violations;
}

}  // namespace dynakv::frontend_sim
