// Decides whether the members are ready for a layout that lowers a bucket's R or W.
//
// Such a layout is valid against its parent, but not against a member that still uses the quorums
// before that, nor against owners that have not caught up (domain/layout/quorum_changes.h).
#pragma once

#include "dynakv/base/result.h"
#include "dynakv/domain/layout/layout.h"
#include "dynakv/domain/membership/membership.h"

namespace dynakv {

class QuorumGuard {
 public:
  /// `membership` must outlive the guard.
  explicit QuorumGuard(const Membership& membership) : membership_(membership) {}

  /// The layout before this version may have had other quorums.
  void note_new_quorums(LayoutVersion version) { quorums_since_ = version; }

  /// Errors: quorum_unavailable, which names a member that is not ready yet.
  Status check(const Layout& present, const Layout& next) const;

 private:
  const Membership& membership_;
  LayoutVersion quorums_since_{};
};

}  // namespace dynakv
