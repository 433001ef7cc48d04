// What a client will look up for operations and replies that come together.
//
// Why: what a flow has seen of a key is rarely in the processor's caches, neither when an operation
// starts nor when its reply comes. One by one, those lookups took a sixth of the client's time for
// puts.
#include <span>
#include <vector>

#include "dynakv/protocol/client_session_parts.h"

namespace dynakv {
namespace {

/// Zero for all but gets and writes: nothing is remembered of the others.
FlowId flow_of(const AnyOperation& operation) {
  if (const auto* get = std::get_if<GetOperation>(&operation)) return get->options.flow;
  if (const auto* write = std::get_if<WriteOperation>(&operation)) return write->options.flow;
  return {};
}

/// REQUIRES: it is a get or a write.
std::uint64_t scope_of(const AnyOperation& operation) {
  if (const auto* get = std::get_if<GetOperation>(&operation)) {
    return context_scope(get->bucket, get->key);
  }
  const auto& write = std::get<WriteOperation>(operation);
  return context_scope(write.bucket, write.key);
}

}  // namespace

void ClientSession::expect(std::span<const AnyOperation* const> operations) const {
  const SessionMemory& memory = parts_->memory;
  if (!memory.is_worth_expecting(operations.size())) return;
  std::vector<SessionMemory::Name> names;
  names.reserve(operations.size());
  for (const AnyOperation* operation : operations) {
    const FlowId flow = flow_of(*operation);
    if (flow != FlowId{}) names.push_back({flow, scope_of(*operation)});
  }
  memory.expect(names);
}

template <typename Answer>
void ClientSession::Parts::expect_answers(std::span<const Answer> answers) {
  if (!memory.is_worth_expecting(answers.size())) return;
  std::vector<SessionMemory::Name> names;
  names.reserve(answers.size());
  for (const Answer& answer : answers) {
    const auto at = requests.find(answer.id);
    if (at == requests.end()) continue;
    const ClientFlight& flight = flights.at(at->second);
    const FlowId flow = flow_of(flight.what);
    if (flow != FlowId{}) names.push_back({flow, flight.scope});
  }
  memory.expect(names);
}

void ClientSession::expect(std::span<const Message> messages) const {
  parts_->expect_answers(messages);
}

void ClientSession::Parts::expect(const MultiGetReply& replies) {
  expect_answers<SingleGetReply>(replies.replies);
}

}  // namespace dynakv
