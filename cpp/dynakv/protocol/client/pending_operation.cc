#include "dynakv/protocol/client/pending_operation.h"

#include <algorithm>
#include <string>

#include "dynakv/base/check.h"
#include "dynakv/domain/object/object_kinds.h"
#include "dynakv/domain/object/typed_operation.h"
#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/config/sometimes.h"
#include "dynakv/protocol/messages/admin/status_messages.h"
#include "dynakv/protocol/messages/client/item_range_messages.h"
#include "dynakv/protocol/messages/client/scan_messages.h"
#include "dynakv/protocol/messages/client/write_request.h"
#include "dynakv/protocol/messages/membership/layout_messages.h"
#include "dynakv/protocol/requests/scans/scan_replica.h"
#include "dynakv/protocol/routing/request_error.h"
#include "dynakv/protocol/routing/request_parameters.h"
#include "dynakv/protocol/routing/write_order.h"

namespace dynakv {
namespace {

template <typename Operation>
RequestHead request_head_for(const Operation& operation, LayoutVersion version, Duration time_left,
                             bool may_move = false) {
  RequestHead head;
  head.layout = version;
  head.time_left = time_left;
  head.bucket.assign(operation.bucket);
  head.key.assign(operation.key);
  head.mode = operation.options.mode;
  head.explain = operation.options.explain;
  head.may_move = may_move;
  return head;
}

void advance_number(PendingOperation& pending, std::uint64_t count) {
  // No marker voids the last number, so further attempts can share it.
  if (attempt_number(pending.write_id) + count > kLastAttempt) pending.is_numbered = false;
  if (pending.is_numbered) pending.write_id += count;
}

/// The other errors occur in a healthy cluster, and the same node should coordinate the next try.
bool is_node_failure(const NodeError& error) {
  return error.code != ErrorCode::stale_layout && error.code != ErrorCode::overloaded;
}

}  // namespace

bool PendingOperation::is_interpreted() const {
  const auto* write = std::get_if<WriteOperation>(&what);
  return write != nullptr && write->kind == WriteKind::execute;
}

bool PendingOperation::is_typed_write(const ClusterView& view) const {
  const auto* write = std::get_if<WriteOperation>(&what);
  if (write == nullptr || write->kind == WriteKind::merge) return false;
  return is_operation(write->kind) ||
         traits_of(view.layout().properties_of(write->bucket).kind).has_entries;
}

WriteOrder PendingOperation::order(const ClusterView& view) const {
  const auto* write = std::get_if<WriteOperation>(&what);
  if (write == nullptr) return WriteOrder::any_owner;
  return order_of({write->kind, write->precondition, write->value, write->dependence, write->order,
                   write->is_condition_optional},
                  view.layout().properties_of(write->bucket).kind);
}

bool PendingOperation::is_repeatable() const {
  const auto& write = std::get<WriteOperation>(what);
  if (!is_operation(write.kind) || canary(Canary::increment_is_retried)) return true;
  if (write.kind == WriteKind::execute) return write.is_idempotent;
  const auto typed = decode_operation(write.value);
  const auto increments = [](const TypedStep& step) {
    return step.kind == StepKind::increment || step.kind == StepKind::increment_field;
  };
  return typed && std::ranges::none_of(typed->steps, increments);
}

bool PendingOperation::may_read_one_owner() const {
  if (const auto* get = std::get_if<GetOperation>(&what)) return get->options.accepts_one_owner;
  const auto* write = std::get_if<WriteOperation>(&what);
  return write != nullptr && write->precondition == Precondition::overwrite &&
         write->options.accepts_one_owner;
}

KeyRef PendingOperation::key() const {
  if (const auto* get = std::get_if<GetOperation>(&what)) {
    return {get->bucket, get->key, hashes};
  }
  if (const auto* write = std::get_if<WriteOperation>(&what)) {
    return {write->bucket, write->key, hashes};
  }
  const auto& read = std::get<RangeOperation>(what);
  return {read.bucket, read.key, hashes};
}

GetRequest PendingOperation::make_get_request(Instant now, const ClientAttempt& of) const {
  const auto& get = std::get<GetOperation>(what);
  GetRequest asked{request_head_for(get, of.layout, deadline - now, of.may_move),
                   ask_all ? QuorumSize::all() : get.options.quorum,
                   get.options.read_repair,
                   prior_read.is_reading(),
                   get.operation,
                   of.accepts_one_owner};
  if (ask_all) asked.original_r = get.options.quorum;
  if (prior_read.is_reading() && of.accepts_one_owner) {
    asked.head.mode = prior_read.waiting_write()->options.mode;
  }
  return asked;
}

Body PendingOperation::make_request(Instant now, const ClusterView& view,
                                    const PeerClocks& clocks) const {
  if (std::holds_alternative<GetOperation>(what)) return make_get_request(now, attempt);
  const Duration time_left = deadline - now;
  if (const auto* write = std::get_if<WriteOperation>(&what)) {
    // The effect of these writes depends on the coordinator's state or clock.
    const bool depends_on_time =
        write->precondition != Precondition::none || is_operation(write->kind) ||
        (write->kind != WriteKind::merge &&
         !traits_of(view.layout().properties_of(write->bucket).kind).writes_by_context);
    const bool needs_deadline = depends_on_time || attempt.may_move;
    const ClockReading node_deadline =
        needs_deadline ? clocks.deadline_at(attempt.target, attempt.deadline) : ClockReading{};
    const bool uses_observation = write->precondition == Precondition::if_context ||
                                  (depends_on_time && write->kind == WriteKind::remove);
    const bool is_failover =
        attempt.skips_sick_owners || std::ranges::any_of(node_errors, is_node_failure);
    return WriteRequest{request_head_for(*write, view.version(), time_left, attempt.may_move),
                        write->kind,
                        write->precondition,
                        write->options.quorum,
                        write->context,
                        write->context_scope,
                        write->value,
                        write->content_type,
                        write->ttl,
                        write_id,
                        needs_deadline,
                        node_deadline,
                        write->expires_at_ms,
                        needs_deadline && is_failover,
                        write->dependence,
                        false,
                        write->is_read_only,
                        {},
                        uses_observation ? write->observation : Bytes(),
                        write->runs_scripts,
                        write->options.prior_quorum,
                        attempt.accepts_one_owner || write->is_condition_optional,
                        write->order,
                        is_numbered,
                        write->wait,
                        previous};
  }
  if (const auto* scan = std::get_if<ScanOperation>(&what)) {
    return ScanRequest{scan->question, time_left, scan->options.quorum};
  }
  if (const auto* read = std::get_if<RangeOperation>(&what)) {
    return ItemRangeRequest{request_head_for(*read, view.version(), time_left), read->range,
                            read->options.quorum, read->options.read_repair};
  }
  const auto& status = std::get<StatusOperation>(what);
  if (std::optional<FeedRequest> feed = status.feed) {
    feed->time_left = time_left;
    return std::move(*feed);
  }
  if (status.range) return *status.range;
  if (status.backup) return *status.backup;
  if (status.next_layout) return LayoutChange{*status.next_layout, time_left};
  if (status.report_without) return StatusRequest{status.bucket, {}, true, *status.report_without};
  return StatusRequest{.bucket = status.bucket,
                       .key = status.key,
                       .reclaims_space = status.reclaims_space,
                       .wants_activity = status.wants_activity,
                       .wants_objects = status.wants_objects};
}

Status PendingOperation::check_kind(const ClusterView& view) const {
  const auto expected = std::visit([](const auto& its) { return its.options.expected_kind; }, what);
  if (!expected || !view.has_layout()) return {};
  const BytesView keyspace = keyspace_of(what);
  const ObjectKind kind = view.layout().properties_of(keyspace).kind;
  if (kind == *expected) return {};
  return fail(ErrorCode::invalid_argument, title_of_bucket(keyspace) + " has conflict='" +
                                               std::string(traits_of(kind).name) + "', not '" +
                                               std::string(traits_of(*expected).name) + "'");
}

void PendingOperation::enforce_context(const ClusterView& view) {
  auto* write = std::get_if<WriteOperation>(&what);
  if (write == nullptr || !write->has_context || write->precondition != Precondition::none ||
      !view.has_layout()) {
    return;
  }
  const ObjectKind kind = view.layout().properties_of(write->bucket).kind;
  if ((write->kind == WriteKind::put && traits_of(kind).has_entries) ||
      (write->kind == WriteKind::remove && kind == ObjectKind::strong)) {
    write->precondition = Precondition::if_context;
  }
}

bool PendingOperation::try_confirm_absence(const GetReply& reply) {
  auto& get = std::get<GetOperation>(what);
  if (reply.is_strict || !get.options.confirms_absence || doubts_absence) return false;
  if (canary(Canary::absence_is_not_confirmed)) return false;
  DYNAKV_CHECK(get.operation.empty());
  // The coordinator has removed the expired values.
  if (!reply.object.empty() && shows_value(reply.object, WallTime{}).value_or(true)) return false;
  doubts_absence = true;
  get.options.mode = QuorumMode::strict;
  get.options.accepts_one_owner = false;
  excuse_attempt();
  return true;
}

void PendingOperation::begin_prior_read(const ClusterView& view) {
  const auto* write = std::get_if<WriteOperation>(&what);
  if (write == nullptr || write->precondition != Precondition::overwrite || !view.has_layout()) {
    return;
  }
  const BucketProperties& bucket = view.layout().properties_of(write->bucket);
  const bool has_contexts = traits_of(bucket.kind).writes_by_context;
  if (!has_contexts || maybe_applied || canary(Canary::late_write_is_applied)) return;
  prior_read.begin_read(what, bucket);
}

std::optional<Instant> PendingOperation::end_prior_read(const ReadThenWrite::Found& found) {
  DYNAKV_CHECK(prior_read.is_reading() && !maybe_applied);
  // A read leaves a node sooner than such a write may (I44).
  if (prior_read.waiting_write()->order == WriteOrder::first_owner) {
    failed_targets.clear();
    node_errors.clear();
  }
  attempt_count = overloaded_count = 0;
  last_error.reset();
  return prior_read.end_read(what, found, scope);
}

bool PendingOperation::try_next_round(const WriteReply& reply) {
  if (maybe_applied || !prior_read.try_next_round(std::get<WriteOperation>(what), reply)) {
    return false;
  }
  attempt_count = overloaded_count = 0;
  return true;
}

void PendingOperation::withdraw_value(ErrorReply error, std::uint64_t new_write_id) {
  auto& put = std::get<WriteOperation>(what);
  WriteOperation remove{.bucket = std::move(put.bucket),
                        .key = std::move(put.key),
                        .kind = WriteKind::remove,
                        .has_context = true,
                        .context_scope = scope,
                        .options = {.quorum = put.options.quorum, .mode = put.options.mode}};
  remove.context.add_isolated(error.losing_dot);
  put = std::move(remove);
  loss = std::make_unique<ErrorReply>(std::move(error));
  write_id = new_write_id;
  maybe_applied = false;
  previous = {};
  attempt_count = overloaded_count = 0;
}

void PendingOperation::excuse_attempt() { attempt_count = std::max(attempt_count - 1, 0); }

void PendingOperation::count_doubtful_attempt() {
  maybe_applied = true;
  previous = std::exchange(attempt.stored, {});
  advance_number(*this, 1);
}

void PendingOperation::disown_attempts() {
  previous = {};
  advance_number(*this, 2);
}

void PendingOperation::admit_doubt(ErrorReply& error) const {
  if (!maybe_applied || error.in_doubt || error.is_decided) return;
  const std::string reason(error_name(error.error.code));
  error.error = {ErrorCode::quorum_timeout,
                 "an earlier attempt got no reply, so the write may have been applied; the "
                 "last attempt was refused (" +
                     reason + ")"};
  error.in_doubt = true;
}

ErrorReply PendingOperation::deadline_error(const std::vector<NodeId>* awaited_owners) const {
  const bool is_out = awaited == Awaited::answer || awaited_owners != nullptr;
  sometimes(Sometimes::client_timed_out, is_out);
  ErrorReply error;
  if (!is_out && last_error) {
    error = *last_error;
    admit_doubt(error);
  } else if (!is_out && attempt_count == 0 && awaited == Awaited::turn) {
    error = refused(ErrorCode::timeout,
                    "the operation timed out in the client's queue and was never sent; increase "
                    "the timeout, or send fewer operations at once");
  } else if (!is_out && attempt_count == 0) {
    error = refused(ErrorCode::no_nodes_available,
                    "no node could be reached before the deadline; nothing was applied");
  } else {
    error = refused(ErrorCode::timeout, "no reply before the deadline");
  }
  error.in_doubt = changes_data() && (error.in_doubt || is_in_doubt());
  if (error.in_doubt && error.error.code == ErrorCode::timeout) {
    error.error.message += "; the write may have been applied";
  }
  error.node_errors.insert(error.node_errors.end(), node_errors.begin(), node_errors.end());
  if (awaited == Awaited::answer) error.node_errors.push_back({attempt.target, ErrorCode::timeout});
  if (awaited_owners != nullptr) {
    for (const NodeId& node : *awaited_owners)
      error.node_errors.push_back({node, ErrorCode::timeout});
  }
  return error;
}

void PendingOperation::conclude(Reply::Outcome& outcome) {
  if (loss) outcome = std::move(*loss);
  prior_read.conclude(what, outcome);
  auto* error = get_if<ErrorReply>(&outcome);
  if (error != nullptr && doubts_absence && error_is_retryable(error->error.code)) {
    // The node's own message would advise a sloppy read.
    error->error.message =
        "the nodes that answered have no value, but too few owners answered to confirm that the "
        "key is absent; retry when more owners are reachable, or use a lower r";
  }
}

}  // namespace dynakv
