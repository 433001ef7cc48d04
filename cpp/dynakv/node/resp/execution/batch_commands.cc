// MULTI, EXEC, DISCARD and WATCH.
//
// In a strong database, the data commands of a batch are one program. Its other commands run
// afterwards, and a command that reaches another database divides it into several programs.
#include <algorithm>
#include <string>
#include <utility>

#include "dynakv/node/resp/connection/handlers.h"
#include "dynakv/node/resp/execution/commands.h"
#include "dynakv/node/resp/execution/strong_executor.h"

namespace dynakv::resp {
namespace {

constexpr std::size_t kWatchedKeyBytes = 96;

bool leaves_database(const QueuedCommand& queued, int database) {
  const Command& command = *queued.command;
  if (command.has(kSelects)) return queued.arguments[1] != std::to_string(database);
  if (command.has(kDatabaseOption)) {
    return std::any_of(queued.arguments.begin() + 3, queued.arguments.end(),
                       [](const Bytes& word) { return is_keyword(word, "db"); });
  }
  return command.has(kOtherDatabase);
}

bool is_in_program(const Command& command) {
  return command.code.on_partition != nullptr && command.uses_data();
}

/// Runs the commands of one EXEC. Client libraries raise the first error of its reply for the whole
/// batch, so TRYAGAIN appears only if the batch has changed nothing.
class BatchRunner {
 public:
  BatchRunner(Call& call, const Watches& watches)
      : execution_{call.session, call.pacer(), call.reply}, watches_(watches) {}

  /// False, with nothing run, if a watched key has changed.
  Task<bool> run(std::span<QueuedCommand> rest) {
    for (int index = 0; index < kDatabaseCount && !watches_.keys.empty(); ++index) {
      if (index == session_.database) continue;
      const Database other(session_.caller, index, execution_.pacer);
      StrongExecutor executor(session_, other, false);
      const auto checked = co_await executor.run_all({}, watches_);
      if (!checked) co_return false;
    }
    do {
      const auto end = std::ranges::find_if(rest, [this](const QueuedCommand& each) {
        return leaves_database(each, session_.database);
      });
      const std::span<QueuedCommand> part(rest.begin(), end);
      const bool has_run = co_await run_part(part);
      if (!has_run) co_return false;
      is_first_part_ = false;
      rest = rest.subspan(part.size());
      if (rest.empty()) break;
      co_await run_alone(rest.front());
      rest = rest.subspan(1);
    } while (!rest.empty());
    co_return true;
  }

 private:
  Task<bool> run_part(std::span<QueuedCommand> part) {
    const Database database(session_.caller, session_.database, execution_.pacer);
    std::vector<std::string> errors(part.size());
    std::optional<ShortList<Bytes>> replies;
    if (database.kind() != DatabaseKind::eventual && !is_given_up_) {
      try {
        const bool is_program = co_await takes_program(database, part);
        if (is_program) {
          replies = co_await run_program(database, part, errors);
          if (!replies) co_return false;
        }
      } catch (const RequestFailed& failed) {
        if (is_first_part_) throw;
        is_given_up_ = !has_written_ && !failed.in_doubt;
        std::ranges::fill(errors, error_text(RequestFailed(failed.error, !is_given_up_), {}));
      }
    }
    std::size_t reply_count = 0;
    for (std::size_t i = 0; i < part.size(); ++i) {
      if (!errors[i].empty()) {
        execution_.reply.error(errors[i]);
        session_.server.stats.note_rejected(part[i].command, errors[i]);
      } else if (replies && is_in_program(*part[i].command)) {
        session_.server.stats.note_call(*part[i].command, {}, (*replies)[reply_count]);
        execution_.reply.bytes += (*replies)[reply_count++];
        has_written_ = has_written_ || part[i].command->has(kWrite);
        if (part[i].command->has(kAllDatabases)) co_await flush_others(database);
      } else {
        co_await run_alone(part[i]);
      }
    }
    co_return true;
  }

  /// False if the database turns out to be no strong one.
  Task<bool> takes_program(const Database& database, std::span<QueuedCommand> part) const {
    const auto writes = [](const QueuedCommand& each) { return each.command->has(kWrite); };
    if (database.kind() == DatabaseKind::uncreated)
      co_await database.settle(std::ranges::any_of(part, writes));
    // A program would not see the keys that the bucket has under the default policy.
    if (database.kind() == DatabaseKind::uncreated) {
      const bool holds_keys = co_await session_.caller.holds_keys(database.bucket());
      if (holds_keys && database.kind() == DatabaseKind::uncreated) co_return false;
    }
    co_return database.kind() != DatabaseKind::eventual;
  }

