// Lists keys and buckets, page by page. A hash orders the keys, so a prefix narrows what is shown,
// but not what is looked at.
//
// The coordinator asks all owners of the next slots what they have. A page ends where R owners of
// each slot before have listed all. So it shows each key that a strict read with that R would find
// there, and what only one owner has too. It names keys and not their values: the client reads
// these as always, with siblings and contexts. A place in the order means the same under every
// layout, so a scan goes on while slots move (docs/internals/requests.md).
//
// A query is a scan of an index's entries, whose pages follow the rules of IndexPages.
//
// Invariant 1: a page and the next one leave no gap, and no key is on both. Invariant 2: where
// fewer than R owners can answer, the page ends before, or the request fails; nothing is left out
// without a word. Invariant 3: the work that one message causes is bounded (ScanOptions).
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "dynakv/domain/bucket/quorum.h"
#include "dynakv/protocol/config/options.h"
#include "dynakv/protocol/identity/identity.h"
#include "dynakv/protocol/machine/machine.h"
#include "dynakv/protocol/requests/admission/admission.h"
#include "dynakv/protocol/requests/scans/index_pages.h"
#include "dynakv/protocol/requests/scans/scan_flight.h"
#include "dynakv/protocol/requests/scans/scan_replica.h"
#include "dynakv/protocol/routing/cluster_view.h"

namespace dynakv {

class ScanCoordinator final : public Machine {
 public:
  struct Needs {
    const Identity& identity;
    const ClusterView& view;
    const Admission& admission;
    ScanReplica& replica;
    const ScanOptions& options;
  };
  explicit ScanCoordinator(const Needs& needs)
      : identity_(needs.identity),
        view_(needs.view),
        admission_(needs.admission),
        replica_(needs.replica),
        options_(needs.options),
        queries_(needs.identity, needs.view) {}

  MachineInputs inputs() const override;
  void handle_message(Now now, const NodeId& from, Message&& message, Outbox& out) override;
  void handle_peer_down(Now now, const NodeId& peer, Outbox& out) override;
  void handle_new_layout(Now now, const LayoutNews& news, Outbox& out) override;
  void handle_timer(Now now, TimerId timer, Outbox& out) override;
  MachineLoad in_flight() const override { return in_flight_.load(); }
  void add_to(Counters& counters) const override { counters["scans"] += scan_count_; }

  void handle_message(Now now, const Origin& from, ScanRequest request, Outbox& out);
  void handle_message(Now now, const Origin& from, ReplicaScanPage page, Outbox& out);
  void handle_message(Now now, const Origin& from, const ReplicaError& error, Outbox& out);

  /// Answers another coordinator with this node's page.
  void handle_message(Now now, const Origin& from, const ReplicaScan& request, Outbox& out);

 private:
  using Flight = ScanFlight;
  using Asked = ScanFlight::Asked;
  using Answer = ScanFlight::Answer;
  using Flights = RequestTable<Flight>;

  Status check(const ScanQuestion& question) const;
  void begin(Now now, Flight begun, Outbox& out);
  /// Chooses the slots of the page, and whom to ask: few nodes own the slots of a short stretch.
  /// Returns how many keys each of them lists.
  std::uint32_t choose_owners(Flight& flight) const;
  /// About how many slots hold a page of keys, if other nodes hold as many as this one.
  std::uint32_t slots_per_page(const ScanQuestion& question) const;
  static void take_page(const Flight& flight, Asked& asked, Result<ReplicaScanPage> page);
  Asked* find(const Flights::iterator& flight, const NodeId& node);
  /// `has_waited`: who has not answered by now is not waited for, if there is a page without it.
  void advance(Flights::iterator flight, bool has_waited, Outbox& out);
  /// Where the page ends; nothing while owners may still answer.
  std::optional<Bytes> end_of_page(Flight& flight, bool has_waited) const;
  ScanReply make_reply(Flight& flight, Bytes end) const;

  const Identity& identity_;
  const ClusterView& view_;
  const Admission& admission_;
  ScanReplica& replica_;
  const ScanOptions& options_;
  IndexPages queries_;
  RequestIds ids_{Waiter::scan_coordinator};
  Flights in_flight_{TimerKind::scan_deadline};
  std::uint64_t scan_count_ = 0;
};

}  // namespace dynakv
