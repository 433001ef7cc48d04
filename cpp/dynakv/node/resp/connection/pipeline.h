// One connection as a machine with bytes in and bytes out: it has no socket and reads no clock.
//
// An operation's 5 s include its time in the service's queue. So while large values fill the
// service's window, a pipeline starts only its first command. A request keeps at most 32 MiB of the
// objects that it reads together, and a pipelined command that is not the first 1.5 MiB; they read
// the rest again later.
//
// Invariant 1: replies leave in the order of the commands. Invariant 2: a command starts only when
// all earlier ones that share a key with it have ended, unless both only read; others may pass it
// meanwhile. Small writes that have waited for one key start as one. A command that blocks, or has
// no keys or many, runs alone. So does a *sequence*: the consecutive data commands for a strong
// database, which therefore take effect in order. Invariant 3: at most kPipelineDepth keys are in
// flight. Invariant 4: while the output has no room, no command starts or continues; while the
// commands hold large replies, only the first one does. Invariant 5: an exception in a command ends
// the connection, and nothing else.
//
// Threads: the node's.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <optional>
#include <vector>

#include "dynakv/node/resp/connection/pacer.h"
#include "dynakv/node/resp/connection/resp_parser.h"
#include "dynakv/node/resp/connection/session.h"
#include "dynakv/node/resp/execution/commands.h"

namespace dynakv::resp {

inline constexpr std::size_t kPipelineDepth = 64;

class Pipeline {
 public:
  /// `wake` is called when there is more to do; advance() must follow later.
  Pipeline(Session session, std::function<void()> wake);
  ~Pipeline();
  Pipeline(const Pipeline&) = delete;
  Pipeline& operator=(const Pipeline&) = delete;

  Session& session() { return session_; }
  void feed(BytesView received);
  /// Starts and continues what may run, and appends the replies that are due. `room` is the number
  /// of bytes that the output may still take; the last reply may exceed it. Without a call of
  /// `wake`, it must be called again when there is new room, and at Session::delayed_until.
  void advance(Bytes& output, std::size_t room);
  /// The client sends nothing more. It uses the DataService.
  void end_input();
  /// Takes no more commands or messages, and ends a wait for keys. Other commands in flight still
  /// get their replies. It uses the DataService.
  void close();
  /// Discards the input, and ends the commands in flight at their next pause; end_input() must
  /// follow.
  void cancel();

  /// No command is in flight, so it may be destroyed.
  bool is_idle() const { return running_.empty(); }
  /// It takes no more commands: after QUIT, a protocol error or cancel().
  bool has_ended() const { return has_ended_; }
  /// It has received a command, or part of one, that has not ended.
  bool has_pending_input() const {
    return !is_idle() || !next_.empty() || unread_bytes() > 0 || progress().bytes > 0;
  }
  bool has_started_any() const { return has_started_any_; }
  bool is_delayed() const;
  std::size_t unread_bytes() const { return backlog_bytes_ + parser_.unread_bytes(); }
  UploadProgress progress() const { return parser_.progress(!is_idle()); }
  /// Input, arguments, working memory, and replies that advance() has not given out.
  std::size_t held_bytes() const;

 private:
  struct Job {
    explicit Job(Pipeline& pipeline)
        : pacer([this, &pipeline] { return pipeline.handle_pause(*this); },
                [this, &pipeline] { return this == &pipeline.running_.front(); }) {}

    RespRequest request;
    const Command* command = nullptr;
    /// Unless empty, these have taken the place of the request.
    std::vector<QueuedCommand> sequence;
    /// Hashes; none if the command runs alone.
    ShortList<std::uint64_t> keys;
    /// Of the arguments.
    std::size_t bytes = 0;
    /// Of the reply, when it was last counted in `reply_bytes_`.
    std::size_t reply_bytes = 0;
    /// Later jobs that run as one with this.
    std::vector<Job*> joined;
    /// For a key that an earlier job uses.
    bool is_waiting = false;
    bool may_join = true;
    bool is_sequence = false;
    bool is_done = false;
    RespWriter reply;
    Pacer pacer;
    Task<> task;
  };

  void discard_input();
  void emit_replies(Bytes& output);
  /// Each of these three returns false if it had nothing to do.
  bool resume_one();
  bool start_waiting_one();
  bool start_one();
  /// False if the parser needs more input.
  bool parse_next();
  /// Whether a script may run beside other commands. If so, its size is added to the job's.
  bool count_script(Job& job);
  bool has_room_for(const Job& job) const;
  /// Whether an earlier job that has not ended uses one of its keys.
  bool is_blocked(const Job& job) const;
  bool has_memory_for(const Job& job) const;
  /// Whether the job may continue without a suspension.
  bool handle_pause(Job& job);
  void count_reply(Job& job);
  void start_next();
  /// Moves the job's command, and those that have arrived behind it, into its sequence.
  void gather_sequence(Job& job);
  /// Chooses the waiting jobs that start together with this one.
  void gather_joined(std::list<Job>::iterator first);
  Task<> run(Job& job);
  /// False if the job must run by itself after all.
  Task<bool> run_joined(Job& job);

  Session session_;
  std::function<void()> wake_;
  /// Input that the parser gets piece by piece, which bounds the time of one call.
  std::list<Bytes> backlog_;
  std::size_t backlog_bytes_ = 0;
  RespParser parser_;
  /// At most one, which has been parsed and must wait. Both are lists, because a job must not move.
  std::list<Job> next_;
  std::list<Job> running_;
  std::size_t job_bytes_ = 0;
  std::size_t reply_bytes_ = 0;
  std::size_t running_key_count_ = 0;
  std::size_t waiting_count_ = 0;
  std::size_t room_ = 0;
  bool has_ended_ = false;
  bool has_started_any_ = false;
  bool is_cancelled_ = false;
  bool is_advancing_ = false;
};

}  // namespace dynakv::resp
