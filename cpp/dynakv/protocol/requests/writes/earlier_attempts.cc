#include "dynakv/protocol/requests/writes/earlier_attempts.h"

#include <tuple>

#include "dynakv/domain/object/object_kinds.h"
#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/config/sometimes.h"

namespace dynakv {
namespace {

/// The object holds the attempt's values, or what has replaced them.
bool includes_attempt(const Object& object, const StoredAttempt& attempt) {
  if (!attempt.is_known() || canary(Canary::replaced_attempt_runs_again)) return false;
  if (is_causal(object.kind())) return object.context().covers(attempt.dot);
  if (object.siblings().empty()) return false;
  const Sibling& stored = object.siblings().front();
  return std::tie(stored.payload.written_at, stored.dot) >=
         std::tie(attempt.written_at, attempt.dot);
}

}  // namespace

Result<StoredAttempt> EarlierAttempts::to_adopt(const WriteRequest& request, const Object& object,
                                                const KeyRef* replica) const {
  if (!request.is_numbered) return StoredAttempt{};
  if (is_void(request.write_id, object.context())) {
    return fail(ErrorCode::timeout, "a later attempt of this write has been applied");
  }
  if (!request.is_retry() || canary(Canary::retry_is_new_event)) return StoredAttempt{};
  // These two come first, because they also count the names that were removed since.
  if (includes_attempt(object, request.previous)) return request.previous;
  const StoredAttempt noted = recent_.find(request.write_id - 1);
  if (includes_attempt(object, noted)) return noted;
  // The keys of a slot can share what is forgotten, so that proves nothing without the note.
  const bool is_reaped = noted.is_known() && replica != nullptr && is_causal(object.kind()) &&
                         fence_.forgotten(*replica).covers(noted.dot);
  return is_reaped ? noted : object.find_attempt(request.write_id - 1);
}

void EarlierAttempts::drop_reaped_markers(WriteRequest& request, const KeyRef& key,
                                          const Object& object) const {
  if (!has_markers(request.context)) return;
  // A marker arrives with its attempt's dot, so a node that knows all events has had all markers.
  Context known = fence_.forgotten(key);
  known.join(object.context());
  if (!known.descends(request.context.events()) && !canary(Canary::write_brings_no_marker)) return;
  const ShortList<Dot> entries = request.context.vector().entries();
  for (const Dot& entry : entries) {
    if (is_marker(entry) && !known.covers(entry)) request.context.drop_marker(entry);
  }
}

StoredAttempt EarlierAttempts::replace(const WriteRequest& request, Object& object) {
  if (!request.is_numbered || canary(Canary::retry_is_new_event)) return {};
  const StoredAttempt stored = object.find_attempt(request.write_id);
  // A retry that has stored nothing, such as an expiry for a key that is absent here, must leave
  // the earlier attempt in force.
  if (!stored.is_known() || !request.is_retry() || !is_causal(object.kind())) return stored;
  const bool has_room = object.context().size() < kMarkedContextSizeMax;
  unmarked_count_ += has_room ? 0 : 1;
  sometimes(Sometimes::retry_left_marker, has_room);
  object.void_earlier_attempts(request.write_id,
                               has_room && !canary(Canary::retry_leaves_no_marker));
  return stored;
}

}  // namespace dynakv
