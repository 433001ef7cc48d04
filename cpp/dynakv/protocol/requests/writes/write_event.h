// One write as an event of one object: the rules of DESIGN §4 for puts and deletes, whichever node
// coordinates them. An owner counts its events for the slot, a fallback for its hint record.
#pragma once

#include <functional>
#include <optional>

#include "dynakv/base/result.h"
#include "dynakv/base/time.h"
#include "dynakv/domain/object/hybrid_clock.h"
#include "dynakv/domain/object/object.h"
#include "dynakv/domain/object/object_format.h"
#include "dynakv/protocol/config/options.h"
#include "dynakv/protocol/messages/message_table.h"

namespace dynakv {

/// Gives out the next event. EventMaker calls it at most once, and only for an accepted write.
using DotSource = std::function<Dot()>;

/// A write that is to become an event.
struct WriteEvent {
  /// Its value moves into the event.
  WriteRequest& request;
  /// What its writer had seen.
  const Context& seen;
  DotSource next_dot;
};

/// What became of a write.
struct AddedEvent {
  /// Nothing for a merge and for a delete of siblings, which make no event.
  std::optional<Dot> dot;
  /// What the event is known to have seen. Of an earlier try that is only what the request says:
  /// what a read found for this try was not superseded by that one.
  const Context& seen;
};

/// What a write with a precondition has seen, after a quorum read that found `found`. Absent is
/// what a get calls absent; a condition that held for an earlier try of this write holds still.
/// `forgotten`: what reaped tombstones of the key had seen. Errors: condition_failed.
Result<Context> check_precondition(const WriteRequest& request, const Object& found, WallTime wall,
                                   const Context& forgotten = {});

/// Whether the write is a new put that has seen the object's value, if there is one, and no retry
/// has left a marker in either context. Most writes are: they leave nothing of the object but its
/// context, and cannot be refused.
bool replaces_all(const WriteRequest& request, const Context& seen, const SimpleObject& object);
/// The same for a delete.
bool removes_all(const WriteRequest& request, const Context& seen, const SimpleObject& object);

/// Does to the object what EventMaker::add() does, without a copy of the old value or the new one.
/// The object then refers to the request. REQUIRES: replaces_all(), and the object's context has
/// been joined with what the writer had seen.
void replace_all(Now now, const WriteRequest& request, const Dot& dot, SimpleObject& object);

class EventMaker {
 public:
  explicit EventMaker(const CoordinatorOptions& options) : options_(options) {}

  /// Adds the write to `object`. If it is there already under the same ID, it keeps its event, and
  /// `object` is as it was. The result refers to `event`.
  /// Errors: too_many_siblings; invalid_argument, for a merge of what is no object of this kind;
  /// `object` is unchanged then.
  Result<AddedEvent> add(Now now, const WriteEvent& event, Object& object) const;

 private:
  /// May the value stand beside the siblings that stay? Errors: too_many_siblings.
  Status check_siblings(const WriteEvent& event, const Object& object) const;

  const CoordinatorOptions& options_;
};

}  // namespace dynakv
