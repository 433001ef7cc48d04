// How long a transfer in the background waits for its next page, or for an acknowledgement.
//
// The timeout doubles whenever it expires, so that a slow peer is not asked again and again. It
// does not expire while the page may be crossing a slow link.
#pragma once

#include <algorithm>

#include "dynakv/base/time.h"
#include "dynakv/protocol/routing/reachability.h"

namespace dynakv {

class PageTimeout {
 public:
  PageTimeout() = default;
  PageTimeout(Duration first, Duration longest)
      : first_(first), longest_(std::max(first, longest)), length_(first) {}

  Duration length() const { return length_; }
  bool is_extended() const { return length_ > first_; }
  bool is_longest() const { return length_ >= longest_; }

  /// Whether an answer that the node has owed since `since` is overdue.
  bool has_expired(Instant now, Instant since, const Reachability& peers,
                   const NodeId& node) const {
    return now - since >= length_ && !peers.may_be_in_transit(now, node, since);
  }
  void extend() { fit_to(length_); }
  /// Makes it twice as long as an answer has taken, within its bounds.
  void fit_to(Duration delay) { length_ = std::clamp(delay * 2, first_, longest_); }

 private:
  Duration first_;
  Duration longest_;
  Duration length_;
};

}  // namespace dynakv
