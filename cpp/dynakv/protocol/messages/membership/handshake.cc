#include "dynakv/protocol/messages/membership/handshake.h"

#include <utility>

#include "dynakv/protocol/config/canary.h"

namespace dynakv {
namespace {

Handshake::Outcome refuse(Refusal refusal) {
  return {Handshake::Verdict::refuse, std::move(refusal)};
}

}  // namespace

Handshake::Outcome Handshake::handle_message(const Greeter& self, const Body& body) {
  if (const auto* refusal = get_if<Refusal>(&body)) {
    const bool counts =
        (dialled_ && self.believes(peer())) || canary(Canary::claims_of_anybody_count);
    return {Verdict::refused, {refusal->error, counts ? refusal->claim : IdentityClaim{}}};
  }
  const auto* hello = get_if<Hello>(&body);
  if (ready_ != (hello == nullptr)) {
    return refuse(
        {{ErrorCode::protocol, "Hello must be the first message, and must be sent only once"}, {}});
  }
  if (ready_ && self.may_stay(peer_)) return {};
  if (ready_)
    return refuse({{ErrorCode::auth, "this ID belongs to a member with another name"}, {}});
  if (const Status valid = check(self, *hello); !valid) {
    return refuse(self.refusal_for(*hello, valid.error()));
  }
  peer_ = {.role = hello->role, .sender = hello->sender, .name = hello->name};
  ready_ = true;
  return {Verdict::ready, {}};
}

Status Handshake::check(const Greeter& self, const Hello& hello) const {
  if (const Status valid = self.check_hello(hello); !valid) return valid;
  if (hello.sender.is_nil() || hello.sender == self.own_id()) {
    return fail(ErrorCode::auth, "a peer must have a unique ID");
  }
  if (dialled_ && hello.role != Role::node) {
    return fail(ErrorCode::auth, "the peer at this address is a client, not a node");
  }
  if (!peer().is_nil() && hello.sender != peer()) {
    return fail(ErrorCode::auth, "another node answers at this address: '" + printable(hello.name) +
                                     "', which has an unexpected ID");
  }
  return {};
}

}  // namespace dynakv
