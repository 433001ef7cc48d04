#include "dynakv/protocol/membership/quorum_guard.h"

#include <string>

#include "dynakv/domain/layout/quorum_changes.h"
#include "dynakv/protocol/config/canary.h"

namespace dynakv {

Status QuorumGuard::check(const Layout& present, const Layout& next) const {
  const LoweredQuorums lowered = lowered_quorums(present, next);
  const bool never_changed = to_number(quorums_since_) <= 1;
  if (!lowered.lowers_any || never_changed || canary(Canary::quorums_lowered_at_once)) return {};
  int behind_count = 0;
  for (const Member& member : present.members) {
    const MemberState* state = membership_.find(member.id);
    if (state != nullptr && state->has_left()) continue;
    if (state == nullptr || state->layout < quorums_since_) {
      return fail(ErrorCode::quorum_unavailable,
                  "r and w cannot be lowered while node '" + printable(member.name) +
                      "' may still use earlier quorums, because reads could miss writes; nothing "
                      "was changed; start or reconnect that node, or declare it dead");
    }
    // Fewer than R such members cannot answer a read among themselves.
    if (state->recovering && ++behind_count == lowered.r) {
      return fail(ErrorCode::quorum_unavailable,
                  "r cannot be lowered until node '" + printable(member.name) +
                      "' has copied the earlier writes from the other owners; nothing was "
                      "changed; try again when `dynakv status` shows no node as recovering");
    }
  }
  return {};
}

}  // namespace dynakv
