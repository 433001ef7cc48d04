// Quorum sizes as a request names them, and the tally that counts answers against one.
//
// Invariant 1: a physical node counts once, whatever it answers and however often (I9, B33).
// Invariant 2: only the nodes that were asked count. Source: Dynamo §4.5.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "dynakv/base/result.h"
#include "dynakv/base/short_list.h"
#include "dynakv/base/types.h"

namespace dynakv {

/// R or W as given: the bucket's default, a number, a majority, or all owners. Requests may also
/// name a majority of the owners in one datacenter, or in each.
class QuorumSize {
 public:
  static constexpr QuorumSize bucket_default() { return QuorumSize(0); }
  static constexpr QuorumSize majority() { return QuorumSize(-1); }
  static constexpr QuorumSize all() { return QuorumSize(-2); }
  /// In that of the coordinator.
  static constexpr QuorumSize local_majority() { return QuorumSize(-3); }
  static constexpr QuorumSize each_majority() { return QuorumSize(-4); }
  static constexpr QuorumSize count(std::int16_t n) { return QuorumSize(n); }
  /// From the wire; out-of-range numbers fail in resolve().
  static constexpr QuorumSize from_number(std::int16_t number) { return QuorumSize(number); }

  constexpr std::int16_t number() const { return number_; }
  constexpr bool is_default() const { return number_ == 0; }
  constexpr bool is_by_datacenter() const {
    return *this == local_majority() || *this == each_majority();
  }

  /// The number of owners, out of `n` in one datacenter, that this size means. Errors:
  /// invalid_argument when it is none or more than n.
  /// REQUIRES: not the bucket's default.
  Result<int> resolve(int n) const {
    if (!fits(n)) return misfit(n);
    return count_of(n);
  }
  /// The same, with all of them for a size that does not fit.
  constexpr int count_of(int n) const {
    if (*this == majority() || is_by_datacenter()) return n / 2 + 1;
    return number_ >= 1 && number_ <= n ? number_ : n;
  }

  std::string text() const;

  bool operator==(const QuorumSize&) const = default;

 private:
  constexpr explicit QuorumSize(std::int16_t number) : number_(number) {}
  constexpr bool fits(int n) const {
    return number_ > 0 ? number_ <= n : number_ < 0 && number_ >= each_majority().number_;
  }
  Result<int> misfit(int n) const;

  std::int16_t number_;
};

enum class QuorumState : std::uint8_t { waiting, met, failed };

class QuorumTally {
 public:
  /// REQUIRES: `asked` names distinct nodes, as many as `required` or more.
  QuorumTally(int required, const std::vector<NodeId>& asked);

  /// Adds a node that is asked. REQUIRES: it was not asked before.
  void ask(const NodeId& node);

  /// Each of these returns true when this was the node's first answer.
  bool add_success(const NodeId& node);
  bool add_failure(const NodeId& node);

  /// `failed` as soon as too few nodes are left to reach the quorum.
  QuorumState state() const;

  int required() const { return required_; }
  int success_count() const { return success_count_; }
  bool is_asked(const NodeId& node) const { return find(node) != nullptr; }
  bool is_pending(const NodeId& node) const {
    const Asked* asked = find(node);
    return asked != nullptr && asked->answer == Answer::pending;
  }
  /// One of the first `count` that were asked.
  bool is_among_first(const NodeId& node, std::size_t count) const {
    const Asked* asked = find(node);
    return asked != nullptr && asked < asked_.data() + count;
  }
  bool all_answered() const { return pending_count_ == 0; }

  enum class Answer : std::uint8_t { pending, success, failure };
  struct Asked {
    NodeId node;
    Answer answer = Answer::pending;
  };
  /// In the order in which they were asked.
  const ShortList<Asked>& asked() const { return asked_; }
  std::vector<NodeId> succeeded() const;

 private:
  const Asked* find(const NodeId& node) const {
    const auto at = std::ranges::find(asked_, node, &Asked::node);
    return at != asked_.end() ? &*at : nullptr;
  }
  bool take(const NodeId& node, Answer answer);

  int required_ = 0;
  int success_count_ = 0;
  int pending_count_ = 0;
  ShortList<Asked> asked_;
};

}  // namespace dynakv
