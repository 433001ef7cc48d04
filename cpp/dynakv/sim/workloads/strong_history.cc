#include "dynakv/sim/workloads/strong_history.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

namespace dynakv::checks {
namespace {

using StrongEnd = StrongCall::End;

std::int64_t in_microseconds(Instant at) { return at.nanoseconds / 1000; }

}  // namespace

void StrongHistory::add(const Bytes& partition, const StrongCall& call, StrongStep step) {
  const bool tells_nothing = call.end == StrongEnd::not_applied ||
                             (call.end == StrongEnd::in_doubt && step.written.empty());
  // As a read, it costs the search nothing.
  if (call.end == StrongEnd::condition_failed) step.written.clear();
  if (!tells_nothing) steps_.push_back({partition, call, std::move(step)});
}

void StrongHistory::add_expiry(const Bytes& partition, Instant earliest, StrongStep step) {
  steps_.push_back(
      {partition, {.called = earliest, .end = StrongEnd::in_doubt}, std::move(step), true});
}

void StrongHistory::add_count(const Bytes& counter, const StrongCall& call, std::int64_t amount,
                              std::int64_t sum) {
  if (call.end == StrongEnd::succeeded) {
    counts_.push_back({counter, call.client, amount, in_microseconds(call.called),
                       in_microseconds(call.returned), sum});
  } else if (call.end == StrongEnd::in_doubt && amount != 0) {
    counts_.push_back({counter, call.client, amount, in_microseconds(call.called)});
  }
}

void StrongHistory::add_token(const Bytes& lock, const StrongCall& call, std::uint64_t token) {
  tokens_.push_back({lock, call, token});
}

std::string StrongHistory::check_order(Duration skew) const {
  std::set<BytesView> seen;
  for (const Step& each : steps_) {
    if (each.call.end != StrongEnd::succeeded) continue;
    for (const auto& [name, value] : each.step.expected) seen.insert(value);
  }
  seen.erase(BytesView());
  std::set<BytesView> unseen;
  for (const Step& each : steps_) {
    if (each.call.end != StrongEnd::in_doubt) continue;
    for (const auto& [name, value] : each.step.written) {
      if (!value.empty() && !seen.contains(value)) unseen.insert(value);
    }
  }
  struct Histories {
    linearizability::History<linearizability::PartitionModel> all;
    /// Without the writes in doubt whose values nobody saw. They rarely matter, and are costly.
    linearizability::History<linearizability::PartitionModel> likely;
  };
  std::map<Bytes, Histories> partitions;
  for (auto [partition, call, step, is_expiry] : steps_) {
    // The search need not tell these values apart.
    for (StrongItems* items : {&step.expected, &step.written}) {
      for (auto& [name, value] : *items) {
        if (unseen.contains(value)) value = "unseen";
      }
    }
    // A write in doubt that was seen has happened, and not after its deadline.
    const bool was_seen = std::ranges::any_of(
        step.written, [&](const auto& item) { return seen.contains(item.second); });
    const bool only_deletes =
        std::ranges::all_of(step.written, [](const auto& item) { return item.second.empty(); });
    const bool has_happened = call.end != StrongEnd::in_doubt || was_seen;
    auto& [all, likely] = partitions[partition];
    all.push_back({partition, call.client, step,
                   in_microseconds(is_expiry ? call.called - skew : call.called),
                   has_happened ? std::optional(in_microseconds(call.returned)) : std::nullopt,
                   call.end != StrongEnd::condition_failed});
    if (has_happened || only_deletes) likely.push_back(all.back());
  }
  for (const auto& [partition, histories] : partitions) {
    if (linearizability::check(histories.likely).explanation.empty()) continue;
    std::string problem = linearizability::check(histories.all).explanation;
    if (!problem.empty()) return problem;
  }
  return linearizability::check(counts_).explanation;
}

std::string StrongHistory::check_tokens() const {
  for (const Token& first : tokens_) {
    for (const Token& second : tokens_) {
      if (&first == &second || first.lock != second.lock) continue;
      const bool falls = first.call.returned < second.call.called && first.token > second.token;
      if (!falls && first.token != second.token) continue;
      return "the lock " + first.lock + " had the token " + std::to_string(first.token) +
             " and then " + std::to_string(second.token);
    }
  }
  return {};
}

}  // namespace dynakv::checks
