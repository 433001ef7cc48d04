#include "dynakv/node/resp/execution/strong_executor.h"

#include <algorithm>
#include <string>
#include <utility>

#include "dynakv/domain/strong/receipts.h"
#include "dynakv/node/observe/hot_keys.h"
#include "dynakv/node/resp/connection/peer_requests.h"
#include "dynakv/node/resp/data/stream_arguments.h"
#include "dynakv/node/resp/execution/program_runner.h"
#include "dynakv/protocol/messages/client/write_reply.h"

namespace dynakv::resp {
namespace {

/// A longer timeout is the same as none.
constexpr std::int64_t kWaitMsMax = std::int64_t{1} << 40;

/// A database that has not been written to yet.
class NoRecords final : public strong::Records {
 public:
  explicit NoRecords(WallTime wall) : wall_(wall) {}

  const RecordOptions& options() const override { return options_; }
  WallTime wall() const override { return wall_; }
  const strong::Value& get(BytesView) override { return absent_; }
  void put(BytesView, Object) override {}
  void disown(BytesView) override {}
  Bytes scan(strong::NameRange, std::size_t, const Visitor&) override { return {}; }
  std::size_t skip(strong::NameRange&, std::size_t) override { return 0; }
  std::uint64_t key_count() const override { return 0; }
  void flush_keys() override {}
  Bytes new_container_id() override { return {}; }
  std::size_t savepoint() const override { return 0; }
  void roll_back(std::size_t) override {}
  void note_work(std::size_t) override {}
  bool is_exhausted() override { return false; }
  bool has_woken_waiter() const override { return false; }

 private:
  RecordOptions options_;
  WallTime wall_;
  strong::Value absent_;
};

ProgramResult run_without_keys(const Program& program, Session& session) {
  NoRecords records(session.caller.wall());
  strong::KeyTable table(records, session.caller.service().value_bytes_max());
  CallContext context{session.server.runtime, &table, true};
  context.is_read_only = true;
  return run_program(program, context, kResponseBytesMax);
}

/// 0 is none. An invalid timeout is left to the proposer, which knows which error comes first.
std::int64_t timeout_of(const Command& command, std::span<const BytesView> arguments) {
  try {
    const std::int64_t ms =
        command.keys.search == KeySearch::streams
            ? StreamRead(arguments).timeout_ms.value_or(0)
            : timeout_argument(command.keys.count_at != 0 ? arguments[1] : arguments.back());
    return ms < kWaitMsMax ? ms : 0;
  } catch (const CommandError&) {
    return 0;
  }
}

bool has_wait_ended(const Session& session) {
  return session.wait && session.wait->end != WaitEnd::none;
}

/// Registers a wait with its session for as long as it lives.
class WaitScope {
 public:
  WaitScope(Session& session, std::uint64_t waiter) : session_(session) {
    session.wait = {waiter};
    ++session.server.blocked_count;
  }
  ~WaitScope() {
    session_.wait.reset();
    --session_.server.blocked_count;
  }
  WaitScope(const WaitScope&) = delete;
  WaitScope& operator=(const WaitScope&) = delete;

  WaitEnd end() const { return session_.wait ? session_.wait->end : WaitEnd::none; }

