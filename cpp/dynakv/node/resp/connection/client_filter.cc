#include "dynakv/node/resp/connection/client_filter.h"

#include <algorithm>

#include "dynakv/node/resp/execution/strong_executor.h"

namespace dynakv::resp {
namespace {

BytesView user_of(const Session& session) {
  const ClientProof& proof = session.caller.proof;
  if (!proof.user.empty()) return proof.user;
  return proof.names.empty() ? "default" : BytesView(proof.names.front());
}

std::uint64_t age_seconds_of(const Session& session) {
  const Duration age = session.caller.service().now().steady - session.connected_at;
  return static_cast<std::uint64_t>(std::max(age, Duration{}).milliseconds() / 1000);
}

bool is_selected(const Session& session, const ClientFilter& filter) {
  const auto allows = [](const std::optional<Bytes>& wanted, BytesView actual) {
    return !wanted || *wanted == actual;
  };
  return (filter.id == 0 || filter.id == session.id) && !session.is_killed &&
         (!filter.skips_caller || filter.caller != session.id) &&
         age_seconds_of(session) >= filter.age_seconds_min &&
         allows(filter.type, session.subscriber.count() > 0 ? "pubsub" : "normal") &&
         allows(filter.address, session.address) &&
         allows(filter.local_address, session.server.address) &&
         allows(filter.user, user_of(session));
}

}  // namespace

std::string describe_client(const Session& session) {
  std::string user = printable(user_of(session));
  std::ranges::replace(user, ' ', '_');
  return "id=" + std::to_string(session.id) + " addr=" + session.address +
         " laddr=" + session.server.address + " name=" + session.name +
         " age=" + std::to_string(age_seconds_of(session)) + " flags=" +
         (session.wait                     ? "b"
          : session.subscriber.count() > 0 ? "P"
          : session.batch                  ? "x"
                                           : "N") +
         " db=" + std::to_string(session.database) +
         " sub=" + std::to_string(session.subscriber.names(SubscriptionKind::channel).size()) +
         " psub=" + std::to_string(session.subscriber.names(SubscriptionKind::pattern).size()) +
         " user=" + user + " resp=" + (session.is_resp3 ? "3" : "2") + "\n";
}

Bytes encode_client_request(ClientAction action, const ClientFilter& filter) {
  // Longer than any address or name, so a text that is cut still matches nothing.
  constexpr std::size_t kTextBytesMax = 1024;
  Bytes request;
  ByteWriter out(request);
  out.fixed(static_cast<std::uint8_t>(action));
  out.varint(filter.id);
  out.varint(filter.caller);
  out.varint(filter.skips_caller ? 1 : 0);
  out.varint(filter.age_seconds_min);
  for (const auto& text : {filter.type, filter.address, filter.local_address, filter.user}) {
    out.varint(text ? 1 : 0);
    if (text) out.string(BytesView(*text).substr(0, kTextBytesMax));
  }
  return request;
}

void answer_client_request(Server& server, ByteReader& in, ByteWriter& out) {
  const auto text = [&in] {
    return in.varint() != 0 ? std::optional(Bytes(in.string())) : std::nullopt;
  };
  const auto action = static_cast<ClientAction>(in.fixed<std::uint8_t>());
  const ClientFilter filter{in.varint(), in.varint(), in.varint() != 0, in.varint(),
                            text(),      text(),      text(),           text()};
  if (!in.finished() || action > ClientAction::fail_wait) return;
  const bool ends_wait = action == ClientAction::time_out || action == ClientAction::fail_wait;
  for (const auto& [id, session] : server.sessions) {
    if (!is_selected(*session, filter) || (ends_wait && !session->wait)) continue;
    out.varint(id);
    if (action == ClientAction::list) {
      out.string(describe_client(*session));
    } else if (ends_wait) {
      end_wait(*session, action == ClientAction::fail_wait ? WaitEnd::error : WaitEnd::timeout);
    } else {
      // The caller gets its reply first.
      (id == filter.caller ? session->is_closing : session->is_killed) = true;
      session->subscriber.wake();
    }
  }
}

}  // namespace dynakv::resp
