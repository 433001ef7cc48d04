#include "dynakv/protocol/routing/request_error.h"

#include <algorithm>
#include <utility>

#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/messages/client/get_request.h"
#include "dynakv/protocol/messages/client/write_reply.h"
#include "dynakv/protocol/messages/client/write_request.h"
#include "dynakv/protocol/messages/replication/replica_messages.h"

namespace dynakv {

ErrorReply refused(Error error) {
  ErrorReply reply;
  reply.error = std::move(error);
  return reply;
}

ErrorReply refused(ErrorCode code, std::string message) {
  return refused(Error{code, std::move(message)});
}

Error too_old_error() {
  return {ErrorCode::version_mismatch,
          "a node runs an older release that does not support this request; upgrade it first"};
}

ErrorReply moved_away() {
  return refused(ErrorCode::stale_layout,
                 "the layout changed, and other nodes now coordinate the key; nothing was applied; "
                 "send the request to one of its owners");
}

ErrorReply quorum_unavailable(const QuorumReach& reach, bool is_sloppy) {
  ErrorReply reply = refused(
      ErrorCode::quorum_unavailable,
      "the quorum needs " + std::to_string(reach.required) +
          (is_sloppy ? " nodes, but only " : " owners, but only ") + std::to_string(reach.alive) +
          " can be reached" + (reach.is_of_one ? " in one of the datacenters" : "") +
          "; nothing was applied; start the missing nodes or use a smaller quorum");
  reply.required = static_cast<std::uint16_t>(reach.required);
  reply.received = 0;
  reply.alive = static_cast<std::uint16_t>(reach.alive);
  return reply;
}

namespace {

/// `reply` knows the numbers and nodes already.
ErrorReply not_met(ErrorReply reply, bool timed_out) {
  std::string message =
      std::to_string(reply.received) + " of " + std::to_string(reply.required) + " nodes answered ";
  message += timed_out ? "before the deadline" : "and too few remain to reach the quorum";
  if (std::ranges::count(reply.node_errors, ErrorCode::disk_full, &NodeError::code) != 0) {
    message += ", because a disk is full";
  }
  message += reply.in_doubt ? "; the write may have been applied" : "; nothing was changed";
  reply.error = {ErrorCode::quorum_timeout, std::move(message)};
  if (canary(Canary::failure_called_definite)) reply.in_doubt = false;
  return reply;
}

}  // namespace

ErrorReply quorum_not_met(const QuorumTally& tally, bool timed_out,
                          std::vector<NodeError> node_errors) {
  ErrorReply reply;
  reply.required = static_cast<std::uint16_t>(tally.required());
  reply.received = static_cast<std::uint16_t>(tally.success_count());
  reply.acked = tally.succeeded();
  reply.node_errors = std::move(node_errors);
  return not_met(std::move(reply), timed_out);
}

ErrorReply quorum_not_met(const Replication& copies, bool timed_out,
                          std::vector<NodeError> node_errors) {
  ErrorReply reply;
  reply.in_doubt = true;
  reply.required = static_cast<std::uint16_t>(copies.required());
  reply.received = static_cast<std::uint16_t>(copies.held_count());
  reply.acked.assign(copies.acked().begin(), copies.acked().end());
  reply.node_errors = std::move(node_errors);
  return not_met(std::move(reply), timed_out);
}

std::optional<UnsentAnswer> answer_to_unsent(const Body& body, const Error& error) {
  // A reply to a write means that it was applied, whatever becomes of the reply (I13).
  const bool in_doubt = holds_alternative<WriteReply>(body);
  switch (row_of(body).too_large) {
    case TooLarge::fits:
      return std::nullopt;
    case TooLarge::fails_request:
      return UnsentAnswer{true, ErrorReply{.error = error}};
    case TooLarge::fails_replica_request:
      return UnsentAnswer{true, ReplicaError{error}};
    case TooLarge::becomes_error_reply:
      return UnsentAnswer{false, ErrorReply{.error = error, .in_doubt = in_doubt}};
    case TooLarge::becomes_replica_error:
      return UnsentAnswer{false, ReplicaError{error}};
  }
  return std::nullopt;
}

std::optional<UnsentAnswer> answer_to_too_large(const Body& body) {
  const bool is_request =
      holds_alternative<WriteRequest>(body) || holds_alternative<GetRequest>(body);
  return answer_to_unsent(
      body, {ErrorCode::value_too_large,
             is_request ? "the value and its context exceed the maximum message size"
                        : "the siblings of this key together exceed the maximum message size"});
}

}  // namespace dynakv