 private:
  Session& session_;
};

}  // namespace

void StrongExecutor::add(const Command& command, std::span<const BytesView> arguments) {
  program_.commands.emplace_back(arguments.begin(), arguments.end());
  writes_ = writes_ || command.has(kWrite);
  runs_scripts_ = runs_scripts_ || command.has(kScript);
  HotKeys* hot_keys = session_.server.context.hot_keys;
  if (hot_keys == nullptr || !command.has_keys() || !hot_keys->samples()) return;
  if (const ArgumentViews keys = command.keys_in(arguments); !keys.empty()) {
    hot_keys->add(session_.caller.service().now().steady, database_.bucket(), keys.front());
  }
}

Task<Bytes> StrongExecutor::run(const Command& command, std::span<const BytesView> arguments) {
  add(command, arguments);
  if (may_block(command, arguments))
    co_return co_await wait_for_keys(timeout_of(command, arguments));
  ProgramResult result = co_await send(ProgramMode::sequence);
  co_return std::move(result.replies.front());
}

Task<ShortList<Bytes>> StrongExecutor::run_some(std::span<const QueuedCommand* const> commands) {
  for (const QueuedCommand* each : commands) add(*each->command, views_of(each->arguments));
  ProgramResult result = co_await send(ProgramMode::sequence);
  co_return std::move(result.replies);
}

Task<std::optional<ShortList<Bytes>>> StrongExecutor::run_all(
    std::span<const QueuedCommand* const> commands, const Watches& watches) {
  for (const QueuedCommand* each : commands) add(*each->command, views_of(each->arguments));
  for (const auto& [name, version] : watches.keys) {
    if (name.first == database_.index()) program_.watches.emplace_back(name.second, version);
  }
  if (commands.empty() && program_.watches.empty()) co_return ShortList<Bytes>();
  ProgramResult result = co_await send(ProgramMode::transaction);
  if (result.status == ProgramStatus::conflict) co_return std::nullopt;
  co_return std::move(result.replies);
}

Task<ProgramResult> StrongExecutor::send(ProgramMode mode, strong::KeyWait wait) {
  const Caller& caller = session_.caller;
  DataService& service = caller.service();
  program_.mode = mode;
  program_.is_resp3 = is_resp3_;
  program_.seed = service.random().next();
  if (database_.kind() != DatabaseKind::strong && !writes_) {
    ProgramResult result = run_without_keys(program_, session_);
    if (result.status != ProgramStatus::waiting) co_return result;
    co_await database_.settle(true);
  }
  const Instant deadline = std::min(deadline_, service.now().steady + wait.time + kStrongTimeout);
  if (has_wait_ended(session_)) co_return ProgramResult{ProgramStatus::waiting};
  for (;;) {
    // A wait goes on after the deadline, so an attempt must not end in doubt because of it.
    const Duration timeout =
        wait.waiter != 0 ? wait.time + kStrongTimeout : deadline - service.now().steady;
    AnyOperation request = WriteOperation{.bucket = database_.bucket(),
                                          .kind = WriteKind::program,
                                          .value = encode_program(program_),
                                          .options = {.timeout = timeout},
                                          .is_read_only = !writes_,
                                          .runs_scripts = runs_scripts_,
                                          .wait = wait};
    if (std::get<WriteOperation>(request).value.size() > kValueBytesHardMax) {
      throw RequestFailed(ErrorCode::value_too_large,
                          "a command or transaction in a strong database can have 16 MiB");
    }
    const bool is_last_attempt = wait.waiter != 0 && session_.has_ended_input;
    if (is_last_attempt) service.withdraw_at(wait.waiter, service.now().steady + kLastAttemptTime);
    std::vector<Outcome> outcomes =
        co_await service.run_as_waiter(caller.proof, request, wait.waiter);
    const auto* failed = get_if<ErrorReply>(&outcomes.front());
    const bool may_repeat = failed != nullptr && error_is_retryable(failed->error.code) &&
                            !failed->in_doubt && failed->error.code != ErrorCode::disk_full &&
                            !is_last_attempt && !session_.is_shed && retries_;
    if (may_repeat && service.now().steady + kRefusalBackoff * 2 < deadline) {
      co_await service.pause(kRefusalBackoff);
      co_await database_.pacer().pace();
      if (!has_wait_ended(session_) && !session_.is_shed) continue;
    }
    const Bytes& encoded = reply_or_throw<WriteReply>(outcomes.front()).result;
    // The wait was cancelled.
    if (encoded.empty()) co_return ProgramResult{ProgramStatus::waiting};
    if (writes_ && encoded.size() > strong::kLargeReceiptBytes) {
      service.start_unawaited(WriteOperation{
          .bucket = database_.bucket(), .kind = WriteKind::program, .value = encode_program({})});
    }
    has_run_ = true;
    session_.server.failover.note_served(database_.index());
    ProgramResult result = decode_program_result(encoded);
    const std::size_t count = program_.commands.size();
    if (result.status == ProgramStatus::done && result.replies.size() != count &&
        (mode != ProgramMode::sequence || result.replies.empty() ||
         result.replies.size() > count)) {
      throw RequestFailed({ErrorCode::protocol, "a program's result lacks replies"}, true);
    }
    session_.server.lookups.hits += result.lookups.hits;
    session_.server.lookups.misses += result.lookups.misses;
    if (!result.publications.empty()) co_await publish_everywhere(session_, result.publications);
    co_return result;
  }
}

Task<Bytes> StrongExecutor::wait_for_keys(std::int64_t timeout_ms) {
  DataService& service = session_.caller.service();
  const Instant end =
      timeout_ms == 0 ? Instant::far_future() : service.now().steady + milliseconds(timeout_ms);
  // By the wall clock, so that the waiters of different nodes take turns too.
  std::uint64_t& rank = session_.server.last_wait_rank;
  rank = std::max(rank + 1, static_cast<std::uint64_t>(service.now().wall.milliseconds) << 10);
  strong::KeyWait wait{.waiter = service.random().next() | 1U, .rank = rank};
  const WaitScope scope(session_, wait.waiter);
  const auto is_wanted = [&] { return scope.end() == WaitEnd::none && !session_.has_ended_input; };
  const auto may_go_on = [&] { return is_wanted() && service.now().steady < end; };
  do {
    wait.time = session_.has_ended_input ? Duration{}
                : timeout_ms == 0        ? strong::kWaitSlice
                                  : std::clamp(end - service.now().steady, {}, strong::kWaitSlice);
    try {
      ProgramResult result = co_await send(ProgramMode::blocking, wait);
      if (result.status == ProgramStatus::done) co_return std::move(result.replies.front());
      wait.is_renewal = has_run_;
    } catch (const RequestFailed& failed) {
      // An outage only prolongs a wait that has certainly taken nothing.
      if (!is_outage(failed.error) || failed.in_doubt || !may_go_on()) throw;
    }
    // A null reply says that the keys were empty, which only a run can tell.
  } while (may_go_on() || (is_wanted() && !has_run_));
  if (session_.is_closing) throw ConnectionDropped();
  RespWriter reply;
  reply.is_resp3 = is_resp3_;
  // As in Redis, what a client has sent after an abandoned wait is not run.
  if (session_.has_ended_input) session_.is_closing = true;
  scope.end() == WaitEnd::error ? reply.error("UNBLOCKED client unblocked via CLIENT UNBLOCK")
                                : reply.null_array();
  co_return std::move(reply.bytes);
}

bool may_block(const Command& command, std::span<const BytesView> arguments) {
  if (command.keys.search != KeySearch::streams)
    return command.has(kBlocking) && command.has(kStrongOnly);
  return StreamRead(arguments).timeout_ms.has_value();
}

bool is_outage(const Error& error) {
  return error_is_retryable(error.code) && error.code != ErrorCode::disk_full &&
         error.code != ErrorCode::storage && error.code != ErrorCode::corruption;
}

void end_wait(Session& session, WaitEnd reason) {
  if (!session.wait || session.wait->end != WaitEnd::none) return;
  session.wait->end = reason;
  session.caller.service().withdraw(session.wait->waiter);
}

}  // namespace dynakv::resp
