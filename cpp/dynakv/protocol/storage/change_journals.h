// What the users of ObjectTable need of the journals of change feeds (FeedJournals).
#pragma once

#include "dynakv/base/bytes.h"
#include "dynakv/base/hash.h"
#include "dynakv/domain/object/key_ref.h"

namespace dynakv {

class ChangeJournals {
 public:
  virtual ~ChangeJournals() = default;

  /// An object is stored with this step. `digest` is digest_of_object(), or zero if it is unknown.
  virtual void note_saved(const KeyRef& key, BytesView encoded, const Hash128& digest) = 0;
  /// A reader must read the key, whatever it has read before.
  virtual void note_changed(const KeyRef& key) = 0;
  /// Whether this node's copy of the slot shows that another owner need not list its own.
  virtual bool vouches_for(BytesView bucket, Slot slot) const = 0;
};

}  // namespace dynakv
