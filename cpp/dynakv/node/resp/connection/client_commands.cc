// CLIENT and its subcommands.
#include <algorithm>
#include <string>

#include "dynakv/node/resp/connection/handlers.h"
#include "dynakv/node/resp/execution/strong_executor.h"

namespace dynakv::resp {
namespace {

constexpr std::size_t kClientNameBytesMax = 256;

std::string describe_client(const Session& session, Instant now) {
  const Bytes& user = session.caller.proof.user;
  std::string shown_user = user.empty() ? "default" : printable(user);
  std::ranges::replace(shown_user, ' ', '_');
  return "id=" + std::to_string(session.id) + " addr=" + session.address + " name=" + session.name +
         " age=" + std::to_string((now - session.connected_at).milliseconds() / 1000) + " flags=" +
         (session.wait                     ? "b"
          : session.subscriber.count() > 0 ? "P"
          : session.batch                  ? "x"
                                           : "N") +
         " db=" + std::to_string(session.database) +
         " sub=" + std::to_string(session.subscriber.names(SubscriptionKind::channel).size()) +
         " psub=" + std::to_string(session.subscriber.names(SubscriptionKind::pattern).size()) +
         " user=" + shown_user + " resp=" + (session.is_resp3 ? "3" : "2") + "\n";
}

bool has_client_type(const Session& session, BytesView type) {
  if (is_keyword(type, session.subscriber.count() > 0 ? "pubsub" : "normal")) return true;
  for (const BytesView other : {"master", "replica", "slave", "pubsub", "normal"}) {
    if (is_keyword(type, other)) return false;
  }
  throw CommandError("ERR Unknown client type '" + printable(type) + "'");
}

std::vector<std::uint64_t> selected_clients(const Call& call) {
  const auto filter = call.from(2);
  std::vector<std::uint64_t> ids;
  if (filter.size() > 1 && is_keyword(filter[0], "id")) {
    for (const Bytes& id : filter.subspan(1)) {
      ids.push_back(static_cast<std::uint64_t>(integer_argument(id, "ERR Invalid client ID")));
    }
    return ids;
  }
  const bool has_type = filter.size() == 2 && is_keyword(filter[0], "type");
  if (!filter.empty() && !has_type) throw CommandError(kSyntaxError);
  for (const auto& [id, session] : call.session.server.sessions) {
    if (!has_type || has_client_type(*session, filter[1])) ids.push_back(id);
  }
  return ids;
}

Task<> list_clients(Call& call) {
  const auto& sessions = call.session.server.sessions;
  const std::vector<std::uint64_t> ids = selected_clients(call);
  std::string lines;
  Pacer::Charge charge(call.pacer());
  for (const std::uint64_t id : ids) {
    const auto found = sessions.find(id);
    if (found == sessions.end()) continue;
    lines += describe_client(*found->second, call.session.caller.service().now().steady);
    if (lines.size() > kResponseBytesMax) break;  // the writer refuses it
    charge.set(lines.size());
    co_await call.pacer().pace();
  }
  call.reply.verbatim(lines);
}

void unblock_client(Call& call) {
  const bool is_error = call.arguments.size() == 4 && is_keyword(call.arguments[3], "error");
  if (call.arguments.size() == 4 && !is_error && !is_keyword(call.arguments[3], "timeout")) {
    throw CommandError("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
  }
  const auto& sessions = call.session.server.sessions;
  const auto found = sessions.find(static_cast<std::uint64_t>(integer_argument(call.arguments[2])));
  const bool is_blocked = found != sessions.end() && found->second->wait.has_value();
  if (is_blocked) end_wait(*found->second, is_error ? WaitEnd::error : WaitEnd::timeout);
  call.reply.integer(is_blocked ? 1 : 0);
}

/// Whether the subcommand asks for what holds anyway.
bool changes_nothing(const Call& call) {
  const auto sets = [&call](BytesView name, BytesView value) {
    return call.arguments.size() == 3 && is_keyword(call.arguments[1], name) &&
           is_keyword(call.arguments[2], value);
  };
  return is_subcommand(call, "setinfo", 4, 4) || is_subcommand(call, "no-evict", 3, 3) ||
         is_subcommand(call, "no-touch", 3, 3) || is_subcommand(call, "unpause", 2, 2) ||
         sets("reply", "on") || sets("tracking", "off");
}

}  // namespace

void set_client_name(Session& session, const Bytes& name) {
  if (std::ranges::any_of(name, [](char c) { return c < '!' || c > '~'; })) {
    throw CommandError("ERR Client names cannot contain spaces, newlines or special characters.");
  }
  if (name.size() > kClientNameBytesMax) {
    throw CommandError("ERR Client names cannot be longer than 256 bytes.");
  }
  session.name = name;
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
  } else if (changes_nothing(call)) {
    call.reply.ok();
  } else if (is_subcommand(call, "getredir", 2, 2)) {
    call.reply.integer(-1);  // tracking is off
  } else if (is_subcommand(call, "info", 2, 2)) {
    call.reply.verbatim(describe_client(session, now));
  } else if (is_subcommand(call, "unblock", 3, 4)) {
    unblock_client(call);
  } else if (is_keyword(call.arguments[1], "list")) {
    co_await list_clients(call);
  } else {
    throw unknown_subcommand(call);
  }
}

}  // namespace dynakv::resp
