// For tests that drive one core alone: the members' answers to its poll of their clocks, for which
// its requests wait.
#pragma once

#include <utility>
#include <variant>
#include <vector>

#include "dynakv/protocol/core/node_core.h"
#include "dynakv/protocol/messages/membership/gossip_messages.h"
#include "dynakv/protocol/messages/request_id.h"

namespace dynakv::testing {

/// From a member whose clock shows `now`.
inline Message clock_answer(const NodeCore& core, Now now, RequestId question) {
  return {question, GossipDelta{{.cluster = core.layout()->cluster, .wall = now.wall}, {}, {}}};
}

/// Answers the questions that `out` holds.
inline void answer_clock_questions(NodeCore& core, Now now, Outbox& out) {
  std::vector<std::pair<NodeId, RequestId>> questions;
  for (const Effect& effect : out.effects()) {
    const auto* send = std::get_if<Send>(&effect);
    if (send != nullptr && RequestIds::waiter_of(send->message.id) == Waiter::clock_keeper) {
      for (const NodeId& member : send->to) questions.emplace_back(member, send->message.id);
    }
  }
  for (const auto& [member, id] : questions) {
    core.handle_message(now, member, clock_answer(core, now, id), out);
  }
}

}  // namespace dynakv::testing
