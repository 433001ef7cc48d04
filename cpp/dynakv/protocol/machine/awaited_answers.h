// The answers that a machine waits for, where nothing else remembers its questions: an answer that
// nobody asked for, or that comes from another node than the one that was asked, is not taken.
//
// Invariant: a question is remembered until its answer comes, or until kAwaitedAnswerCountMax
// later ones were asked. Source: INVARIANTS I23.
#pragma once

#include <algorithm>
#include <cstddef>
#include <deque>
#include <iterator>

#include "dynakv/protocol/machine/outbox.h"

namespace dynakv {

/// Half a minute of gossip among a thousand nodes.
inline constexpr std::size_t kAwaitedAnswerCountMax = 1024;

class AwaitedAnswers {
 public:
  void add(const NodeId& node, RequestId request) {
    if (awaited_.size() == kAwaitedAnswerCountMax) awaited_.pop_front();
    awaited_.push_back({node, request});
  }

  /// True once for each answer that is waited for.
  bool take(const Origin& from) {
    // Most answers are to the newest questions.
    const auto at = std::find_if(awaited_.rbegin(), awaited_.rend(), [&](const Origin& question) {
      return question.node == from.node && question.request == from.request;
    });
    if (at == awaited_.rend()) return false;
    awaited_.erase(std::next(at).base());
    return true;
  }

 private:
  std::deque<Origin> awaited_;
};

}  // namespace dynakv
