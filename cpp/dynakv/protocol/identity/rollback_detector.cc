#include "dynakv/protocol/identity/rollback_detector.h"

#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/config/sometimes.h"
#include "dynakv/protocol/messages/membership/hello_messages.h"
#include "dynakv/protocol/messages/replication/replica_messages.h"

namespace dynakv {

void RollbackDetector::handle_message(Now, const NodeId& from, Message&& message, Outbox&) {
  identity_.peers().note(from, get_as<ProgressNotice>(message.body).progress);
}

void RollbackDetector::handle_peer_up(Now, const Hello& hello, Outbox&) {
  const bool may_know = !view_.has_layout() || view_.has_member(hello.sender);
  if (may_know && identity_.was_rolled_back(hello.progress_seen) &&
      !canary(Canary::actor_outlives_rollback)) {
    sometimes(Sometimes::rollback_found_by_peer);
    be_rolled_back();
  }
  identity_.peers().note(hello.sender, hello.progress);
}

void RollbackDetector::note_lost_incarnation(std::uint64_t incarnation) {
  if (canary(Canary::actor_outlives_rollback)) return;
  identity_.go_beyond(incarnation);
  be_rolled_back();
}

void RollbackDetector::be_rolled_back() {
  ++found_count_;
  lose_past(sources_, identity_);
  if (identity_.become_amnesic()) is_amnesia_new_ = true;
}

void RollbackDetector::add_to(Counters& counters) const {
  counters["actors_minted"] += sources_.actors.minted_count();
  counters["actors_retired"] += sources_.actors.retired_count();
  counters["rollbacks_found"] += found_count_;
}

}  // namespace dynakv
