// Tells peers how far a coordinator has got once its writes pause.
//
// A write that is replicated before its step is synced names only the last synced step, because the
// coordinator may still lose this one. Later writes report it. After the last write of a burst a
// ProgressNotice does, or no peer could detect a rollback to just before that write.
//
// The notice follows the last write by up to 100 ms. If the coordinator crashes before that and is
// restored to just before that step, only anti-entropy repairs it. Its actors are retired in any
// case.
#pragma once

#include <span>
#include <utility>

#include "dynakv/base/short_list.h"
#include "dynakv/protocol/machine/outbox.h"
#include "dynakv/protocol/messages/replication/replica_messages.h"

namespace dynakv {

class ProgressNotifier {
 public:
  static constexpr Duration kQuietPeriod = milliseconds(50);

  /// A write was sent to these peers.
  void note_write(Now now, std::span<const NodeId> peers, Outbox& out) {
    const bool is_armed = !peers_.empty();
    peers_.assign(peers.begin(), peers.end());
    is_busy_ = is_armed;
    if (!is_armed) arm(now, out);
  }

  void handle_timer(Now now, const Progress& progress, Outbox& out) {
    if (std::exchange(is_busy_, false)) return arm(now, out);
    notify(progress, out);
  }

  /// Sends the notice now, if one is due.
  void notify(const Progress& progress, Outbox& out) {
    out.send(std::exchange(peers_, {}), RequestId{}, ProgressNotice{progress});
  }

 private:
  static void arm(Now now, Outbox& out) {
    out.set_timer({TimerKind::progress_notice, 0}, now.steady + kQuietPeriod);
  }

  /// The receivers of the last write. The timer is armed while there are any.
  ShortList<NodeId> peers_;
  /// Another write was sent since the timer was armed.
  bool is_busy_ = false;
};

}  // namespace dynakv
