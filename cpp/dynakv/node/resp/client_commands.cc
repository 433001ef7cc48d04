// CLIENT and its subcommands.
#include <algorithm>
#include <string>

#include "dynakv/node/resp/handlers.h"

namespace dynakv::resp {
namespace {

constexpr std::size_t kClientNameBytesMax = 256;

std::string describe_client(const Session& session, Instant now) {
  const Bytes& user = session.caller.proof.user;
  std::string shown_user = user.empty() ? "default" : printable(user);
  std::ranges::replace(shown_user, ' ', '_');
  return "id=" + std::to_string(session.id) + " addr=" + session.address + " name=" + session.name +
         " age=" + std::to_string((now - session.connected_at).milliseconds() / 1000) +
         " db=" + std::to_string(session.database) + " user=" + shown_user +
         " resp=" + (session.is_resp3 ? "3" : "2") + "\n";
}

/// Every connection has the type `normal`.
bool is_own_client_type(BytesView type) {
  if (is_keyword(type, "normal")) return true;
  for (const BytesView other : {"master", "replica", "slave", "pubsub"}) {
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
  if (has_type && !is_own_client_type(filter[1])) return ids;
  for (const auto& each : call.session.server.sessions) ids.push_back(each.first);
  return ids;
}

Task<> list_clients(Call& call) {
  call.session.caller.require(Right::admin, {});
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
  } else if (is_keyword(call.arguments[1], "list")) {
    co_await list_clients(call);
  } else {
    throw unknown_subcommand(call);
  }
}

}  // namespace dynakv::resp
