// How a coordinator says that a request failed. Each kind of failure has one place, so that the
// truth about "not applied" and "unknown" (I13) is written once.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "dynakv/domain/bucket/quorum.h"
#include "dynakv/protocol/messages/body.h"
#include "dynakv/protocol/messages/client/error_reply.h"
#include "dynakv/protocol/routing/replication.h"
#include "dynakv/protocol/routing/route.h"

namespace dynakv {

/// Refused before anything was stored or sent: never in doubt.
ErrorReply refused(Error error);
ErrorReply refused(ErrorCode code, std::string message);

/// What was to be sent is newer than the release that the receiver runs.
Error too_old_error();

/// The layout changed while the request was open, and others coordinate it now: the client asks one
/// of them. REQUIRES: no write was stored or sent for it, or its bucket was cleared since.
ErrorReply moved_away();

/// Fewer owners are reachable than the quorum needs, known before anything was done.
ErrorReply quorum_unavailable(const QuorumReach& reach, bool is_sloppy);

/// The quorum of a read was not met: nothing was changed.
ErrorReply quorum_not_met(const QuorumTally& tally, bool timed_out,
                          std::vector<NodeError> node_errors);

/// The same for a write that was stored at the coordinator at least: always in doubt.
ErrorReply quorum_not_met(const Replication& copies, bool timed_out,
                          std::vector<NodeError> node_errors);

/// What stands for a message that cannot be sent, as its row of the table says.
struct UnsentAnswer {
  /// The sender gets it, as if the receiver had answered so; else the receiver does.
  bool is_for_sender = false;
  Body body;
};
/// Nothing: nobody waits for the message.
std::optional<UnsentAnswer> answer_to_unsent(const Body& body, const Error& error);
/// The same for one that is larger than any receiver takes.
std::optional<UnsentAnswer> answer_to_too_large(const Body& body);

}  // namespace dynakv
