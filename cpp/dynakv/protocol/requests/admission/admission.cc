#include "dynakv/protocol/requests/admission/admission.h"

#include <algorithm>

#include "dynakv/domain/bucket/bucket.h"
#include "dynakv/domain/object/context_token.h"
#include "dynakv/domain/object/field_stamps.h"
#include "dynakv/domain/object/object_kinds.h"
#include "dynakv/domain/object/observation.h"
#include "dynakv/domain/strong/partition_name.h"
#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/config/sometimes.h"
#include "dynakv/protocol/messages/any_message.h"
#include "dynakv/protocol/messages/client/context_scope.h"
#include "dynakv/protocol/messages/client/item_range_messages.h"
#include "dynakv/protocol/requests/writes/typed_write.h"
#include "dynakv/protocol/requests/writes/write_plan.h"
#include "dynakv/protocol/routing/request_error.h"
#include "dynakv/protocol/routing/request_parameters.h"
#include "dynakv/protocol/routing/write_order.h"
#include "dynakv/protocol/storage/space_rule.h"

namespace dynakv {
namespace {

/// Whether the first owner in the sender's datacenter orders the write, and not the first of all.
bool stays_in_datacenter(const WriteRequest& write, const BucketProperties& bucket) {
  if (is_typed_write(write, bucket.kind)) {
    if (dependence_of(write) == Dependence::majority) return false;
    // Of the others, only a delete with `overwrite` must meet the key's conditional writes.
    if (write.kind != WriteKind::remove || write.order != WriteOrder::first_owner) return true;
  }
  return w_of(write, bucket) == QuorumSize::local_majority() ||
         r_of(write, bucket) == QuorumSize::local_majority();
}

Status validate_label(BytesView encoded) {
  const Label label = decode_label(encoded);
  if (label.content_type.size() > kContentTypeBytesMax) {
    return fail(ErrorCode::invalid_argument, "a content type must have at most 255 bytes");
  }
  if (label.stamps.size() > kStampBytesMax) {
    return fail(ErrorCode::value_too_large, "the field stamps of a value may take at most 512 KiB");
  }
  return {};
}

}  // namespace

Status validate_write(const WriteRequest& request, const KeyRef& key,
                      const AdmissionOptions& options) {
  if (request.kind == WriteKind::operate) {
    if (Status valid = validate_operation(request, options); !valid) return valid;
  } else if (request.kind == WriteKind::execute && request.value.size() > kOperationBytesMax) {
    return fail(typed_limit_error());
  }
  // An object or an operation may be larger than any value (B42).
  const bool is_value = request.kind == WriteKind::put || request.kind == WriteKind::remove;
  const std::size_t bytes_max = is_value ? options.value_bytes_max : kValueBytesHardMax;
  if (request.value.size() > bytes_max) {
    return fail(ErrorCode::value_too_large,
                "the value has " + std::to_string(request.value.size()) + " bytes; at most " +
                    std::to_string(bytes_max) +
                    " are allowed; split it, or raise value_bytes_max (hard limit 16 MiB)");
  }
  if (request.content_type.size() > kContentTypeBytesMax) {
    if (Status valid = validate_label(request.content_type); !valid) return valid;
  }
  if (request.ttl < Duration{}) {
    return fail(ErrorCode::invalid_argument,
                "ttl is negative; give a positive number of seconds, or none");
  }
  if (!request.observation.empty()) {
    if (const auto seen = decode_observation(request.observation); !seen) return fail(seen.error());
  }
  if (request.context.empty() || canary(Canary::foreign_context_accepted)) return {};
  return check_scope(request.context_scope, context_scope(key));
}

Error no_room_error() {
  return {ErrorCode::overloaded,
          "this node reached in_flight_bytes_max, its memory limit for requests and replies; send "
          "fewer requests at once, or try another node"};
}

bool Admission::is_repeated(const NodeId& from, RequestId id) {
  const bool is_repeated = repeats_.is_repeated(from, id) && !canary(Canary::repeats_executed);
  sometimes(Sometimes::repeated_request_dropped, is_repeated);
  return is_repeated;
}

std::optional<Admitted> Admission::admit(const NodeId& from, Message& message,
                                         const InFlight& in_flight, Outbox& out) {
  // One object from here to the caller: a route has four lists, and each move of it
  // moves and ends all of them.
  std::optional<Admitted> admitted;
  if (const Status good = decide(from, message, in_flight, admitted); !good) {
    admitted.reset();
    ++refused_count_;
    out.answer({from, message.id}, refused(good.error()));
  }
  return admitted;
}

Status Admission::decide(const NodeId& from, Message& message, const InFlight& in_flight,
                         std::optional<Admitted>& admitted) {
  auto* write = get_if<WriteRequest>(&message.body);
  RequestHead& head = *data_head_of(message.body);
  const WriteKind kind = write != nullptr ? write->kind : WriteKind::put;
  if (Status valid = validate_target(kind, head.bucket, head.key); !valid) return valid;
  const KeyRef key(head.bucket, head.key);
  if (write) {
    if (Status valid = validate_write(*write, key, options_); !valid) return valid;
  }
  const LoadLimit::Demand demand{
      {from, message.id}, head.bucket, 1, write != nullptr ? write->payload_bytes() : 0};
  if (Status good = check_head(head, demand, in_flight); !good) return good;
  if (write != nullptr && has_stamps(write->content_type) && !stores_stamps(head.bucket)) {
    drop_stamps(write->content_type);
  }
  if (const BucketProperties* bucket = view_.strong_properties_of(head.bucket)) {
    return route_strong(in_flight.at, head, write, *bucket, admitted);
  }
  if (write != nullptr && (needs_strong_bucket(kind) || write->is_read_only)) {
    return fail(ErrorCode::invalid_argument,
                title_of_bucket(head.bucket) +
                    " is not strong; locks and transactions need a bucket that was created with "
                    "conflict='strong'");
  }
  admitted.emplace(view_, key, head.mode);
  Route& route = admitted->route;
  WriteOrder& order = admitted->order;
  if (write != nullptr) {
    order = order_of({kind, write->precondition, write->value, write->dependence, write->order,
                      write->accepts_one_owner},
                     route.bucket.kind);
  }
  if (order != WriteOrder::any_owner && !head.forwarded && !write->is_failover) {
    seek_first_owner(*write, order, route);
  }
  // The others leave a sick disk through WriteDelegation.
  if (view_.has_sick() && !head.forwarded && order != WriteOrder::first_owner)
    avoid_own_disk(route);
  if (write != nullptr && !head.forwarded) avoid_full_coordinator(route);
  const Result<Verdict> verdict = judge(head, route, write);
  if (!verdict) return fail(verdict.error());
  admitted->verdict = *verdict;
  load_.note_admitted();
  if (*verdict == Verdict::forward) ++forwarded_count_;
  const auto* get = get_if<GetRequest>(&message.body);
  if (get != nullptr && *verdict == Verdict::coordinate) {
    // A get that the client sends to several owners counts at the first.
    ++(get->is_direct && route.owners.front() != identity_.id() ? replica_get_count_ : get_count_);
  }
  return {};
}

bool Admission::stores_stamps(BytesView keyspace) const {
  return view_.layout().properties_of(keyspace).kind == ObjectKind::siblings &&
         !releases_.any_may_lack(kStampsSince);
}

void Admission::seek_first_owner(const WriteRequest& write, WriteOrder order, Route& route) const {
  const NodeId& self = identity_.id();
  const auto first_of = [&](const std::vector<NodeId>& owners) {
    const bool stays = order == WriteOrder::first_owner && !canary(Canary::order_leaves_slow_owner);
    return stays ? view_.first_working(owners, self) : view_.healthiest(owners, self);
  };
  const bool is_global = !route.datacenters.empty() && !stays_in_datacenter(write, route.bucket);
  const NodeId first =
      is_global ? first_of(view_.owners(route.slot(), route.bucket.n)) : first_of(route.owners);
  if (first != self) route.forward_to = first;
}

void Admission::avoid_own_disk(Route& route) const {
  const NodeId& self = identity_.id();
  if (!view_.is_sick(self) || !route.forward_to.is_nil()) return;
  route.forward_to = route.healthy_neighbour(view_, self);
}

bool Admission::replaces_stalled_owners(const WriteRequest& write, const Route& route) const {
  const NodeId& self = identity_.id();
  return view_.has_sick() && route.is_sloppy && !route.is_holder(self) &&
         view_.is_stalled(view_.healthiest(route.owners)) && view_.ring().may_stand_in(self) &&
         needs_no_replica(write, route);
}

void Admission::avoid_full_coordinator(Route& route) const {
  const bool is_self_full = is_full(store_);
  if (!is_self_full && !view_.has_full()) return;
  const NodeId& self = identity_.id();
  const auto has_space = [&](const NodeId& node) {
    return node == self ? !is_self_full : view_.is_usable(node) && !view_.is_full(node);
  };
  const NodeId usual = route.forward_to.is_nil() ? route.local_owner(self) : route.forward_to;
  if (has_space(usual)) return;
  // A local quorum is that of the coordinator's datacenter.
  for (const NodeId& owner : route.owners) {
    if (!has_space(owner) || route.datacenter_of(owner) != route.datacenter_of(usual)) continue;
    route.forward_to = owner == self ? NodeId{} : owner;
    return;
  }
}

Status Admission::route_strong(Instant now, const RequestHead& head, const WriteRequest* write,
                               const BucketProperties& bucket, std::optional<Admitted>& admitted) {
  if (head.key.empty() && !bucket.is_single_partition) {
    return fail(ErrorCode::invalid_argument,
                title_of_bucket(head.bucket) +
                    " has a partition for each key; use a transaction on a collection, or create "
                    "the bucket with single_partition");
  }
  const strong::Location location = strong::locate(
      bucket, head.bucket, head.key, write != nullptr && write->kind == WriteKind::lock);
  Route& route = admitted.emplace(view_, location.partition.head(), QuorumMode::strict).route;
  const NodeId& self = identity_.id();
  // In the order of the ring, so that all datacenters choose the same proposer.
  for (const std::uint16_t member : view_.ring().owners(route.slot(), bucket.n)) {
    const NodeId& owner = view_.ring().node(member);
    if (owner != self && !view_.is_usable(owner)) continue;
    const bool is_avoided = health_.is_poor_proposer(now, owner, route.slot());
    if (!is_avoided || route.forward_to.is_nil()) route.forward_to = owner;
    if (!is_avoided) break;
  }
  if (head.forwarded && !route.is_holder(self)) {
    return fail(ErrorCode::stale_layout, "forwarded to a node that does not own the key");
  }
  const bool is_ours = head.forwarded || route.forward_to == self;
  admitted->verdict = is_ours ? Verdict::propose : Verdict::forward;
  load_.note_admitted();
  const bool is_write = write != nullptr && !write->is_read_only;
  ++(!is_ours ? forwarded_count_ : is_write ? write_count_ : get_count_);
  return {};
}

Result<Verdict> Admission::judge(const RequestHead& head, const Route& route,
                                 const WriteRequest* write) {
  const bool is_ours = view_.coordinates(identity_.id(), route);
  if (head.forwarded && !is_ours) {
    return fail(ErrorCode::stale_layout, "forwarded to a node that does not own the key");
  }
  const bool stays = is_ours && route.forward_to.is_nil();
  if (write == nullptr) return stays ? Verdict::coordinate : Verdict::forward;
  const bool is_proven = identity_.is_past_proven();
  const bool passes_on =
      !is_proven && !head.forwarded && !view_.first_usable(route.owners).is_nil();
  sometimes(Sometimes::write_passed_on_early, passes_on && is_ours);
  if (passes_on || (!stays && !replaces_stalled_owners(*write, route))) return Verdict::forward;
  if (!is_proven) {
    sometimes(Sometimes::not_ready_refused);
    return fail(ErrorCode::not_ready,
                "this node is verifying its state after a restart; try another owner");
  }
  ++write_count_;
  return Verdict::coordinate;
}

Status Admission::check_open() const {
  if (is_closed_) {
    return fail(ErrorCode::not_ready, "this node is stopping; try another node");
  }
  if (!view_.has_layout()) {
    return fail(ErrorCode::not_ready, "this node has no layout yet; try another node");
  }
  if (store_.condition() == StoreCondition::failed) {
    return fail(ErrorCode::storage, "this node's storage failed; it no longer serves requests");
  }
  return {};
}

Status Admission::check_head(RequestHead& head, const LoadLimit::Demand& demand,
                             const InFlight& in_flight) {
  if (const Status open = check_open(); !open) return open;
  if (head.layout != view_.version()) {
    return fail(ErrorCode::stale_layout,
                "the client and the node have different layout versions; nothing was applied");
  }
  if (head.time_left <= Duration{}) {
    return fail(ErrorCode::timeout, "the deadline had already passed when the request arrived");
  }
  const LoadLimit::Answer answer = load_.judge(demand, in_flight);
  if (answer == LoadLimit::Answer::too_many_requests) {
    sometimes(Sometimes::overload_refused);
    return fail(ErrorCode::overloaded,
                "this node has too many requests in flight; reduce the request rate");
  }
  if (answer == LoadLimit::Answer::too_many_bytes) return fail(no_room_error());
  head.time_left = std::min(head.time_left, options_.timeout_max);
  if (is_item_keyspace(head.bucket)) return check_collections(head.bucket);
  return {};
}

Status Admission::check_collections(BytesView keyspace) const {
  const KindTraits kind = traits_of(view_.layout().properties_of(keyspace).kind);
  if (!kind.is_reaped) {
    return fail(ErrorCode::invalid_argument,
                title_of_bucket(bucket_of_keyspace(keyspace)) + " has conflict='" +
                    std::string(kind.name) +
                    "', which never removes tombstones, so it cannot hold collections; use a "
                    "bucket with another conflict policy");
  }
  return {};
}

Status Admission::admit(const Origin& from, ItemRangeRequest& request, const InFlight& in_flight) {
  Status good = validate_item_range(request.head.bucket, request.head.key, request.range);
  if (good) good = check_head(request.head, {from, request.head.bucket}, in_flight);
  if (good && view_.strong_properties_of(request.head.bucket) != nullptr) {
    good = fail(ErrorCode::invalid_argument, "a strong collection is read by a transaction");
  }
  if (good) {
    load_.note_admitted();
  } else {
    ++refused_count_;
  }
  return good;
}

void Admission::add_to(Counters& counters) const {
  counters["forwarded"] += forwarded_count_;
  counters["gets"] += get_count_;
  counters["refused"] += refused_count_;
  counters["replica_gets"] += replica_get_count_;
  counters["writes"] += write_count_;
}

}  // namespace dynakv
