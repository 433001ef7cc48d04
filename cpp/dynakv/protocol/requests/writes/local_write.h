// One write as it is stored on its coordinator: in the node's own replica if the node owns the key,
// and otherwise in a hint. WriteCoordinator replicates the resulting object.
//
// The object is not kept in memory while the write waits for acknowledgements. It is read back when
// it must be sent again, and this class remembers enough to verify that it still contains the
// write.
//
// Invariant: a write is applied once; unless it is typed, it creates at most one dot (B10, B11).
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <utility>

#include "dynakv/base/result.h"
#include "dynakv/protocol/config/options.h"
#include "dynakv/protocol/identity/identity.h"
#include "dynakv/protocol/messages/client/write_request.h"
#include "dynakv/protocol/operations/operation_runner.h"
#include "dynakv/protocol/requests/writes/condition_vote.h"
#include "dynakv/protocol/requests/writes/earlier_attempts.h"
#include "dynakv/protocol/requests/writes/write_event.h"
#include "dynakv/protocol/routing/cluster_view.h"
#include "dynakv/protocol/routing/route.h"
#include "dynakv/protocol/storage/actor_table.h"
#include "dynakv/protocol/storage/hint_table.h"
#include "dynakv/protocol/storage/object_table.h"

namespace dynakv {

class LocalWrite {
 public:
  struct Needs {
    const Identity& identity;
    const ClusterView& view;
    ObjectTable& objects;
    ActorTable& actors;
    HintTable& hints;
    const CoordinatorOptions& options;
    const OperationRunner& operations;
    EarlierAttempts& attempts;
  };
  struct Input {
    /// apply() may move its value.
    WriteRequest& request;
    const Route& route;
    /// Receives the new context, the dot and the sibling count.
    WriteReply& reply;
    /// The nodes that have disk space could not form the quorum.
    bool are_owners_full = false;

    KeyRef key() const { return route.key_in(request.head.bucket, request.head.key); }
  };

  /// REQUIRES: `needs` outlives this object.
  LocalWrite(const Needs& needs, bool is_owner) : needs_(&needs), is_owner_(is_owner) {}

  /// Sets the result of a precondition's quorum read, and what its owners have forgotten of the
  /// key. apply() checks the condition against that and this node's replica.
  void set_base(Object&& found, Context&& forgotten) {
    base_ = std::make_unique<Base>(Base{std::move(found), std::move(forgotten)});
  }
  /// The same for a typed operation, whose read usually finds what this node has stored.
  void set_encoded_base(Bytes&& base, std::int64_t erasable_until_ms) {
    encoded_base_ = std::make_unique<EncodedBase>(EncodedBase{std::move(base), erasable_until_ms});
  }
  /// After a condition has failed: the encoded object that did not meet it.
  Bytes take_base() { return encoded_base_ ? std::move(encoded_base_->object) : Bytes(); }
  /// Stores the write and returns the encoded object. Nothing was stored after an error, or if the
  /// result is empty: then an operation has had no effects, and the reply is complete.
  Result<Bytes> apply(Now now, const Input& input);

  /// The encoded object as this node has it now. Errors: corruption, if it no longer contains the
  /// write; storage. REQUIRES: apply() succeeded, as for the next two methods.
  Result<Bytes> current_object(const KeyRef& key, const Route& route) const;
  /// Stores a hint for `owner` on this node. False if the hint was refused.
  bool keep_hint(Now now, const NodeId& owner, const KeyRef& key, const Route& route) const;
  /// Merges `object` into this node's replica after a new layout made the node an owner.
  /// Errors: corruption, storage, disk_full.
  Status become_owner(const KeyRef& key, ObjectKind kind, BytesView object);

  /// The write is in this node's replica, not in a hint.
  bool is_owner() const { return is_owner_; }
  /// The owner whose hint holds the write; nil if is_owner().
  const NodeId& hinted_for() const { return hinted_for_; }
  /// The slot's actor at the time of an owner's write.
  ActorId actor() const { return actor_; }
  /// Null unless the write is stored and needs_vote().
  ConditionVote* vote() const { return vote_.get(); }
  /// For the write's next attempt.
  StoredAttempt stored() const { return {dot_, stamp_, added_count_}; }

 private:
  struct Base {
    Object found;
    Context forgotten;
  };
  struct EncodedBase {
    Bytes object;
    /// See TypedWriter.
    std::int64_t erasable_until_ms = 0;
  };

  /// Errors: disk_full.
  Status check_space(const Input& input, bool is_adding) const;
  Result<Bytes> apply_as_owner(Now now, const Input& input);
  Result<Bytes> apply_as_fallback(Now now, const Input& input);
  Result<Bytes> operate_as_owner(Now now, const Input& input);
  /// Applies a put, delete or merge to the object, and fills in the reply.
  /// Sets `premise` if the write needs_vote().
  Status add_event(Now now, const Input& input, const DotSource& next_dot, Object& object,
                   std::optional<Premise>& premise);
  /// The same for a typed write. False if it has no effects.
  Result<bool> operate(Now now, const Input& input, const DotSource& next_dot, Object& object);
  /// The fast path of apply_as_owner(). REQUIRES: replaces_all().
  Bytes replace_as_owner(Now now, const Input& input, ObjectTable::Place& place,
                         SimpleObject& object);
  /// Whether the write has adopted its previous attempt; the reply then has its dot and context.
  /// Errors: those of EarlierAttempts::to_adopt().
  Result<bool> try_adopt(const Input& input, const Object& object);
  /// The context that the write supersedes. Errors: condition_failed.
  Result<Context> check_condition(Now now, const Input& input, const Base* base, Object& object);
  /// Keeps the object for take_base().
  void keep_unmet(Now now, Object& object);
  void count_siblings(const Input& input, const Object& after) const;
  Dot next_dot_of(Slot slot, const Context& stored) const;
  bool is_contained_in(BytesView encoded) const;
  /// The join of this write and the node's hints for the key.
  Result<Object> known_as_fallback(const KeyRef& key, const Route& route) const;

  const Needs* needs_;
  bool is_owner_;
  /// The bucket's kind when the write was applied; a later layout may change it.
  ObjectKind written_kind_{};
  std::uint32_t added_count_ = 0;
  NodeId hinted_for_;
  ActorId actor_{};
  std::unique_ptr<Base> base_;
  std::unique_ptr<EncodedBase> encoded_base_;
  std::unique_ptr<ConditionVote> vote_;
  Dot dot_;
  /// A register's timestamp after this write. A replica with an older one lacks the write.
  HybridTime stamp_;
  /// The result of a write that no single dot stands for: a delete, merge, typed operation or
  /// adoption.
  std::unique_ptr<ObjectOutline> outline_;
  /// The object that a fallback wrote. Its hint may be delivered and deleted before another
  /// fallback is asked to store one.
  std::unique_ptr<Object> written_;
};

}  // namespace dynakv
