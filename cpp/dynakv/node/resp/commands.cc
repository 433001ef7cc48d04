#include "dynakv/node/resp/commands.h"

#include <string>
#include <utility>

#include "dynakv/node/resp/arguments.h"
#include "dynakv/node/resp/data_executor.h"
#include "dynakv/node/resp/resp_parser.h"

namespace dynakv::resp {
namespace {

constexpr std::size_t kShownBytesMax = 128;
constexpr std::size_t kSlowCommandCountMax = 128;
/// Redis's default, for a node without `slow_request`.
constexpr Duration kSlowCommandTime = milliseconds(10);

CommandError unknown_command(const Arguments& arguments) {
  const std::string name = printable(arguments.front(), kShownBytesMax);
  for (const auto& [names, reason] : refused_commands()) {
    const bool is_listed =
        (" " + std::string(names) + " ").find(" " + lower_case(name) + " ") != std::string::npos;
    if (!is_listed) continue;
    // Clients fall back to other commands if the text begins like this.
    return CommandError("ERR unknown command '" + name + "': " + std::string(reason));
  }
  std::string shown;
  for (std::size_t i = 1; i < arguments.size() && shown.size() < kShownBytesMax; ++i) {
    shown += "'" + printable(arguments[i], kShownBytesMax - shown.size()) + "' ";
  }
  return CommandError("ERR unknown command '" + name + "', with args beginning with: " + shown);
}

std::string error_text(const RequestFailed& failed, const Command* command) {
  const auto& [code, message] = failed.error;
  if (failed.in_doubt) return "INDOUBT " + message;
  switch (code) {
    case ErrorCode::wrong_type:
      return kWrongType;
    case ErrorCode::not_an_integer:
      return command->group == "hashes" ? "ERR hash value is not an integer" : kNotAnInteger;
    case ErrorCode::overflow:
      return "ERR increment or decrement would overflow";
    case ErrorCode::auth:
      return "NOPERM " + message;
    default:
      return (error_is_retryable(code) ? "TRYAGAIN " : "ERR ") + message;
  }
}

void admit(const Session& session, const Command* command, const Arguments& arguments) {
  if (command == nullptr) throw unknown_command(arguments);
  if (!command->accepts(arguments.size())) throw arity_error(command->name);
  if (command->has(kNoAuth)) return;
  if (!session.is_authenticated()) throw CommandError("NOAUTH Authentication required.");
  // The password may have been changed, or the user removed.
  if (!session.caller.proof.user.empty()) {
    value_or_throw(session.caller.service().check_right(session.caller.proof, {}));
  }
}

void queue(Batch& batch, Arguments arguments) {
  for (const Bytes& each : arguments) batch.bytes += sizeof(Bytes) + each.size();
  if (batch.bytes > kRespCommandBytesMax) {
    batch.commands = {};
    throw CommandError("ERR the commands after MULTI exceed 32 MiB");
  }
  batch.commands.push_back(std::move(arguments));
}

void note_duration(Server& server, const Command& command, Instant begun) {
  const Now now = server.context.service.now();
  const Duration configured = server.context.options.slow_request;
  if (now.steady - begun < (configured > Duration{} ? configured : kSlowCommandTime)) return;
  server.slow_commands.push_front(
      {server.slow_command_count++, now.wall, now.steady - begun, command.name});
  if (server.slow_commands.size() > kSlowCommandCountMax) server.slow_commands.pop_back();
}

}  // namespace

Task<> execute(Execution execution, const Command* command, Arguments arguments) {
  Session& session = execution.session;
  RespWriter& reply = execution.reply;
  const std::size_t reply_start = reply.bytes.size();
  const Instant begun = session.caller.service().now().steady;
  std::string error;
  bool has_run = false;
  reply.is_resp3 = session.is_resp3;
  try {
    admit(session, command, arguments);
    if (session.batch && !command->has(kNoQueue)) {
      queue(*session.batch, std::move(arguments));
      reply.status("QUEUED");
      co_return;
    }
    has_run = true;
    ++session.server.commands;
    // The reply to a write must not fail once the write is applied.
    reply.bytes_max = command->has(kWrite) ? SIZE_MAX : kResponseBytesMax;
    const bool is_lookup = command->has(kRead) && command->has_keys();
    const Database database(session.caller, session.database, execution.pacer,
                            is_lookup ? &session.server.lookups : nullptr);
    if (const auto right = command->right()) session.caller.require(*right, database.bucket());
    if (command->code.on_partition != nullptr) {
      const ArgumentViews views = views_of(arguments);
      DataExecutor executor(database, *command, views, reply);
      co_await executor.run();
    } else {
      Call call{session, command->name, arguments, database, reply};
      co_await command->code.at_front_end(call);
    }
  } catch (const CommandError& failed) {
    error = failed.what();
  } catch (const RequestFailed& failed) {
    error = error_text(failed, command);
  }
  if (has_run) note_duration(session.server, *command, begun);
  if (error.empty()) co_return;
  if (session.batch && !has_run) session.batch->has_error = true;
  ++session.server.errors;
  reply.bytes.resize(reply_start);
  if (reply_start == 0) release(reply.bytes);
  reply.error(error);
}

}  // namespace dynakv::resp
