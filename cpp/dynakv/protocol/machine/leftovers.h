// Whether this node may keep what it does not own: copies of slots that moved away, and hints for
// nodes that do not own their key any more. Handover gives all that to the owners. Meanwhile no
// tombstone is reaped, and an idle member does not leave.
#pragma once

namespace dynakv {

struct Leftovers {
  bool may_exist = false;
};

}  // namespace dynakv
