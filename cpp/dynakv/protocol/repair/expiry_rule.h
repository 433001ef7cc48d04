// When a node frees expired values by itself, in its replicas and in its hints (I49).
//
// It makes stubs only after a minute without reap rounds, or when space is short.
#pragma once

#include <cstdint>
#include <optional>

#include "dynakv/domain/object/expired_values.h"
#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/config/options.h"
#include "dynakv/protocol/membership/clock_keeper.h"
#include "dynakv/protocol/membership/member_releases.h"
#include "dynakv/protocol/routing/cluster_view.h"
#include "dynakv/protocol/storage/space_rule.h"

namespace dynakv {

class ExpiryRule {
 public:
  struct Needs {
    const ClusterView& view;
    const ClockKeeper& clocks;
    const MemberReleases& releases;
    const Store& store;
    const ReapOptions& options;
  };
  explicit ExpiryRule(const Needs& needs) : needs_(needs) {}

  /// A connection, a suspicion or the layout has changed.
  void note_contact_change(Now now) { steady_since_ = now.steady + kClockMargin; }

  /// By this node's time alone.
  FreeingRule own_rule(Now now) const {
    return {now.wall, now.wall.deadline_after((steady_since_ - now.steady).milliseconds())};
  }
  /// It frees what has expired on the clocks of all connected members. Nothing unless they are a
  /// majority.
  std::optional<FreeingRule> agreed_rule(Now now) const {
    if (!needs_.view.has_layout() || needs_.clocks.awaits_first_time()) return std::nullopt;
    const auto wall = needs_.clocks.members().earliest(now, needs_.view.layout().members.size());
    if (!wall) return std::nullopt;
    return FreeingRule{*wall, own_rule(now).steady_since_ms};
  }

  bool allows_stubs() const {
    return needs_.releases.all_have(kStubsSince) && !canary(Canary::expired_entries_stay);
  }
  /// The previous release refuses a directory that has held stubs, so an outage as short as a
  /// restart makes none.
  Duration stub_delay() const { return needs_.options.pause_max * 2; }
  bool needs_stubs_after(Duration outage) const {
    return outage >= stub_delay() || needs_.view.has_full() || is_full(needs_.store) ||
           needs_.store.spare_space().headroom_percent < 100;
  }

 private:
  /// The members' times differ by less.
  static constexpr Duration kClockMargin = seconds(2);

  Needs needs_;
  Instant steady_since_;
};

}  // namespace dynakv
