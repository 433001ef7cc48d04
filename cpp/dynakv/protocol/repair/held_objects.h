// Which objects of a page the present owners hold, of those that this node has given away.
//
// While clients write, the digests of whole slots differ (HeldSlots). One request to each owner
// then asks for a page of objects, and the owner compares them in a scan of its own.
//
// Invariant: an object is held when W owners of each group have it or a later version, under the
// present layout.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "dynakv/protocol/identity/identity.h"
#include "dynakv/protocol/machine/outbox.h"
#include "dynakv/protocol/messages/repair/handover_messages.h"
#include "dynakv/protocol/messages/request_id.h"
#include "dynakv/protocol/routing/cluster_view.h"
#include "dynakv/protocol/storage/object_table.h"
#include "dynakv/protocol/storage/store.h"

namespace dynakv {

/// The scans that find_held() makes.
ReadAhead reads_for_held(const std::vector<ObjectVersion>& asked);
/// The indices of the objects that the store holds, or has replaced. It reads a bounded number of
/// records, and omits what lies beyond them. `objects` learns of the slots that are corrupt.
std::vector<std::uint16_t> find_held(Scanner& store, ObjectTable& objects,
                                     const std::vector<ObjectVersion>& asked);

class HeldObjects {
 public:
  HeldObjects(const Identity& identity, const ClusterView& view)
      : identity_(identity), view_(view) {}

  void clear();
  /// Adds an object to the page. REQUIRES: it is not asked yet; the keys ascend.
  void add(const KeyRef& key, BytesView store_key, BytesView object);
  std::size_t size() const { return questions_.size(); }
  void ask(Now now, RequestIds& ids, Outbox& out);
  /// Returns false if the answer was not awaited.
  bool handle_reply(const Origin& from, const HandoverReply& reply);
  void handle_peer_down(const NodeId& peer) { awaited_.erase(peer); }

  /// Some object is undecided, and an owner may still answer.
  bool is_waiting() const;
  Instant asked_at() const { return asked_at_; }
  /// Ends the page.
  std::vector<ObjectVersion> take_held();

 private:
  struct Question {
    ObjectVersion object;
    JointCount holders;
  };
  /// An object that one owner is asked for, and the groups in which that owner counts.
  struct Asked {
    std::size_t index = 0;
    GroupSet groups = 0;
  };

  const Identity& identity_;
  const ClusterView& view_;
  std::vector<Question> questions_;
  std::map<NodeId, std::vector<Asked>> awaited_;
  /// The owners of the last object, and the prefix of the keys that share them.
  QuorumGroups owners_;
  Bytes prefix_;
  RequestId request_{};
  Instant asked_at_;
};

}  // namespace dynakv
