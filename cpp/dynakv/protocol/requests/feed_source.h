// Serves the pages of this node's journals, and keeps the journals within their sizes.
//
// Invariant: a reader learns no offset that a crash could give to another entry.
#pragma once

#include <cstdint>

#include "dynakv/protocol/machine/machine.h"
#include "dynakv/protocol/messages/client/feed_messages.h"
#include "dynakv/protocol/requests/admission/admission.h"
#include "dynakv/protocol/requests/feed_journals.h"

namespace dynakv {

class FeedSource final : public Machine {
 public:
  struct Needs {
    const Identity& identity;
    const ClusterView& view;
    const Admission& admission;
    Store& store;
    FeedJournals& journals;
    bool effects_wait_for_sync;
  };
  explicit FeedSource(const Needs& needs) : needs_(needs) {}

  MachineInputs inputs() const override {
    return {.timers = {TimerKind::feed_trimming}, .requests = {kKindOf<FeedRequest>}};
  }
  /// Call at the end of each step's input while there are journals, and after one has ended.
  void arm(Now now, Outbox& out);
  void handle_message(Now now, const NodeId& from, Message&& message, Outbox& out) override;
  void handle_timer(Now now, TimerId timer, Outbox& out) override;
  void add_to(Counters& counters) const override;

 private:
  /// Errors: not_ready, storage, invalid_argument.
  Result<FeedPage> page_for(const FeedRequest& request) const;
  /// Erases some records of no journal. Returns whether there may be more.
  bool erase_garbage();

  Needs needs_;
  bool is_armed_ = false;
  /// Where the search for such records continues; empty if there are none.
  Bytes garbage_from_;
  std::uint64_t page_count_ = 0;
};

}  // namespace dynakv
