#include "dynakv/node/resp/execution/commands.h"

#include <algorithm>
#include <string>
#include <utility>

#include "dynakv/node/resp/arguments.h"
#include "dynakv/node/resp/connection/handlers.h"
#include "dynakv/node/resp/connection/peer_requests.h"
#include "dynakv/node/resp/connection/resp_parser.h"
#include "dynakv/node/resp/execution/data_executor.h"
#include "dynakv/node/resp/execution/strong_executor.h"

namespace dynakv::resp {
namespace {

constexpr std::size_t kShownBytesMax = 128;
/// Of the scripts in one program of a pipeline, about.
constexpr std::size_t kSequenceScriptBytes = std::size_t{256} << 10;

CommandError unknown_command(const Arguments& arguments) {
  const std::string name = printable(arguments.front(), kShownBytesMax);
  if (const auto reason = refusal_reason(arguments.front()); !reason.empty()) {
    // Clients fall back to other commands if the text begins like this.
    return CommandError("ERR unknown command '" + name + "': " + std::string(reason));
  }
  std::string shown;
  for (std::size_t i = 1; i < arguments.size() && shown.size() < kShownBytesMax; ++i) {
    shown += "'" + printable(arguments[i], kShownBytesMax - shown.size()) + "' ";
  }
  return CommandError("ERR unknown command '" + name + "', with args beginning with: " + shown);
}

void admit(const Session& session, const Command* command, const Arguments& arguments) {
  if (command == nullptr) throw unknown_command(arguments);
  if (!command->accepts(arguments.size())) throw arity_error(command->name);
  if (session.is_only_subscribed() && !command->has(kWhileSubscribed)) {
    throw CommandError("ERR Can't execute '" + std::string(command->name) +
                       "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are "
                       "allowed in this context");
  }
  if (command->has(kNoAuth)) return;
  if (!session.is_authenticated()) throw CommandError("NOAUTH Authentication required.");
  // The password may have been changed, or the user removed.
  if (!session.caller.proof.user.empty()) {
    value_or_throw(session.caller.service().check_right(session.caller.proof, {}));
  }
}

bool is_queued_idempotent(const QueuedCommand& queued) {
  return is_idempotent(*queued.command, queued.arguments);
}

/// Ends the connection of a worker instead of reporting an outage; see worker_hosts.h.
void drop_worker_in_outage(Session& session, const RequestFailed& failed, bool is_repeatable) {
  const DataService& service = session.caller.service();
  if (!is_outage(failed.error) || (failed.in_doubt && !is_repeatable) ||
      kind_of_database(service, bucket_of_database(session.database)) == DatabaseKind::eventual) {
    return;
  }
  const Instant now = service.now().steady;
  WorkerHosts& hosts = session.server.worker_hosts;
  if (!session.is_worker && !hosts.contains(session.address, now)) return;
  hosts.add(session.address, now);
  session.server.stats.note_error(error_text(failed, {}));
  throw ConnectionDropped();
}

bool reads_any_database(const Caller& caller) {
  for (int index = 0; index < kDatabaseCount; ++index) {
    if (caller.has(Right::read, bucket_of_database(index))) return true;
  }
  return false;
}

void require_rights(const Caller& caller, const Database& selected, const Command& command,
                    const Arguments& arguments) {
  // A Sentinel connection selects no database. Each message is checked when it is delivered.
  const bool subscribes = command.has(kListens) && command.has(kWhileSubscribed);
  if (subscribes && selected.bucket() == bucket_of_database(0) && reads_any_database(caller)) {
    return;
  }
  const std::optional<Right> right = command.right();
  if (right) caller.require(*right, selected.bucket());
  for (int index = 0; right && command.has(kAllDatabases) && index < kDatabaseCount; ++index) {
    const Database other = selected.other(index);
    if (other.exists()) caller.require(*right, other.bucket());
  }
  if (command.uses_data() || arguments.size() < 2) return;
  const Subcommand* subcommand = find_subcommand(command, arguments[1]);
  if (subcommand != nullptr && subcommand->right) caller.require(*subcommand->right, {});
}

/// A missing right to data must fail the whole transaction, not one of its commands.
void admit_to_batch(const Execution& execution, Batch& batch, const Command& command,
                    const Arguments& arguments) {
  if (command.has(kSelects)) {
    const std::int64_t index = parse_integer(arguments[1]).value_or(-1);
    if (index >= 0 && index < kDatabaseCount) batch.database = static_cast<int>(index);
  }
  if (!command.uses_data()) return;
  const Caller& caller = execution.session.caller;
  require_rights(caller, Database(caller, batch.database, execution.pacer), command, arguments);
}

void queue(Batch& batch, const Command* command, Arguments arguments) {
  for (const Bytes& each : arguments) batch.bytes += kBytesOverhead + each.size();
  if (batch.bytes > kRespCommandBytesMax) {
    batch.commands = {};
    throw CommandError("ERR the commands after MULTI exceed 32 MiB");
  }
  batch.commands.push_back({command, std::move(arguments)});
}

/// Counts the commands of one program, which are as many as its replies.
void note_program(Session& session, std::span<const QueuedCommand* const> commands,
                  const ShortList<Bytes>& replies, Instant begun) {
  const Duration took = session.caller.service().now().steady - begun;
  for (std::size_t i = 0; i < replies.size(); ++i) {
    session.server.stats.note_call(*commands[i]->command, took / std::ssize(replies), replies[i]);
  }
  const QueuedCommand& first = *commands.front();
  session.server.slow_log.note(session, *first.command, first.arguments, took, replies.size() - 1);
}

void require_database(const Command& command, const Database& database) {
  if (command.has(kStrongOnly) && database.kind() == DatabaseKind::eventual) {
    throw needs_strong_error("'" + std::string(command.name) + "'");
  }
}

/// An uncreated database may be a bucket with keys of the default policy, which can be read.
bool runs_as_program(const Command& command, DatabaseKind kind) {
  return kind == DatabaseKind::strong ||
         (kind == DatabaseKind::uncreated && command.has(kStrongOnly));
}

Task<> run_on_data(Session& session, const Database& database, const Command& command,
                   std::span<const BytesView> arguments, RespWriter& reply) {
  require_database(command, database);
  if (runs_as_program(command, database.kind())) {
    StrongExecutor executor(session, database, reply.is_resp3);
    const Bytes encoded = co_await executor.run(command, arguments);
    reply.bytes += encoded;
    co_return;
  }
  CallContext context{session.server.runtime, nullptr, true};
  DataExecutor executor(database, command, arguments, reply, &context);
  co_await executor.run();
  if (!context.publications.empty()) co_await publish_everywhere(session, context.publications);
}

/// The replies to the first few commands, which may be the error of their whole program.
Task<ShortList<Bytes>> run_or_refuse(Session& session, const Database& database,
                                     std::span<const QueuedCommand* const> commands) {
  for (;; commands = commands.first(1)) {
    StrongExecutor executor(session, database, session.is_resp3);
    try {
      if (commands.size() == 1) {
        Instant deadline = Instant::far_future();
        std::optional<Bytes> reply = co_await session.server.shared_programs.try_run(
            session, database, *commands.front(), deadline);
        if (reply) {
          ShortList<Bytes> replies;
          replies.push_back(std::move(*reply));
          co_return replies;
        }
        executor.set_deadline(deadline);
      }
      co_return co_await executor.run_some(commands);
    } catch (const RequestFailed& failed) {
      // Such an error may be due to any of the commands, so the first is tried alone.
      const ErrorCode code = failed.error.code;
      const bool is_of_one =
          !failed.in_doubt && (!error_is_retryable(code) || code == ErrorCode::disk_full);
      if (is_of_one && commands.size() > 1) continue;
      const auto is_repeatable = [](const QueuedCommand* it) { return is_queued_idempotent(*it); };
      drop_worker_in_outage(session, failed, std::ranges::all_of(commands, is_repeatable));
      RespWriter refusal;
      refusal.error(error_text(failed, {}));
      co_return ShortList<Bytes>(commands.size(), refusal.bytes);
    }
  }
}

}  // namespace

Task<> execute(Execution execution, const Command* command, Arguments arguments) {
  Session& session = execution.session;
  RespWriter& reply = execution.reply;
  const std::size_t reply_start = reply.bytes.size();
  const Instant begun = session.caller.service().now().steady;
  std::string error;
  bool is_admitted = false;
  bool has_run = false;
  bool is_batch_repeatable = true;
  reply.is_resp3 = session.is_resp3;
  try {
    admit(session, command, arguments);
    if (session.batch && !command->has(kNoQueue)) {
      admit_to_batch(execution, *session.batch, *command, arguments);
      queue(*session.batch, command, std::move(arguments));
      reply.status("QUEUED");
      co_return;
    }
    is_admitted = true;
    if (session.batch) {
      is_batch_repeatable = std::ranges::all_of(session.batch->commands, is_queued_idempotent);
    }
    // The reply to a write must not fail once the write is applied.
    reply.bytes_max = command->has(kWrite) ? SIZE_MAX : kResponseBytesMax;
    const bool is_lookup = command->has(kRead) && command->has_keys();
    const Database database(session.caller, session.database, execution.pacer,
                            is_lookup ? &session.server.lookups : nullptr);
    require_rights(session.caller, database, *command, arguments);
    has_run = true;
    if (command->has(kScript)) co_await attach_script(session, *command, arguments);
    const DatabaseKind kind = command->uses_data() ? database.kind() : DatabaseKind::eventual;
    if (kind != DatabaseKind::eventual && command->has(kBlocking)) {
      session.is_worker = session.is_worker || may_block(*command, views_of(arguments));
    }
    if (kind == DatabaseKind::uncreated) {
      co_await database.settle(command->has(kWrite) && !command->has(kFlushes));
    }
    const bool is_handled = command->has(kHandled) || !runs_as_program(*command, database.kind());
    if (command->code.at_front_end == nullptr ||
        (command->code.on_partition != nullptr && !is_handled)) {
      const ArgumentViews views = views_of(arguments);
      co_await run_on_data(session, database, *command, views, reply);
    } else {
      Call call{session, *command, arguments, database, reply};
      co_await command->code.at_front_end(call);
    }
  } catch (const CommandError& failed) {
    error = failed.what();
  } catch (const RequestFailed& failed) {
    // A repeated blocking command takes another element, which an error would not prevent.
    const bool is_repeatable = command->has(kBlocking) || is_idempotent(*command, arguments);
    drop_worker_in_outage(session, failed, is_repeatable && is_batch_repeatable);
    error = error_text(failed, command->group);
  }
  if (!error.empty()) {
    if (session.batch && !is_admitted) session.batch->has_error = true;
    reply.bytes.resize(reply_start);
    if (reply_start == 0) release(reply.bytes);
    reply.error(error);
  }
  if (!has_run) co_return session.server.stats.note_rejected(command, error);
  const Duration took = session.caller.service().now().steady - begun;
  session.server.stats.note_call(*command, took, BytesView(reply.bytes).substr(reply_start));
  session.server.slow_log.note(session, *command, arguments, took);
}

Task<std::vector<Bytes>> execute_joined(Session& session, Pacer& pacer, const Command& command,
                                        std::span<const Arguments* const> each) {
  const Arguments& first = *each.front();
  std::vector<Bytes> counts;
  counts.reserve(each.size());
  ArgumentViews arguments{"dynakv.joined", first[1], command.name};
  for (const Arguments* own : each) {
    arguments.push_back(counts.emplace_back(std::to_string(own->size() - 2)));
    arguments.insert(arguments.end(), own->begin() + 2, own->end());
  }
  Command joined = *find_operation(arguments);
  joined.flags = command.flags;
  const Database database(session.caller, session.database, pacer);
  const Instant begun = session.caller.service().now().steady;
  std::vector<Bytes> replies;
  RespWriter reply;
  try {
    admit(session, &command, first);
    require_rights(session.caller, database, command, first);
    if (database.kind() != DatabaseKind::eventual) co_return replies;
    DataExecutor executor(database, joined, arguments, reply);
    co_await executor.run();
    for (const BytesView own : bulks_in(reply.bytes)) replies.emplace_back(own);
  } catch (const CommandError&) {
    co_return replies;
  } catch (const RequestFailed& failed) {
    if (!failed.in_doubt) co_return replies;
    reply.bytes.clear();
    reply.error(error_text(failed, command.group));
    replies.assign(each.size(), reply.bytes);
  }
  const Duration took = session.caller.service().now().steady - begun;
  for (const Bytes& own : replies) session.server.stats.note_call(command, took, own);
  session.server.slow_log.note(session, command, first, took, each.size() - 1);
  co_return replies;
}

bool joins_sequence(const Session& session, const Command* command, std::size_t argument_count) {
  return command != nullptr && command->code.on_partition != nullptr && !command->has(kHandled) &&
         !command->has(kBlocking) && command->accepts(argument_count) && !session.batch &&
         !session.is_only_subscribed() && session.is_authenticated() &&
         kind_of_database(session.caller.service(), bucket_of_database(session.database)) ==
             DatabaseKind::strong;
}

Task<std::string> prepare(Session& session, const Database& database, QueuedCommand& queued) {
  const Command& command = *queued.command;
  try {
    require_rights(session.caller, database, command, queued.arguments);
    if (command.has(kScript)) co_await attach_script(session, command, queued.arguments);
  } catch (const CommandError& failed) {
    co_return failed.what();
  } catch (const RequestFailed& failed) {
    co_return error_text(failed, command.group);
  }
  co_return std::string();
}

Task<> execute_sequence(Execution execution, std::vector<QueuedCommand> commands) {
  Session& session = execution.session;
  const Database database(session.caller, session.database, execution.pacer);
  std::vector<const QueuedCommand*> prepared;
  Pacer::Charge charge(execution.pacer);
  for (std::size_t next = 0, bytes = 0; next < commands.size(); bytes = 0) {
    std::string error;
    while (next < commands.size() && error.empty() && bytes < kSequenceScriptBytes) {
      QueuedCommand& queued = commands[next++];
      error = co_await prepare(session, database, queued);
      if (error.empty()) prepared.push_back(&queued);
      if (queued.command->has(kScript)) charge.set(bytes += queued.arguments[1].size());
    }
    for (std::span rest(prepared); !rest.empty();) {
      const Instant begun = session.caller.service().now().steady;
      const ShortList<Bytes> replies = co_await run_or_refuse(session, database, rest);
      note_program(session, rest, replies, begun);
      for (const Bytes& reply : replies) execution.reply.bytes += reply;
      rest = rest.subspan(replies.size());
      if (!rest.empty() || next < commands.size()) co_await execution.pacer.pace();
    }
    for (const QueuedCommand* done : std::exchange(prepared, {})) {
      commands[static_cast<std::size_t>(done - commands.data())].arguments = {};
    }
    if (error.empty()) continue;
    session.server.stats.note_rejected(commands[next - 1].command, error);
    execution.reply.error(error);
  }
}

Task<Bytes> ask(Session& session, const Database& database, ArgumentViews arguments) {
  const Command& command = *find_operation(arguments);
  if (const auto right = command.right()) session.caller.require(*right, database.bucket());
  if (database.kind() == DatabaseKind::uncreated) co_await database.settle(command.has(kWrite));
  RespWriter reply;
  reply.bytes_max = command.has(kWrite) ? SIZE_MAX : kResponseBytesMax;
  co_await run_on_data(session, database, command, arguments, reply);
  if (reply.bytes.starts_with('-'))
    throw CommandError(reply.bytes.substr(1, reply.bytes.size() - 3));
  co_return std::move(reply.bytes);
}

ArgumentViews bulks_in(BytesView reply) {
  ArgumentViews bulks;
  for (std::size_t end = 0; (end = reply.find("\r\n")) != BytesView::npos;) {
    const std::int64_t size =
        reply.starts_with('$') ? integer_argument(reply.substr(1, end - 1)) : -1;
    reply = reply.substr(end + 2);
    if (size < 0) continue;
    bulks.push_back(reply.substr(0, static_cast<std::size_t>(size)));
    reply = reply.substr(bulks.back().size() + 2);
  }
  return bulks;
}

}  // namespace dynakv::resp
