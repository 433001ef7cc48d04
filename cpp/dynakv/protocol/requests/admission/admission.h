// Decides about clients' requests before any machine sees them: which are refused, and who
// coordinates the others. Every refusal names the remedy, and is definite: nothing was stored or
// sent (I13).
//
// Owners coordinate; so does whoever stands in because no owner can be reached and the quorum is
// sloppy. A node that does not passes the request on, once (B10). A node that still checks its past
// makes no event, but knows who may.
//
// Invariant 1: a request that arrives a second time is dropped without a word (RepeatFilter).
#pragma once

#include <optional>

#include "dynakv/base/result.h"
#include "dynakv/protocol/config/options.h"
#include "dynakv/protocol/identity/identity.h"
#include "dynakv/protocol/machine/machine.h"
#include "dynakv/protocol/membership/member_releases.h"
#include "dynakv/protocol/membership/node_health.h"
#include "dynakv/protocol/messages/client/get_request.h"
#include "dynakv/protocol/messages/client/write_kind.h"
#include "dynakv/protocol/requests/admission/load_limit.h"
#include "dynakv/protocol/requests/admission/repeat_filter.h"
#include "dynakv/protocol/routing/cluster_view.h"
#include "dynakv/protocol/storage/store.h"

namespace dynakv {

/// Errors: as validate_key; value_too_large; context_mismatch when the context belongs to another
/// key; invalid_argument.
/// REQUIRES: `key` is the request's.
Status validate_write(const WriteRequest& request, const KeyRef& key,
                      const AdmissionOptions& options);

/// Why a request is refused beyond AdmissionOptions::in_flight_bytes_max.
Error no_room_error();

/// What becomes of a request.
enum class Verdict : std::uint8_t { coordinate, forward, propose };

struct Admitted {
  Admitted(const ClusterView& view, const KeyRef& key, QuorumMode mode)
      : route(view.route_to(key, mode)) {}

  Verdict verdict = Verdict::coordinate;
  WriteOrder order = WriteOrder::any_owner;
  Route route;
};

class Admission final : public Machine {
 public:
  struct Needs {
    const Identity& identity;
    const ClusterView& view;
    const Store& store;
    const NodeHealth& health;
    const MemberReleases& releases;
    LoadLimit& load;
    const AdmissionOptions& options;
  };

  explicit Admission(const Needs& needs)
      : identity_(needs.identity),
        view_(needs.view),
        store_(needs.store),
        health_(needs.health),
        releases_(needs.releases),
        options_(needs.options),
        load_(needs.load) {}

  /// The request came before. Then there is nothing to be done, and nothing to be said.
  bool is_repeated(const NodeId& from, RequestId id);

  /// Bounds the request's deadline. Nothing: it was refused and answered. REQUIRES: it is a data
  /// request (data_head_of()), and not repeated.
  std::optional<Admitted> admit(const NodeId& from, Message& message, const InFlight& in_flight,
                                Outbox& out);

  /// The same for gets that came together. False: none may be served, and each is to be told why.
  /// Whoever takes some on calls note_admitted().
  bool admit(const NodeId& from, MultiGet& request, const InFlight& in_flight) {
    const LoadLimit::Demand demand{{from, {}}, request.terms.head.bucket, request.gets.size()};
    return check_head(request.terms.head, demand, in_flight).has_value();
  }
  /// The same for a range read, which any member coordinates. Errors: why it is refused.
  Status admit(const Origin& from, ItemRangeRequest& request, const InFlight& in_flight);
  void note_admitted(std::size_t count) { load_.note_admitted(count); }

  /// Whether this node serves clients at all now. Errors: not_ready, storage.
  Status check_open() const;

  /// Refuses every request from now on: the process is about to end.
  void close() { is_closed_ = true; }

  void add_to(Counters& counters) const override;
  std::uint64_t write_count() const { return write_count_; }

 private:
  /// Errors: why the request is refused; `admitted` means nothing then.
  Status decide(const NodeId& from, Message& message, const InFlight& in_flight,
                std::optional<Admitted>& admitted);
  Result<Verdict> judge(const RequestHead& head, const Route& route, const WriteRequest* write);
  /// Otherwise a value is stored without its field stamps.
  bool stores_stamps(BytesView keyspace) const;
  /// Passes a write to the owner that its order names: in this datacenter, or in the whole cluster
  /// if it has a condition.
  void seek_first_owner(const WriteRequest& write, WriteOrder order, Route& route) const;
  /// Passes a request to a healthy owner nearby, if this node's own disk is sick.
  void avoid_own_disk(Route& route) const;
  /// Whether this node coordinates the write as a fallback, because its owners are down or stalled.
  bool replaces_stalled_owners(const WriteRequest& write, const Route& route) const;
  /// Passes a write to an owner that has disk space, if its usual coordinator has none.
  void avoid_full_coordinator(Route& route) const;
  /// Routes a request to the proposer of its partition. `write` is null for a get.
  Status route_strong(Instant now, const RequestHead& head, const WriteRequest* write,
                      const BucketProperties& bucket, std::optional<Admitted>& admitted);
  Status check_head(RequestHead& head, const LoadLimit::Demand& demand, const InFlight& in_flight);
  /// Whether the bucket can hold collections.
  [[gnu::noinline]] Status check_collections(BytesView keyspace) const;

  const Identity& identity_;
  const ClusterView& view_;
  const Store& store_;
  const NodeHealth& health_;
  const MemberReleases& releases_;
  const AdmissionOptions& options_;
  RepeatFilter repeats_;
  LoadLimit& load_;
  bool is_closed_ = false;
  std::uint64_t get_count_ = 0;
  std::uint64_t replica_get_count_ = 0;
  std::uint64_t write_count_ = 0;
  std::uint64_t forwarded_count_ = 0;
  std::uint64_t refused_count_ = 0;
};

}  // namespace dynakv
