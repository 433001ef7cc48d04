// Commands that concern the connection, and batches.
#include <algorithm>
#include <string>
#include <utility>

#include "dynakv/adapters/openssl/openssl_digest.h"
#include "dynakv/node/resp/commands.h"
#include "dynakv/node/resp/handlers.h"

namespace dynakv::resp {
namespace {

constexpr std::size_t kClientNameBytesMax = 256;

void log_in(Session& session, BytesView user, BytesView password) {
  // Without TLS there are no users. Redis's default user then accepts any password.
  if (!session.is_encrypted && user == "default") return;
  ClientProof proof{session.caller.proof.names, Bytes(user), sha256(password)};
  if (!session.is_encrypted || user.empty() ||
      !check_proof(session.caller.service().layout(), proof)) {
    throw CommandError("WRONGPASS invalid username-password pair or user is disabled.");
  }
  session.caller.proof = std::move(proof);
}

void set_client_name(Session& session, const Bytes& name) {
  if (std::ranges::any_of(name, [](char c) { return c < '!' || c > '~'; })) {
    throw CommandError("ERR Client names cannot contain spaces, newlines or special characters.");
  }
  if (name.size() > kClientNameBytesMax) {
    throw CommandError("ERR Client names cannot be longer than 256 bytes.");
  }
  session.name = name;
}

std::string describe_client(const Session& session, Instant now) {
  const Bytes& user = session.caller.proof.user;
  std::string shown_user = user.empty() ? "default" : printable(user);
  std::ranges::replace(shown_user, ' ', '_');
  return "id=" + std::to_string(session.id) + " addr=" + session.address + " name=" + session.name +
         " age=" + std::to_string((now - session.connected_at).milliseconds() / 1000) +
         " db=" + std::to_string(session.database) + " user=" + shown_user +
         " resp=" + (session.is_resp3 ? "3" : "2") + "\n";
}

}  // namespace

Task<> ping(Call& call) {
  if (call.arguments.size() > 2) throw arity_error(call.name);
  if (call.arguments.size() == 2) {
    call.reply.bulk(call.arguments[1]);
  } else {
    call.reply.status("PONG");
  }
  co_return;
}

Task<> echo(Call& call) {
  call.reply.bulk(call.arguments[1]);
  co_return;
}

Task<> hello(Call& call) {
  Session& session = call.session;
  const Arguments& arguments = call.arguments;
  std::int64_t version = session.is_resp3 ? 3 : 2;
  if (arguments.size() > 1) {
    version =
        integer_argument(arguments[1], "ERR Protocol version is not an integer or out of range");
    if (version != 2 && version != 3) throw CommandError("NOPROTO unsupported protocol version");
  }
  const Bytes* name = nullptr;
  for (std::size_t i = 2; i < arguments.size(); ++i) {
    if (is_keyword(arguments[i], "auth") && i + 2 < arguments.size()) {
      log_in(session, arguments[i + 1], arguments[i + 2]);
      i += 2;
    } else if (is_keyword(arguments[i], "setname") && i + 1 < arguments.size()) {
      name = &arguments[++i];
    } else {
      throw CommandError("ERR Syntax error in HELLO option '" + printable(arguments[i]) + "'");
    }
  }
  if (!session.is_authenticated()) {
    throw CommandError(
        "NOAUTH HELLO must be called with the client already authenticated; use "
        "HELLO <proto> AUTH <user> <pass>");
  }
  if (name != nullptr) set_client_name(session, *name);
  RespWriter& reply = call.reply;
  reply.is_resp3 = session.is_resp3 = version == 3;
  reply.map(7);
  for (const char* word : {"server", "redis", "version", kRedisVersion, "proto"}) reply.bulk(word);
  reply.integer(version);
  reply.bulk("id");
  reply.count(session.id);
  for (const char* word : {"mode", "standalone", "role", "master", "modules"}) reply.bulk(word);
  reply.array(0);
  co_return;
}

Task<> auth(Call& call) {
  call.limit_arguments(3);
  const bool has_user = call.arguments.size() == 3;
  if (!has_user && !call.session.is_encrypted) {
    throw CommandError(
        "ERR AUTH <password> called without any password configured for the default "
        "user. Are you sure your configuration is correct?");
  }
  log_in(call.session, has_user ? BytesView(call.arguments[1]) : "default", call.arguments.back());
  call.reply.ok();
  co_return;
}

Task<> select_database(Call& call) {
  call.session.database = database_argument(call.arguments[1]);
  call.reply.ok();
  co_return;
}

Task<> quit(Call& call) {
  call.session.is_closing = true;
  call.reply.ok();
  co_return;
}

Task<> reset(Call& call) {
  Session& session = call.session;
  session.batch.reset();
  session.database = 0;
  session.is_resp3 = false;
  session.name.clear();
  session.caller.proof.user.clear();
  session.caller.proof.password_digest.clear();
  call.reply.status("RESET");
  co_return;
}

Task<> client(Call& call) {
  Session& session = call.session;
  const Instant now = session.caller.service().now().steady;
  if (is_subcommand(call, "id", 2, 2)) {
    call.reply.count(session.id);
  } else if (is_subcommand(call, "getname", 2, 2)) {
    call.reply.bulk_or_null(session.name.empty() ? std::nullopt : std::optional(session.name));
  } else if (is_subcommand(call, "setname", 3, 3)) {
    set_client_name(session, call.arguments[2]);
    call.reply.ok();
  } else if (is_subcommand(call, "setinfo", 4, 4) || is_subcommand(call, "no-evict", 3, 3)) {
    call.reply.ok();
  } else if (is_subcommand(call, "info", 2, 2)) {
    call.reply.verbatim(describe_client(session, now));
  } else if (is_subcommand(call, "list", 2, 2)) {
    session.caller.require(Right::admin, {});
    std::string lines;
    for (const auto& [id, other] : session.server.sessions) lines += describe_client(*other, now);
    call.reply.verbatim(lines);
  } else {
    throw unknown_subcommand(call);
  }
  co_return;
}

Task<> multi(Call& call) {
  if (call.session.batch) throw CommandError("ERR MULTI calls can not be nested");
  call.session.batch = Batch{};
  call.reply.ok();
  co_return;
}

Task<> exec(Call& call) {
  if (!call.session.batch) throw CommandError("ERR EXEC without MULTI");
  Batch batch = std::move(*call.session.batch);
  call.session.batch.reset();
  if (batch.has_error) {
    throw CommandError("EXECABORT Transaction discarded because of previous errors.");
  }
  call.reply.array(batch.commands.size());
  for (Arguments& arguments : batch.commands) {
    const Command* queued = find_command(arguments.front());
    co_await execute(call.session, queued, std::move(arguments), call.reply);
  }
}

Task<> discard(Call& call) {
  if (!call.session.batch) throw CommandError("ERR DISCARD without MULTI");
  call.session.batch.reset();
  call.reply.ok();
  co_return;
}

}  // namespace dynakv::resp
