// SCRIPT, and how EVAL and EVALSHA find their script.
//
// Some clients load a script once and then use it through any node, also inside pipelines, where
// they cannot recover from NOSCRIPT. So SCRIPT LOAD tells the other members, and a node that lacks
// a script asks them.
#include <string>
#include <utility>

#include "dynakv/adapters/openssl/openssl_digest.h"
#include "dynakv/node/resp/connection/handlers.h"
#include "dynakv/node/resp/connection/peer_requests.h"
#include "dynakv/node/resp/scripts/script_header.h"

namespace dynakv::resp {
namespace {

/// Of one SCRIPT EXISTS, each of which may cost a round trip.
constexpr std::size_t kAskedDigestCountMax = 1024;

void require_scripts(const Session& session) {
  if (session.server.runtime.script_timeout == Duration{}) throw CommandError(kScriptsAreOff);
}

/// Throws unless it compiles. Returns its digest.
Bytes load_script(Server& server, BytesView source) {
  Bytes digest = sha1_hex(source);
  if (server.scripts.find(digest) != nullptr) return digest;
  const ScriptLimits limits{server.runtime.blocking_script_timeout(), kScriptBytesMax,
                            kScriptBytesMax};
  if (const auto error = server.runtime.lua.check(ScriptHeader(source).body, limits)) {
    throw CommandError(*error);
  }
  return server.scripts.add(source);
}

Task<const Bytes*> find_script(Server& server, Bytes digest) {
  if (digest.size() == kScriptDigestBytes && server.scripts.find(digest) == nullptr) {
    const Bytes request = peer_request(PeerRequest::find_script, digest);
    const std::vector<Bytes> answers = co_await server.context.service.peers().ask_all(request);
    if (!answers.empty()) server.scripts.add(BytesView(answers.front()).substr(kScriptDigestBytes));
  }
  co_return server.scripts.find(digest);
}

Task<> tell_peers(Call& call, PeerRequest kind, BytesView content) {
  const Bytes request = peer_request(kind, content);
  co_await call.session.caller.service().peers().ask_all(request);
}

}  // namespace

Task<> attach_script(Session& session, const Command& command, Arguments& arguments) {
  require_scripts(session);
  script_key_count(arguments[2], arguments.size() - 3);
  if (!command.has(kByDigest)) {
    arguments[1].insert(0, load_script(session.server, arguments[1]));
    co_return;
  }
  const Bytes* script = co_await find_script(session.server, lower_case(arguments[1]));
  if (script == nullptr) throw CommandError("NOSCRIPT No matching script. Please use EVAL.");
  arguments[1] = *script;
}

Task<> script(Call& call) {
  Server& server = call.session.server;
  require_scripts(call.session);
  if (is_subcommand(call, "load", 3, 3)) {
    call.reply.bulk(load_script(server, call.arguments[2]));
    co_await tell_peers(call, PeerRequest::load_script, call.arguments[2]);
  } else if (is_subcommand(call, "exists", 3, 2 + kAskedDigestCountMax)) {
    call.reply.array(call.from(2).size());
    for (const Bytes& digest : call.from(2)) {
      const Bytes* found = co_await find_script(server, lower_case(digest));
      call.reply.integer(found != nullptr ? 1 : 0);
      co_await call.pacer().pace();
    }
  } else if (is_keyword(call.arguments[1], "flush")) {
    if (!are_flush_options(views_of(call.from(2)))) {
      throw CommandError("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
    }
    server.scripts.clear();
    co_await tell_peers(call, PeerRequest::flush_scripts, {});
    call.reply.ok();
  } else if (is_subcommand(call, "kill", 2, 2)) {
    throw CommandError("NOTBUSY No scripts in execution right now.");
  } else {
    throw unknown_subcommand(call);
  }
}

}  // namespace dynakv::resp
