// CLIENT and its subcommands.
#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "dynakv/node/resp/connection/client_filter.h"
#include "dynakv/node/resp/connection/handlers.h"
#include "dynakv/node/resp/connection/peer_requests.h"

namespace dynakv::resp {
namespace {

constexpr std::size_t kClientNameBytesMax = 256;

/// Holds Server::is_listing_clients.
struct ListingTurn {
  explicit ListingTurn(Server& server) : is_taken(server.is_listing_clients) { is_taken = true; }
  ListingTurn(const ListingTurn&) = delete;
  ListingTurn& operator=(const ListingTurn&) = delete;
  ~ListingTurn() { is_taken = false; }

  bool& is_taken;
};

Bytes client_type_argument(BytesView type) {
  for (const BytesView known : {"master", "replica", "slave", "pubsub", "normal"}) {
    if (is_keyword(type, known)) return Bytes(known);
  }
  throw CommandError("ERR Unknown client type '" + printable(type) + "'");
}

Task<std::vector<Bytes>> act_everywhere(Call& call, ClientAction action,
                                        const ClientFilter& filter) {
  return ask_everywhere(call.session.server,
                        peer_request(PeerRequest::clients, encode_client_request(action, filter)));
}

Task<std::size_t> count_acted_on(Call& call, ClientAction action, const ClientFilter& filter) {
  const std::vector<Bytes> answers = co_await act_everywhere(call, action, filter);
  std::size_t count = 0;
  for (const Bytes& answer : answers) {
    for (ByteReader in(answer); in.ok() && !in.at_end(); in.varint()) ++count;
  }
  co_return count;
}

Task<std::vector<Bytes>> collect_clients(Call& call, const ClientFilter& filter) {
  Server& server = call.session.server;
  while (server.is_listing_clients) {
    co_await server.context.service.pause(milliseconds(2));
    co_await call.pacer().pace();
  }
  const ListingTurn turn(server);
  co_return co_await act_everywhere(call, ClientAction::list, filter);
}

Task<> list_clients(Call& call) {
  const auto words = call.from(2);
  ClientFilter filter;
  std::vector<std::uint64_t> ids;
  if (words.size() > 1 && is_keyword(words[0], "id")) {
    for (const Bytes& id : words.subspan(1)) {
      ids.push_back(static_cast<std::uint64_t>(integer_argument(id, "ERR Invalid client ID")));
    }
    if (ids.size() == 1) filter.id = ids.front();
  } else if (words.size() == 2 && is_keyword(words[0], "type")) {
    filter.type = client_type_argument(words[1]);
  } else if (!words.empty()) {
    throw CommandError(kSyntaxError);
  }
  const std::vector<Bytes> answers = co_await collect_clients(call, filter);
  std::size_t answer_bytes = 0;
  for (const Bytes& answer : answers) answer_bytes += answer.size();
  Pacer::Charge charge(call.pacer(), answer_bytes);
  const bool lists_all = ids.empty();
  std::map<std::uint64_t, BytesView> by_id;
  for (const Bytes& answer : answers) {
    for (ByteReader in(answer); in.ok() && !in.at_end();) {
      const std::uint64_t id = in.varint();
      by_id.emplace_hint(by_id.end(), id, in.string());
      if (lists_all) ids.push_back(id);
    }
    co_await call.pacer().pace();
  }
  std::string lines;
  for (const std::uint64_t id : ids) {
    if (const auto found = by_id.find(id); found != by_id.end()) lines += found->second;
    if (lines.size() > kResponseBytesMax) break;  // the writer refuses it
    charge.set(answer_bytes + lines.size());
    co_await call.pacer().pace();
  }
  call.reply.verbatim(lines);
}

void add_kill_option(BytesView option, const Bytes& value, ClientFilter& filter) {
  const auto positive = [&value](const char* error) {
    const std::int64_t number = integer_argument(value, error);
    if (number <= 0) throw CommandError(error);
    return static_cast<std::uint64_t>(number);
  };
  if (is_keyword(option, "id")) {
    filter.id = positive("ERR client-id should be greater than 0");
  } else if (is_keyword(option, "maxage")) {
    filter.age_seconds_min = positive("ERR maxage should be greater than 0");
  } else if (is_keyword(option, "type")) {
    filter.type = client_type_argument(value);
  } else if (is_keyword(option, "addr")) {
    filter.address = value;
  } else if (is_keyword(option, "laddr")) {
    filter.local_address = value;
  } else if (is_keyword(option, "user")) {
    filter.user = value;
  } else if (is_keyword(option, "skipme") &&
             (is_keyword(value, "yes") || is_keyword(value, "no"))) {
    filter.skips_caller = is_keyword(value, "yes");
  } else {
    throw CommandError(kSyntaxError);
  }
}

Task<> kill_clients(Call& call) {
  const auto words = call.from(2);
  const bool has_options = words.size() > 1;
  ClientFilter filter{.caller = call.session.id, .skips_caller = has_options};
  if (!has_options) filter.address = words[0];
  if (has_options && words.size() % 2 != 0) throw CommandError(kSyntaxError);
  for (std::size_t i = 0; i + 1 < words.size(); i += 2)
    add_kill_option(words[i], words[i + 1], filter);
  const std::size_t count = co_await count_acted_on(call, ClientAction::kill, filter);
  if (!has_options && count == 0) throw CommandError("ERR No such client");
  has_options ? call.reply.count(count) : call.reply.ok();
}

Task<> unblock_client(Call& call) {
  const bool is_error = call.arguments.size() == 4 && is_keyword(call.arguments[3], "error");
  if (call.arguments.size() == 4 && !is_error && !is_keyword(call.arguments[3], "timeout")) {
    throw CommandError("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
  }
  const ClientFilter filter{static_cast<std::uint64_t>(integer_argument(call.arguments[2]))};
  if (filter.id == 0) co_return call.reply.count(0);
  const ClientAction action = is_error ? ClientAction::fail_wait : ClientAction::time_out;
  const std::size_t count = co_await count_acted_on(call, action, filter);
  call.reply.count(count);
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
    call.reply.verbatim(describe_client(session));
  } else if (is_subcommand(call, "unblock", 3, 4)) {
    co_await unblock_client(call);
  } else if (is_subcommand(call, "kill", 3, SIZE_MAX)) {
    co_await kill_clients(call);
  } else if (is_keyword(call.arguments[1], "list")) {
    co_await list_clients(call);
  } else {
    throw unknown_subcommand(call);
  }
}

}  // namespace dynakv::resp
