#include "dynakv/sim/linearizability/search.h"

#include <algorithm>
#include <limits>
#include <map>
#include <utility>

#include "dynakv/base/check.h"

namespace dynakv::linearizability {
namespace {

/// Which completed operations have taken effect, and the resulting state. Its size depends on the
/// concurrency of the history, and not on its length.
struct Position {
  /// In the order of calls, the completed operations before this rank, except `skipped`.
  std::size_t end = 0;
  std::vector<std::size_t> skipped;
  StateNumber state = 0;

  auto operator<=>(const Position&) const = default;
  std::size_t count() const { return end - skipped.size(); }
};

struct Configuration {
  const Position* position = nullptr;
  /// The indices of the operations in doubt that have taken effect, ascending.
  std::vector<std::size_t> used;
  /// The configuration and the operation that led here.
  std::size_t parent = 0;
  std::size_t index = 0;
};

class Search {
 public:
  Search(std::span<const Interval> operations, const Transition& transition);

  SearchResult run(std::uint64_t step_count_max);

 private:
  /// The ranks of the completed operations that may take effect next.
  std::vector<std::size_t> candidates(const Position& position) const;
  /// The first return of a completed operation that has not taken effect.
  std::int64_t horizon(const Position& position) const;
  void expand(std::size_t from);
  void take_in_doubt(std::size_t from);
  /// False if the operation's result does not fit the state.
  bool take_completed(std::size_t from, std::size_t rank);
  void add(Position position, Configuration configuration);
  SearchResult violation() const;

  std::span<const Interval> operations_;
  const Transition& transition_;
  /// Indices by rank.
  std::vector<std::size_t> completed_;
  /// For each rank, the first return from that rank on.
  std::vector<std::int64_t> first_returns_;
  /// Groups of equal operations, each in the order of calls.
  std::map<std::size_t, std::vector<std::size_t>> in_doubt_;
  std::vector<Configuration> configurations_;
  std::map<Position, std::vector<std::size_t>> visited_;
  std::vector<std::size_t> stack_;
  std::size_t furthest_ = 0;
  std::uint64_t step_count_ = 0;
};

Search::Search(std::span<const Interval> operations, const Transition& transition)
    : operations_(operations), transition_(transition) {
  std::vector<std::pair<std::int64_t, std::size_t>> calls;
  calls.reserve(operations.size());
  for (std::size_t i = 0; i < operations.size(); ++i) calls.emplace_back(operations[i].called, i);
  std::ranges::sort(calls);
  for (const auto& [called, index] : calls) {
    const Interval& operation = operations[index];
    if (operation.returned) {
      DYNAKV_CHECK(called <= *operation.returned);
      completed_.push_back(index);
    } else if (!operation.is_read) {
      in_doubt_[operation.input_number].push_back(index);
    }
  }
  first_returns_.assign(completed_.size() + 1, std::numeric_limits<std::int64_t>::max());
  for (std::size_t rank = completed_.size(); rank > 0; --rank) {
    first_returns_[rank - 1] =
        std::min(first_returns_[rank], *operations[completed_[rank - 1]].returned);
  }
}

SearchResult Search::run(std::uint64_t step_count_max) {
  add({}, {});
  while (configurations_[furthest_].position->count() < completed_.size()) {
    if (stack_.empty()) return violation();
    if (step_count_ > step_count_max) return {Verdict::undecided};
    const std::size_t from = stack_.back();
    stack_.pop_back();
    expand(from);
  }
  return {Verdict::linearizable};
}

std::int64_t Search::horizon(const Position& position) const {
  std::int64_t first = first_returns_[position.end];
  for (const std::size_t rank : position.skipped) {
    first = std::min(first, *operations_[completed_[rank]].returned);
  }
  return first;
}

std::vector<std::size_t> Search::candidates(const Position& position) const {
  const std::int64_t until = horizon(position);
  std::vector<std::size_t> ranks = position.skipped;
  for (std::size_t rank = position.end;
       rank < completed_.size() && operations_[completed_[rank]].called <= until; ++rank) {
    ranks.push_back(rank);
  }
  return ranks;
}

void Search::expand(std::size_t from) {
  const std::vector<std::size_t> ranks = candidates(*configurations_[from].position);
  for (const std::size_t rank : ranks) {
    if (operations_[completed_[rank]].is_read && take_completed(from, rank)) return;
  }
  // The stack yields the last one first: the earliest completed operation.
  take_in_doubt(from);
  for (std::size_t i = ranks.size(); i > 0; --i) {
    if (!operations_[completed_[ranks[i - 1]]].is_read) take_completed(from, ranks[i - 1]);
  }
}

void Search::take_in_doubt(std::size_t from) {
  const Position& position = *configurations_[from].position;
  const std::int64_t until = horizon(position);
  const std::vector<std::size_t> used = configurations_[from].used;
  for (const auto& [input_number, group] : in_doubt_) {
    ++step_count_;
    const auto next = std::ranges::partition_point(
        group, [&used](std::size_t index) { return std::ranges::binary_search(used, index); });
    if (next == group.end() || operations_[*next].called > until) continue;
    const std::optional<StateNumber> state = transition_(position.state, *next);
    if (!state) continue;
    Configuration after{.used = used, .parent = from, .index = *next};
    after.used.insert(std::ranges::lower_bound(after.used, *next), *next);
    add({position.end, position.skipped, *state}, std::move(after));
  }
}

bool Search::take_completed(std::size_t from, std::size_t rank) {
  ++step_count_;
  const Position& position = *configurations_[from].position;
  const std::optional<StateNumber> state = transition_(position.state, completed_[rank]);
  if (!state) return false;
  Position after{position.end, position.skipped, *state};
  for (; after.end <= rank; ++after.end) after.skipped.push_back(after.end);
  std::erase(after.skipped, rank);
  add(std::move(after),
      {.used = configurations_[from].used, .parent = from, .index = completed_[rank]});
  return true;
}

void Search::add(Position position, Configuration configuration) {
  // A configuration counts by its size, so that the bound on steps also bounds the memory.
  step_count_ += (position.skipped.size() + configuration.used.size()) / 16;
  auto& [stored, earlier] = *visited_.try_emplace(std::move(position)).first;
  for (const std::size_t other : earlier) {
    ++step_count_;
    if (std::ranges::includes(configuration.used, configurations_[other].used)) return;
  }
  configuration.position = &stored;
  const std::size_t number = configurations_.size();
  configurations_.push_back(std::move(configuration));
  earlier.push_back(number);
  stack_.push_back(number);
  if (stored.count() > configurations_[furthest_].position->count()) furthest_ = number;
}

SearchResult Search::violation() const {
  SearchResult result{Verdict::violated};
  for (std::size_t at = furthest_; at != 0; at = configurations_[at].parent) {
    const Configuration& step = configurations_[at];
    result.longest_order.push_back({step.index, step.position->state});
  }
  std::ranges::reverse(result.longest_order);
  for (const std::size_t rank : candidates(*configurations_[furthest_].position)) {
    result.stuck.push_back(completed_[rank]);
  }
  return result;
}

}  // namespace

SearchResult search(std::span<const Interval> operations, const Transition& transition,
                    std::uint64_t step_count_max) {
  return Search(operations, transition).run(step_count_max);
}

}  // namespace dynakv::linearizability
