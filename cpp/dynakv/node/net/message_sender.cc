#include "dynakv/node/net/message_sender.h"

#include <algorithm>

#include "dynakv/domain/layout/layout.h"
#include "dynakv/protocol/messages/membership/layout_messages.h"
#include "dynakv/protocol/routing/request_error.h"

namespace dynakv {

bool MessageSender::send(Send& effect) {
  const auto unsent = std::remove_if(effect.to.begin(), effect.to.end(), [&](const NodeId& to) {
    return is_unknown_to(to, effect.message) || finds_no_room(to, effect.message);
  });
  effect.to.erase(unsent, effect.to.end());
  if (effect.to.empty()) return false;
  if (auto* reply = get_if<LayoutReply>(&effect.message.body)) {
    adapt_layout(*reply, effect.to.front());
  }
  if (links_.send(effect.to, effect.message)) return true;
  answer_too_large(effect);
  return false;
}

bool MessageSender::is_unknown_to(const NodeId& to, const Message& message) {
  if (links_.peers().knows(to, message.body)) return false;
  auto answer = answer_to_unsent(message.body, too_old_error());
  if (answer) own_answers_.push_back({to, {message.id, std::move(answer->body)}});
  return true;
}

bool MessageSender::finds_no_room(const NodeId& to, const Message& message) {
  if (!backpressure_.drops(to, message.body)) return false;
  if (auto error = Backpressure::substitute_for(message.body)) {
    Send instead({to}, message.id, std::move(*error));
    resend_(instead);
  }
  return true;
}

void MessageSender::adapt_layout(LayoutReply& reply, const NodeId& to) const {
  const PeerTable::Peer* peer = links_.peers().find(to);
  if (peer == nullptr || peer->wire_version >= kFeedsSince || !peer->is_client) return;
  if (auto layout = decode_layout(reply.layout); layout && layout->has_feeds_or_indexes()) {
    reply.layout = encode_layout(without_feeds_and_indexes(std::move(*layout)));
  }
}

void MessageSender::answer_too_large(Send& effect) {
  ++too_large_count_;
  auto answer = answer_to_too_large(effect.message.body);
  if (!answer) return;
  if (answer->is_for_sender) {
    for (const NodeId& to : effect.to) {
      own_answers_.push_back({to, {effect.message.id, answer->body}});
    }
    return;
  }
  effect.message.body = std::move(answer->body);
  resend_(effect);
}

}  // namespace dynakv