  /// Nothing after a conflict.
  Task<std::optional<ShortList<Bytes>>> run_program(const Database& database,
                                                    std::span<QueuedCommand> part,
                                                    std::vector<std::string>& errors) {
    std::vector<const QueuedCommand*> sent;
    for (std::size_t i = 0; i < part.size(); ++i) {
      if (!is_in_program(*part[i].command)) continue;
      errors[i] = co_await prepare(session_, database, part[i]);
      if (errors[i].empty()) sent.push_back(&part[i]);
      script_bytes_ += part[i].command->has(kScript) ? part[i].arguments[1].size() : 0;
      if (script_bytes_ > kValueBytesHardMax) {
        throw RequestFailed(ErrorCode::value_too_large, "the scripts after MULTI exceed 16 MiB");
      }
      co_await execution_.pacer.pace();
    }
    StrongExecutor executor(session_, database, session_.is_resp3);
    const Watches none;
    const Watches& checked = is_first_part_ ? watches_ : none;
    co_return co_await executor.run_all(sent, checked);
  }

  Task<> flush_others(const Database& database) {
    try {
      co_await flush_other_databases(session_, database);
    } catch (const RequestFailed& failed) {
      throw RequestFailed(failed.error, true);
    }
  }

  Task<> run_alone(QueuedCommand& queued) {
    constexpr BytesView kTryAgain = "-TRYAGAIN ";
    co_await execution_.pacer.pace();
    RespWriter& reply = execution_.reply;
    const std::size_t start = reply.bytes.size();
    if (is_given_up_ || start > kResponseBytesMax) {
      reply.error(is_given_up_ ? "TRYAGAIN not run" : "ERR not run: the reply exceeds 64 MiB");
      co_return;
    }
    co_await execute(execution_, queued.command, std::move(queued.arguments));
    const BytesView result = BytesView(reply.bytes).substr(start);
    if (!result.starts_with(kTryAgain)) {
      const bool is_refused = result.starts_with('-') && !result.starts_with("-INDOUBT");
      has_written_ = has_written_ || (queued.command->has(kWrite) && !is_refused);
    } else if (has_written_) {
      reply.bytes.replace(start, kTryAgain.size(),
                          "-INDOUBT earlier writes after MULTI have run, but not this command: ");
    } else {
      is_given_up_ = true;
    }
  }

  Execution execution_;
  Session& session_ = execution_.session;
  const Watches& watches_;
  std::size_t script_bytes_ = 0;
  bool is_first_part_ = true;
  bool has_written_ = false;
  bool is_given_up_ = false;
};

}  // namespace

Task<> multi(Call& call) {
  if (call.session.batch) throw CommandError("ERR MULTI calls can not be nested");
  call.session.batch = Batch{call.session.database};
  call.reply.ok();
  co_return;
}

Task<> exec(Call& call) {
  if (!call.session.batch) throw CommandError("ERR EXEC without MULTI");
  Batch batch = std::move(*call.session.batch);
  call.session.batch.reset();
  const Watches watches = std::exchange(call.session.watches, {});
  if (batch.has_error) {
    throw CommandError("EXECABORT Transaction discarded because of previous errors.");
  }
  call.reply.array(batch.commands.size());
  const Pacer::Charge charge(call.pacer(), batch.bytes + watches.bytes);
  BatchRunner runner(call, watches);
  if (!watches.has_failed) {
    const bool has_run = co_await runner.run(batch.commands);
    if (has_run) co_return;
  }
  call.reply.bytes.clear();
  call.reply.null_array();
}

Task<> discard(Call& call) {
  if (!call.session.batch) throw CommandError("ERR DISCARD without MULTI");
  call.session.batch.reset();
  return unwatch(call);
}

Task<> watch(Call& call) {
  Session& session = call.session;
  if (session.batch) throw CommandError("ERR WATCH inside MULTI is not allowed");
  Watches& watches = session.watches;
  // A client that ignores an error here must not get a transaction without its check.
  const bool had_failed =
      std::exchange(watches.has_failed, call.database.kind() != DatabaseKind::eventual);
  if (watches.keys.size() + call.from(1).size() > kWatchedKeyCountMax) {
    throw CommandError("ERR a connection can watch 10,000 keys");
  }
  const Bytes reply = co_await ask(session, call.database, views_of(call.arguments));
  const ArgumentViews versions = bulks_in(reply);
  for (std::size_t i = 0; i < versions.size(); ++i) {
    const Bytes& key = call.arguments.at(i + 1);
    const strong::KeyVersion version{versions[i].starts_with('+'),
                                     strong::from_sortable(versions[i].substr(1))};
    if (watches.keys.try_emplace({session.database, key}, version).second) {
      watches.bytes += kWatchedKeyBytes + key.size();
    }
  }
  watches.has_failed = had_failed;
  call.reply.ok();
}

Task<> unwatch(Call& call) {
  call.session.watches = {};
  call.reply.ok();
  co_return;
}

}  // namespace dynakv::resp
