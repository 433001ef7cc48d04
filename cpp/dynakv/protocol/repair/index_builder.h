// Gives the objects that a node had before an index their entries, and erases the entries of
// dropped indexes. Both run in the background, in bounded steps, and resume after a restart.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>

#include "dynakv/protocol/config/options.h"
#include "dynakv/protocol/machine/foreground.h"
#include "dynakv/protocol/machine/machine.h"
#include "dynakv/protocol/routing/cluster_view.h"
#include "dynakv/protocol/storage/object_table.h"

namespace dynakv {

class IndexBuilder final : public Machine {
 public:
  struct Needs {
    const ClusterView& view;
    Store& store;
    ObjectTable& objects;
    const Foreground& foreground;
    const IndexOptions& options;
  };
  explicit IndexBuilder(const Needs& needs) : needs_(needs), table_(needs.objects.indexes()) {}

  MachineInputs inputs() const override { return {.timers = {TimerKind::index_build}}; }
  /// REQUIRES: the layout is loaded, and no machine has stored an object yet.
  Status start(Now now, Outbox& out) override;
  void handle_new_layout(Now now, const LayoutNews& news, Outbox& out) override;
  void handle_timer(Now now, TimerId timer, Outbox& out) override;
  void add_to(Counters& counters) const override;

 private:
  /// Where the work on an index has stopped.
  struct Position {
    std::uint64_t index = 0;
    /// A key of the store; empty at the beginning of a slot or of an erasure.
    Bytes place;
    /// The erasure has met corruption, and now comes from the other end.
    bool is_backward = false;
  };

  void follow_layout(Now now, Outbox& out);
  /// False if no index has a slot that can be built now.
  bool build_some(std::size_t count_max);
  void build_slots(std::uint64_t id, const SlotSet& slots, std::size_t count_max);
  /// Returns whether the slot is finished. Errors: corruption, storage.
  Result<bool> build_slot(std::uint64_t id, Slot slot, ScanLimit& budget);
  void erase_some(std::uint64_t id, std::size_t count_max);

  Needs needs_;
  IndexTable& table_;
  Position building_;
  Position erasing_;
  /// For each index, the slots whose build has met corruption since the last pause.
  std::map<std::uint64_t, SlotSet> unreadable_;
};

}  // namespace dynakv
