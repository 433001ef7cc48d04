// Tells an owner that is behind with a coordinator's writes from one that has lost a write.
#pragma once

#include <algorithm>

#include "dynakv/base/flat_map.h"
#include "dynakv/base/time.h"
#include "dynakv/base/types.h"
#include "dynakv/protocol/messages/request_id.h"

namespace dynakv {

class OwnerProgress {
 public:
  /// An owner that has acknowledged nothing for `patience` is silent.
  explicit OwnerProgress(Duration patience) : patience_(patience) {}

  void note_acknowledged(Instant now, const NodeId& owner, RequestId write) {
    Acknowledged& last = acknowledged_[owner];
    last = {std::max(last.write, write), now};
  }
  void forget(const NodeId& owner) { acknowledged_.erase(owner); }

  /// Whether the owner still acknowledges earlier writes, and will come to this one.
  bool is_behind(Instant now, const NodeId& owner, RequestId write) const {
    const Acknowledged* last = acknowledged_.find(owner);
    // When it has acknowledged a later write, this one was lost on its way.
    return last != nullptr && last->write < write && now - last->at < patience_;
  }

 private:
  struct Acknowledged {
    RequestId write{};
    Instant at;
  };

  Duration patience_;
  FlatMap<NodeId, Acknowledged> acknowledged_;
};

}  // namespace dynakv
