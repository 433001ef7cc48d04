#include "dynakv/protocol/strong/execution/executor.h"

#include <algorithm>
#include <utility>

#include "dynakv/domain/canary.h"
#include "dynakv/domain/object/object_format.h"
#include "dynakv/protocol/config/strong_sometimes.h"
#include "dynakv/protocol/containers/key_table.h"
#include "dynakv/protocol/containers/shown.h"
#include "dynakv/protocol/messages/client/get_reply.h"
#include "dynakv/protocol/messages/client/get_request.h"
#include "dynakv/protocol/messages/client/write_reply.h"
#include "dynakv/protocol/messages/client/write_request.h"
#include "dynakv/protocol/routing/request_error.h"
#include "dynakv/protocol/strong/canary.h"
#include "dynakv/protocol/strong/execution/transaction_runner.h"

namespace dynakv::strong {
namespace {

/// At least one.
std::int64_t whole_milliseconds(Duration span) {
  return std::max<std::int64_t>(span.milliseconds(), 1);
}

tl::unexpected<Error> read_only_error() {
  return fail(ErrorCode::invalid_argument, "a read-only request cannot write");
}

}  // namespace

std::optional<Body> Executor::execute(const Body& request, const Turn& turn) {
  draft_.begin_operation();
  has_changed_lock_ = false;
  awaited_keys_.clear();
  if (const auto* asked = get_if<WriteRequest>(&request)) return write(*asked, turn);
  return read(get_as<GetRequest>(request), turn.name);
}

Body Executor::read(const GetRequest& request, BytesView name) {
  const Value& value = draft_.get(name);
  if (is_container(value) && !request.operation.empty() && runner_.interpreter() != nullptr) {
    KeyTable keys(draft_, runner_.value_bytes_max());
    auto result = runner_.interpreter()->run(request.operation, keys, {kReadOnlyReplyBytesMax});
    const bool is_read = keys.commit() && !draft_.has_operation_written();
    draft_.roll_back(0);
    if (result && is_read) {
      return GetReply{.object = std::move(result->reply), .is_strict = true, .is_result = true};
    }
  }
  auto object = show(draft_, draft_.get(name));
  if (!object) return refused(object.error());
  GetReply reply{.object = std::move(*object), .is_strict = true};
  runner_.read(request.operation, request.head.key, draft_.wall(), reply);
  return reply;
}

std::optional<Body> Executor::write(const WriteRequest& request, const Turn& turn) {
  const BytesView name = turn.name;
  const Ticket& ticket = request.ticket;
  const bool has_ticket =
      ticket.client != 0 && !request.is_read_only && !canary(StrongCanary::receipts_are_ignored);
  if (has_ticket) {
    const Receipts& receipts = draft_.head().receipts;
    if (const Bytes* earlier = receipts.find(ticket)) {
      sometimes(StrongSometimes::retry_found_receipt);
      return reply_to(request, name, decode_outcome(*earlier));
    }
    if (receipts.is_finished(ticket)) {
      return refused(ErrorCode::timeout, "the client has already finished this write");
    }
    if (receipts.bytes() > kLargeReceiptBytes) draft_.change_head().receipts.acknowledge(ticket);
    if (receipts.bytes() > kReceiptBytesMax) {
      return refused(ErrorCode::overloaded,
                     "too many clients have written to this partition within their timeouts; "
                     "reuse clients, or shorten the timeouts");
    }
  }
  WriteOutcome outcome = apply(request, turn);
  if (outcome && turn.may_wait && !awaited_keys_.empty()) return std::nullopt;
  if (outcome && request.is_read_only && draft_.has_operation_written())
    outcome = read_only_error();
  if (outcome && draft_.has_disputed_write() && !canary(DomainCanary::disputed_deadline_is_used)) {
    outcome = fail(disputed_expiry_error());
  }
  if (outcome && draft_.has_operation_written()) {
    if (const Status fits = check_size(*outcome); !fits) outcome = fail(fits.error());
  }
  if (!outcome) {
    draft_.roll_back(0);
    const ErrorCode code = outcome.error().code;
    if (code == ErrorCode::condition_failed && turn.may_wait) return std::nullopt;
    if (code == ErrorCode::disk_full || code == ErrorCode::quorum_unavailable) {
      return refused(outcome.error());
    }
  }
  const bool is_retry = ticket.is_retry && !canary(StrongCanary::failed_retry_has_no_receipt);
  if (has_ticket && (draft_.has_operation_written() || has_changed_lock_ || is_retry)) {
    draft_.change_head().receipts.add(ticket, encode_outcome(outcome));
  }
  return reply_to(request, name, std::move(outcome));
}

Body Executor::reply_to(const WriteRequest& request, BytesView name, WriteOutcome outcome) {
  if (!outcome) {
    ErrorReply error = refused(std::move(outcome.error()));
    error.is_decided = true;
    if (error.error.code == ErrorCode::condition_failed && !needs_strong_bucket(request.kind)) {
      error.object = show(draft_, draft_.get(name)).value_or(Bytes());
    }
    return error;
  }
  return WriteReply{.context = context_of(outcome->version),
                    .dot = outcome->version != 0 ? Dot{kValueActor, outcome->version} : Dot{},
                    .is_strict = true,
                    .results = std::move(outcome->results),
                    .result = std::move(outcome->reply)};
}

WriteOutcome Executor::apply(const WriteRequest& request, const Turn& turn) {
  const BytesView name = turn.name;
  switch (request.kind) {
    case WriteKind::put:
    case WriteKind::remove:
      return put_or_delete(request, name);
    case WriteKind::operate:
      return operate(request, name);
    case WriteKind::merge:
      return restore(request, name);
    case WriteKind::transact:
      return transact(request, name);
    case WriteKind::lock:
      return lock(request);
    case WriteKind::program:
      return run_program(request, turn);
    case WriteKind::execute:
      break;
  }
  return fail(ErrorCode::invalid_argument,
              "the bucket has become strong since the command was sent; nothing was applied");
}

Status Executor::check_version(const WriteRequest& request, const Value& value) const {
  if (request.context == context_of(value.version)) return {};
  return fail(ErrorCode::condition_failed,
              value.exists() ? "the key has changed since it was read; read it and try again"
                             : "the key was deleted or has expired since it was read");
}

Status Executor::check_space(bool adds_data) {
  if (!adds_data || !space_.is_full) {
    has_added_data_ = has_added_data_ || adds_data;
    return {};
  }
  return fail(ErrorCode::disk_full,
              "too many owners of the partition have nearly full disks; nothing was stored; "
              "delete data or free space on them");
}

Status Executor::check_size(const Applied& applied) const {
  if (space_.only_removals == nullptr ||
      is_removal(*space_.only_removals, draft_.operation_effect_bytes(),
                 applied.reply.size() + draft_.head().receipts.bytes())) {
    return {};
  }
  sometimes(StrongSometimes::write_exceeded_spare);
  return fail(ErrorCode::disk_full,
              "the partition's owners lack the disk space for a write of this size, including its "
              "reply; nothing was stored; write or remove less at a time, or free space on them");
}

WriteOutcome Executor::put_or_delete(const WriteRequest& request, BytesView name) {
  const Value& value = draft_.get(name);
  if (request.precondition == Precondition::if_absent && value.exists()) {
    return fail(ErrorCode::condition_failed, "the key already has a value, and if_absent was set");
  }
  if (request.precondition == Precondition::if_context) {
    if (const Status same = check_version(request, value); !same) return fail(same.error());
  }
  if (request.kind == WriteKind::remove) {
    // As in other buckets, a delete with a context removes only what that context has seen.
    const bool is_spared =
        request.precondition == Precondition::none && request.context != context_of(value.version);
    if (!is_spared) draft_.put(name, Object(ObjectKind::crdt));
    return Applied{};
  }
  if (const Status space = check_space(true); !space) return fail(space.error());
  const WallTime wall = draft_.now().wall;
  std::int64_t expires_at_ms = std::max<std::int64_t>(request.expires_at_ms, 0);
  if (expires_at_ms == 0 && request.ttl > Duration{}) {
    expires_at_ms = wall.deadline_after(whole_milliseconds(request.ttl));
  }
  draft_.put(name, plain_entries(request.value, request.content_type, wall, expires_at_ms));
  return Applied{draft_.stamp()};
}

WriteOutcome Executor::operate(const WriteRequest& request, BytesView name) {
  auto operation = decode_operation(request.value);
  if (!operation) return fail(operation.error());
  if (const Status space = check_space(operation->adds_data()); !space) return fail(space.error());
  const Value& value = draft_.get(name);
  if (operation->condition == TypedCondition::if_unchanged) {
    if (const Status same = check_version(request, value); !same) return fail(same.error());
    operation->condition = TypedCondition::none;
  }
  if (is_container(value)) return operate_on_container(*operation, name);
  draft_.note_work(value.bytes());
  Object entries = value.entries;
  const auto results = apply_to_entries(*operation, draft_.wall(), entries);
  if (!results) {
    // Where containers exist, a set or map that outgrows one record becomes one.
    const bool has_outgrown =
        results.error().code == ErrorCode::value_too_large && draft_.is_key(name);
    if (!has_outgrown) return fail(results.error());
    operation->condition = TypedCondition::none;
    return operate_on_container(*operation, name);
  }
  if (entries.siblings() != value.entries.siblings()) draft_.put(name, std::move(entries));
  return Applied{draft_.get(name).version, {results->begin(), results->end()}};
}

WriteOutcome Executor::operate_on_container(const TypedOperation& operation, BytesView name) {
  if (operation.condition == TypedCondition::if_absent) {
    return fail(ErrorCode::condition_failed, "the key already has a value, and if_absent was set");
  }
  KeyTable keys(draft_, runner_.value_bytes_max());
  Applied applied;
  for (const TypedStep& step : operation.steps) {
    const auto result = keys.apply(name.substr(1), step);
    if (!result) return fail(result.error());
    applied.results.push_back(static_cast<std::uint64_t>(*result));
  }
  if (const Status done = keys.commit(); !done) return fail(done.error());
  applied.version = draft_.get(name).version;
  return applied;
}

WriteOutcome Executor::run_program(const WriteRequest& request, const Turn& turn) {
  if (turn.is_cancelled || request.wait.cancels) return Applied{};
  if (runner_.interpreter() == nullptr) {
    return fail(ErrorCode::version_mismatch, "this node has no interpreter for programs");
  }
  draft_.allow_suspension();
  KeyTable keys(draft_, runner_.value_bytes_max());
  auto result = runner_.interpreter()->run_program(
      request.value, keys,
      {request.is_read_only ? kReadOnlyReplyBytesMax : kProgramReplyBytesMax, request.runs_scripts,
       turn.has_waited || request.wait.is_renewal, request.is_read_only});
  if (!result) return fail(result.error());
  // About a byte for each nanosecond, so that a slow script ends the proposal and the step.
  draft_.note_work(static_cast<std::size_t>(result->script_time.nanoseconds));
  if (const Status space = check_space(keys.adds_data()); !space) return fail(space.error());
  if (!draft_.has_operation_written()) awaited_keys_ = std::move(result->awaited_keys);
  return Applied{.reply = std::move(result->reply)};
}

// The object's context says what the restore has read. A write since then takes precedence.
WriteOutcome Executor::restore(const WriteRequest& request, BytesView name) {
  const auto object = decode_object(request.value);
  if (!object) return fail(ErrorCode::invalid_argument, "the object to restore is malformed");
  if (const Status space = check_space(true); !space) return fail(space.error());
  if (draft_.get(name).version != version_in(object->context())) {
    return fail(ErrorCode::condition_failed, "the key was written during its restore");
  }
  draft_.put(name, normalized_entries(*object, draft_.now().wall));
  return Applied{draft_.get(name).version};
}

WriteOutcome Executor::transact(const WriteRequest& request, BytesView prefix) {
  const auto transaction = decode_transaction(request.value);
  if (!transaction) return fail(transaction.error());
  // Otherwise its items would become part of a receipt.
  if (transaction->has_reads() && !request.is_read_only) {
    return fail(ErrorCode::invalid_argument, "the reads of a transaction must be read-only");
  }
  const bool writes =
      transaction->recount ? !transaction->has_reads() : !transaction->writes.empty();
  if (request.is_read_only && writes) return read_only_error();
  const bool adds_data = !std::ranges::all_of(transaction->writes, &ItemWrite::is_delete) ||
                         (transaction->part && !transaction->part->part.empty());
  if (const Status space = check_space(adds_data); !space) return fail(space.error());
  const bool is_of_all_items = is_item_keyspace(request.head.bucket) && request.head.key.empty();
  if (is_of_all_items && !request.is_read_only) return read_only_error();
  const std::size_t key_bytes_max = request.head.key.empty() ? kKeyBytesMax : kSortKeyBytesMax;
  return run_transaction(*transaction, {prefix, key_bytes_max, runner_.value_bytes_max()}, draft_);
}

WriteOutcome Executor::lock(const WriteRequest& request) {
  const auto asked = decode_lock_request(request.value);
  if (!asked) return fail(asked.error());
  Lock lock = draft_.head().lock;
  if (asked->action != LockAction::inspect) {
    if (request.is_read_only) return read_only_error();
    if (asked->action == LockAction::acquire) {
      if (lock.token != 0 && (asked->claim == 0 || lock.holder != asked->claim)) {
        return fail(ErrorCode::condition_failed, "the lock is held");
      }
      if (lock.token == 0) lock = {draft_.stamp(), asked->claim};
    } else if (lock.token == 0 || lock.token != asked->claim) {
      return fail(ErrorCode::condition_failed,
                  "the lock is not held under this token: it has expired or was released");
    }
    if (asked->action == LockAction::release) {
      draft_.change_head().lock = {};
    } else {
      draft_.hold_lock(lock, whole_milliseconds(asked->ttl));
    }
    has_changed_lock_ = true;
  }
  const auto left_ms = static_cast<std::uint64_t>(draft_.lock_time_left_ms());
  return Applied{.results = {draft_.head().lock.token, left_ms}};
}

}  // namespace dynakv::strong
