// How a coordinator makes a retried write count once (I45). A retry either adopts the attempt
// before it, and then only replicates the object, or writes anew and voids all earlier attempts.
//
// Only the attempt immediately before may be adopted: any other one may have been voided by a
// marker that this node has not seen. For the same reason, a retry that adopts adds no marker.
#pragma once

#include <cstddef>
#include <cstdint>

#include "dynakv/base/result.h"
#include "dynakv/domain/object/key_ref.h"
#include "dynakv/domain/object/object.h"
#include "dynakv/protocol/messages/client/write_request.h"
#include "dynakv/protocol/storage/reap_fence.h"
#include "dynakv/protocol/storage/recent_writes.h"

namespace dynakv {

/// A context of this size gets no marker, since that of a key that never rests is never shortened.
inline constexpr std::size_t kMarkedContextSizeMax = 128;

class EarlierAttempts {
 public:
  EarlierAttempts(RecentWrites& recent, const ReapFence& fence) : recent_(recent), fence_(fence) {}

  /// Unknown if the request must write anew. `replica` is the key if the object is this node's
  /// replica of it, and null if it is a hint. Errors: timeout, if the request itself is void.
  Result<StoredAttempt> to_adopt(const WriteRequest& request, const Object& object,
                                 const KeyRef* replica) const;
  /// Removes from the request's context the markers that a reap round has dropped here. A session
  /// that only writes would otherwise restore them after every round. Where the keys of a slot
  /// share what is forgotten, it may also remove one that a round for a later write has overtaken.
  void drop_reaped_markers(WriteRequest& request, const KeyRef& key, const Object& object) const;
  /// After a request has written anew: voids its earlier attempts, and returns what it has stored.
  StoredAttempt replace(const WriteRequest& request, Object& object);
  /// Remembers what a request has stored or adopted, for its next attempt.
  void note(const WriteRequest& request, const StoredAttempt& stored) {
    if (request.is_numbered && stored.is_known()) recent_.note(request.write_id, stored);
  }

  /// The retries whose earlier attempts may survive on other nodes, for lack of a marker.
  std::uint64_t unmarked_count() const { return unmarked_count_; }

 private:
  RecentWrites& recent_;
  const ReapFence& fence_;
  std::uint64_t unmarked_count_ = 0;
};

}  // namespace dynakv
