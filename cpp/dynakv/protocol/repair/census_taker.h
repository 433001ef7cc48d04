// Runs the background counting of a BucketCensus, in steps that are short enough not to delay
// requests. A timer is armed only while slots are scheduled.
#pragma once

#include "dynakv/protocol/machine/machine.h"
#include "dynakv/protocol/storage/object_table.h"

namespace dynakv {

class CensusTaker final : public Machine {
 public:
  explicit CensusTaker(ObjectTable& objects) : objects_(objects), census_(objects.census()) {}

  /// Call after anything that may have scheduled a slot.
  void arm(Now now, Outbox& out) {
    if (is_armed_ || !census_.has_work()) return;
    is_armed_ = true;
    out.set_timer({TimerKind::census, 0}, now.steady + kInterval);
  }

  MachineInputs inputs() const override { return {.timers = {TimerKind::census}}; }
  Status start(Now now, Outbox& out) override {
    census_.begin();
    handle_timer(now, {}, out);
    return {};
  }
  void handle_timer(Now now, TimerId, Outbox& out) override {
    is_armed_ = false;
    if (const auto damaged = census_.count_some(kStep)) objects_.note_damage(*damaged);
    arm(now, out);
  }
  void add_to(Counters& counters) const override {
    counters["buckets"] += census_.bucket_count();
    counters["keys"] += census_.total().keys;
    counters["keys_with_siblings"] += census_.total().keys_with_siblings;
    counters["slots_uncounted"] += census_.uncounted().count();
  }

 private:
  static constexpr ScanLimit kStep{512, 1u << 20};
  static constexpr Duration kInterval = milliseconds(3);

  ObjectTable& objects_;
  BucketCensus& census_;
  bool is_armed_ = false;
};

}  // namespace dynakv
