// Commands that concern the connection.
#include <algorithm>
#include <string>
#include <utility>

#include "dynakv/adapters/openssl/openssl_digest.h"
#include "dynakv/node/resp/connection/handlers.h"

namespace dynakv::resp {
namespace {

/// Doubles with each failed login of a connection.
constexpr Duration kLoginDelayFirst = milliseconds(100);
constexpr int kLoginDelayDoublings = 5;
/// Far longer than any generated password. Longer ones are not hashed.
constexpr std::size_t kHashedPasswordBytesMax = 4096;

Task<> log_in(Call& call, BytesView user, BytesView password) {
  Session& session = call.session;
  // Without TLS there are no users. Redis's default user then accepts any password.
  if (!session.is_encrypted && user == "default") co_return;
  if (session.is_encrypted && !user.empty() && password.size() <= kHashedPasswordBytesMax) {
    ClientProof proof{session.caller.proof.names, Bytes(user), sha256(password)};
    if (check_proof(session.caller.service().layout(), proof)) {
      session.caller.proof = std::move(proof);
      co_return;
    }
  }
  session.server.context.problems.handle_login_failed(session.address);
  session.delayed_until = session.caller.service().now().steady +
                          kLoginDelayFirst * (std::int64_t{1} << session.failed_login_count);
  session.failed_login_count = std::min(session.failed_login_count + 1, kLoginDelayDoublings);
  co_await call.pacer().pace();
  throw CommandError("WRONGPASS invalid username-password pair or user is disabled.");
}

}  // namespace

Task<> ping(Call& call) {
  if (call.arguments.size() > 2) throw arity_error(call.command.name);
  if (call.session.is_only_subscribed()) {
    call.reply.array(2);
    call.reply.bulk("pong");
    call.reply.bulk(call.arguments.size() == 2 ? call.arguments[1] : "");
  } else if (call.arguments.size() == 2) {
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
      co_await log_in(call, arguments[i + 1], arguments[i + 2]);
      co_await call.pacer().pace();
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
  const BytesView user = has_user ? BytesView(call.arguments[1]) : "default";
  co_await log_in(call, user, call.arguments.back());
  call.reply.ok();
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
  session.watches = {};
  session.server.broker.leave(session.subscriber);
  session.database = 0;
  session.is_resp3 = false;
  session.name.clear();
  session.caller.proof.user.clear();
  session.caller.proof.password_digest.clear();
  call.reply.status("RESET");
  co_return;
}

Task<> acknowledge(Call& call) {
  call.reply.ok();
  co_return;
}

}  // namespace dynakv::resp
