// The commands of one connection, from its input to its replies.
//
// Invariant 1: replies leave in the order of the commands. Invariant 2: a command starts only when
// no earlier one that shares a key with it is running, unless both only read. A command without
// keys, or with many, runs alone. Invariant 3: at most kPipelineDepth commands are in flight.
//
// Threads: the node's.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <optional>

#include "dynakv/node/resp/commands.h"
#include "dynakv/node/resp/resp_parser.h"
#include "dynakv/node/resp/session.h"

namespace dynakv::resp {

inline constexpr std::size_t kPipelineDepth = 64;

class Pipeline {
 public:
  /// `wake` is called when a command has ended; advance() must follow later.
  Pipeline(Session session, std::function<void()> wake);
  ~Pipeline();
  Pipeline(const Pipeline&) = delete;
  Pipeline& operator=(const Pipeline&) = delete;

  Session& session() { return session_; }
  void feed(BytesView received);
  /// Starts what may start, and appends the replies that are due. With `may_start` false it only
  /// does the latter.
  void advance(Bytes& output, bool may_start);
  /// Discards the input; commands in flight still end.
  void abandon();

  /// No command is in flight, so it may be destroyed.
  bool is_idle() const { return running_.empty(); }
  /// It takes no more commands: after QUIT, a protocol error or abandon().
  bool has_ended() const { return has_ended_; }
  std::size_t unread_bytes() const { return parser_.unread_bytes(); }
  std::size_t held_bytes() const;

 private:
  struct Job {
    RespRequest request;
    const Command* command = nullptr;
    /// Hashes; none if the command runs alone.
    ShortList<std::uint64_t> keys;
    std::size_t bytes = 0;
    bool is_done = false;
    RespWriter reply;
    Task<> task;
  };

  /// False if no complete request has arrived.
  bool parse_next();
  bool must_wait(const Job& job) const;
  void start_next();
  Task<> run(Job& job);

  Session session_;
  std::function<void()> wake_;
  RespParser parser_;
  /// At most one, which has been parsed and must wait. Both are lists, because a job must not move.
  std::list<Job> next_;
  std::list<Job> running_;
  std::size_t job_bytes_ = 0;
  bool has_ended_ = false;
  bool is_advancing_ = false;
};

}  // namespace dynakv::resp
