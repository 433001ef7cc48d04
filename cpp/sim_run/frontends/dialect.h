// The client's side of a protocol: how commands become requests, and what their replies mean.
//
// It shares no code with the server's parsers and writers, whose errors it is to find.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "sim_run/frontends/commands.h"

namespace dynakv::frontend_sim {

/// Thrown for a reply that is malformed, or impossible for its request.
struct WrongReply {
  std::string what;
};

struct Request {
  Bytes bytes;
  /// In doubt from the request's last byte until its reply.
  std::vector<Access*> accesses;
  /// Records the outcomes and results of the accesses. Throws WrongReply.
  std::function<void(BytesView reply)> take_reply;
  /// The server starts it after the earlier ones have ended, and the later ones after it.
  bool runs_alone = false;
};

struct ReplyFrame {
  std::size_t size = 0;
  /// The server announces that it answers no further request.
  bool is_last = false;
};

struct Dialect {
  /// The requests of one connection. With `is_bulky`, many replies or bodies are large.
  std::vector<Request> (*encode)(const std::vector<Command>& commands, bool is_bulky,
                                 Random& random) = nullptr;
  /// The first reply; nothing if it is incomplete. Throws WrongReply.
  std::optional<ReplyFrame> (*frame)(BytesView received) = nullptr;
};

Dialect redis_dialect();
Dialect http_dialect();

inline void set_outcome(const Command& command, AccessOutcome outcome) {
  for (Access* access : command.accesses) access->outcome = outcome;
}

}  // namespace dynakv::frontend_sim
