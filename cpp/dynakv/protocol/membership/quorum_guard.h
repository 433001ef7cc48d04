// Decides whether the members are ready for a layout that lowers a bucket's R or W.
//
// Such a layout is valid against its parent, but not against a member that still uses the quorums
// before that, nor against owners that have not caught up (domain/layout/quorum_changes.h).
//
//   record := layout_version:u64 r_raised_in:u64 w_raised_in:u64
#pragma once

#include "dynakv/base/result.h"
#include "dynakv/domain/layout/layout.h"
#include "dynakv/domain/membership/membership.h"
#include "dynakv/protocol/storage/store.h"

namespace dynakv {

class QuorumGuard {
 public:
  /// Both must outlive the guard.
  QuorumGuard(const Membership& membership, Store& store)
      : membership_(membership), store_(store) {}

  /// At a start with this layout. Errors: corruption, storage.
  Status load(const Layout& layout);
  /// The node has adopted this layout.
  void follow(const Layout& layout, bool may_have_other_quorums);

  /// Errors: quorum_unavailable, which names a member that is not ready yet.
  Status check(const Layout& present, const Layout& next) const;

 private:
  const Membership& membership_;
  Store& store_;
  /// Of the last layout.
  LayoutVersion version_{};
  BucketMap buckets_;
  /// No bucket's R, or W, has risen after this layout.
  LayoutVersion r_raised_in_{};
  LayoutVersion w_raised_in_{};
};

}  // namespace dynakv
