#include "dynakv/node/disk/discardable_store.h"

namespace dynakv {
namespace {

bool is_known_empty(Store& store, Space space) {
  const auto first = store.scan(space, {}, {}, 1);
  return first && first->empty();
}

}  // namespace

bool is_discardable(const NodeCore& core, DurableStore& store, bool has_sent_write_reply) {
  if (core.layout() == nullptr) return true;
  // An admitted write may have been refused, and some reads are answered like writes.
  const bool has_acknowledged = core.has_admitted_write() && has_sent_write_reply;
  if (to_number(core.layout()->version) > 1 || has_acknowledged || core.has_replicated_write()) {
    return false;
  }
  // Only a disk can hold the writes of an earlier run.
  return !store.is_on_disk() ||
         (is_known_empty(store, Space::objects) && is_known_empty(store, Space::hints));
}

}  // namespace dynakv
