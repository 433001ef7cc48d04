#include "dynakv/sim/workloads/strong_caller.h"

#include "dynakv/domain/object/object_format.h"
#include "dynakv/domain/object/typed_value.h"
#include "dynakv/domain/strong/record.h"

namespace dynakv {

void StrongCaller::start(int client, SimOperation operation, Continuation then) {
  std::visit([this](auto& each) { each.options.timeout = timeout_; }, operation);
  // No write is executed after its deadline (I28); the factor allows for clock drift.
  const checks::StrongCall call{client, simulation_.now(), simulation_.now() + timeout_ * 2};
  // It may end at once, so it is known before it starts.
  pending_[simulation_.next_operation()] = {call, std::move(then)};
  simulation_.start(client, std::move(operation));
}

bool StrongCaller::take(const Reply& reply) {
  using End = checks::StrongCall::End;
  auto own = pending_.extract(reply.operation);
  if (!own) return false;
  oracle_.count(reply);
  auto& [call, then] = own.mapped();
  if (const auto* error = get_if<ErrorReply>(&reply.outcome)) {
    const ErrorCode code = error->error.code;
    last_error_ = error->error.message;
    call.end = error->in_doubt                       ? End::in_doubt
               : code == ErrorCode::condition_failed ? End::condition_failed
                                                     : End::not_applied;
    const bool is_expected = code == ErrorCode::condition_failed || error_is_retryable(code) ||
                             (code == ErrorCode::corruption && plan_.has(FaultKind::damage));
    if (!is_expected) report("a request failed: " + last_error_);
  }
  if (call.end != End::in_doubt) call.returned = simulation_.now();
  // The session is still busy with this reply.
  const auto id = reply.operation;
  pending_.insert(std::move(own));
  simulation_.at(simulation_.now(), [this, id, outcome = reply.outcome] {
    const auto ended = pending_.extract(id);
    ended.mapped().second(ended.mapped().first, outcome);
  });
  return true;
}

void StrongCaller::later(Duration longest, std::function<void()> action) {
  const Instant at = simulation_.now() + Duration{random_.between(0, longest.nanoseconds)};
  if (at < Instant{} + plan_.length) simulation_.at(at, std::move(action));
}

std::pair<Bytes, std::uint64_t> strong_value_of(BytesView object) {
  if (object.empty()) return {};
  const Object decoded = decode_object(object).value();
  const TypedValue shown = read_typed(decoded, WallTime{});
  if (shown.cells.empty()) return {};
  const auto& cell = shown.cells.begin()->second;
  return {cell.is_counter() ? std::to_string(saturated(cell.number().value_or(0)))
                            : Bytes(cell.value.value_or(BytesView())),
          strong::version_in(decoded.context())};
}

}  // namespace dynakv
