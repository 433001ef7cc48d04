#include "dynakv/sim/oracle/oracle.h"

#include <algorithm>
#include <array>
#include <utility>

#include "dynakv/domain/object/object_format.h"
#include "dynakv/protocol/messages/client/write_reply.h"
#include "dynakv/protocol/messages/client/write_request.h"
#include "dynakv/protocol/messages/repair/reap_messages.h"
#include "dynakv/protocol/messages/replication/replica_messages.h"

namespace dynakv {
namespace {

using checks::Checker;

/// Hooks run in this order.
constexpr std::array kCheckers{
    checks::make_recovery_checker,      checks::make_outcome_checker,
    checks::make_quorum_checker,        checks::make_provenance_checker,
    checks::make_causality_checker,     checks::make_durability_checker,
    checks::make_expiry_checker,        checks::make_freshness_checker,
    checks::make_register_checker,      checks::make_session_checker,
    checks::make_sibling_bound_checker, checks::make_convergence_checker,
    checks::make_layout_checker,        checks::make_coverage_checker,
    checks::make_clear_checker,         checks::make_summary_checker,
    checks::make_overlap_checker,       checks::make_space_checker,
    checks::make_retry_checker,         checks::make_condition_checker,
};

}  // namespace

Oracle::Oracle(const Simulation& simulation, const Plan& plan)
    : cluster_(simulation, plan), history_(cluster_), faults_(simulation) {
  const checks::Evidence evidence{cluster_, history_, faults_, violations_};
  checkers_.reserve(kCheckers.size());
  for (const auto make : kCheckers) checkers_.push_back(make(evidence));
}

void Oracle::report(const std::string& invariant, const std::string& detail) {
  // Keys and values may have any bytes, and the report goes to a terminal.
  std::string text;
  BytesView rest = detail;
  for (std::size_t end; (end = rest.find('\n')) != BytesView::npos; rest.remove_prefix(end + 1)) {
    text += printable(rest.substr(0, end), end) + "\n";
  }
  text += printable(rest, rest.size());
  violations_.push_back({invariant, std::move(text), cluster_.simulation().now()});
}

void Oracle::operation_started(OperationId id, Started operation) {
  operation.at = cluster_.simulation().now();
  notify(&Checker::on_started, operation);
  history_.note_started(id, std::move(operation));
}

void Oracle::message_sent(int from, int to, const Message& message) {
  if (const auto* request = get_if<WriteRequest>(&message.body)) {
    // A write that a node forwards was recorded when its client sent it.
    if (request->value.empty()) {
      history_.note_withdrawal(*request);
    } else if (from >= cluster_.simulation().node_count()) {
      notify(&Checker::on_write_sent, *request, history_.writes().at(request->value));
      history_.note_try(from, message.id, *request);
    }
  } else if (holds_alternative<ClockReading>(message.body)) {
    history_.note_expired_try(to, message.id);
  } else if (const auto* put = get_if<ReplicaPut>(&message.body)) {
    object_sent(put->envelope, put->object);
  } else if (const auto* relayed = get_if<RelayedPut>(&message.body)) {
    object_sent(relayed->envelope, relayed->object);
  } else if (const auto* hint = get_if<HintPut>(&message.body)) {
    object_sent(hint->envelope, hint->object);
  } else if (const auto* reaping = get_if<ReapRequest>(&message.body)) {
    history_.note_reaped(*reaping);
  }
  notify(&Checker::on_message, from, message);
}

void Oracle::reply_came(const Reply& reply) {
  faults_.note_recognised();
  const std::optional<Started> started = history_.note_ended(reply);
  if (!started) return report("I13", "an operation ended twice");
  notify(&Checker::on_ended, *started);
  if (const auto* got = get_if<GetReply>(&reply.outcome)) {
    read_returned(*started, *got);
  } else if (const auto* written = get_if<WriteReply>(&reply.outcome)) {
    write_acknowledged(*started, *written);
  } else if (const auto* error = get_if<ErrorReply>(&reply.outcome)) {
    notify(&Checker::on_error, *started, *error);
  }
}

void Oracle::read_returned(const Started& started, const GetReply& reply) {
  Object object(cluster_.bucket_of(started.key).kind);
  if (!reply.object.empty()) {
    auto decoded = decode_object(reply.object);
    if (!decoded) return report("I20", "a read returned a malformed object");
    object = std::move(*decoded);
  }
  history_.note_key(started.key);
  notify(&Checker::on_read, started, reply, object);
  history_.note_read(started, object);
}

void Oracle::range_covered(const Started& started, const GetReply& reply) {
  if (reply.object.empty()) return notify(&Checker::on_item_skipped, started, reply);
  const auto object = decode_object(reply.object);
  if (!object || object->live_count() == 0) {
    return report("range", "a page lists " + started.key.text() + " without a value");
  }
  notify(&Checker::on_item_listed, started, reply, *object);
}

void Oracle::write_acknowledged(const Started& started, const WriteReply& reply) {
  if (reply.dot.counter != 0) observe_event(started.key, reply.dot, started.value);
  history_.note_told_read(started, reply);
  if (cluster_.is_register(started.key)) {
    // With a single owner, no message has carried the timestamp.
    for (const NodeId& owner : reply.acked) {
      const auto copy = cluster_.copy_of(cluster_.simulation().host_of(owner), started.key);
      if (copy) observe_siblings(started.key, *copy);
    }
  }
  notify(&Checker::on_acknowledged, started, reply, history_.note_acknowledged(started, reply));
}

void Oracle::object_sent(const Envelope& envelope, const Bytes& encoded) {
  if (encoded == last_object_) return;
  last_object_ = encoded;
  const SimKey key{Bytes(envelope.key), Bytes(envelope.bucket)};
  const auto object = decode_object(encoded);
  if (!object) return report("I6", "a coordinator sent a malformed object of " + key.text());
  history_.note_key(key);
  observe_siblings(key, *object);
  notify(&Checker::on_object_sent, key, *object);
}

void Oracle::observe_event(const SimKey& key, const Dot& dot, const Bytes& value) {
  history_.note_event(key, dot, value);
  notify(&Checker::on_event, key, dot, value);
}

void Oracle::observe_siblings(const SimKey& key, const Object& object) {
  for (const Sibling& sibling : object.siblings()) {
    observe_event(key, sibling.dot, sibling.payload.value);
    notify(&Checker::on_sibling, key, sibling);
    history_.note_payload(key, sibling);
  }
}

void Oracle::check_end() {
  check_disks();
  notify(&Checker::check_end);
}

bool Oracle::must_be_listed(const SimKey& key, Instant begun) const {
  if (cluster_.plan().exceeds_loss_budget || cluster_.was_resized(key.bucket)) return false;
  // A node's replicas count towards quorums until it detects its data loss.
  return !faults_.had_unrecognised_loss(begun) && history_.had_lasting_value(key, begun);
}

std::ptrdiff_t Oracle::uneven_key_count() const {
  return std::ranges::count_if(history_.keys(), [this](const auto& entry) {
    return !cluster_.do_owners_agree(entry.first);
  });
}

}  // namespace dynakv
