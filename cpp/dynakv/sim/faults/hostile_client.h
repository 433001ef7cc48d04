// A hostile client: it dials nodes, says who it is or does not, and sends every message of the
// table with fields that would do harm if they were believed. It sends garbage too, and what is too
// large.
//
// It comes as a stranger, as a client, and as a node that is no member. It never comes as a member:
// only authentication could tell that one from the true one. Whatever it does, the oracle's
// promises hold for everybody else. It writes, as any client may, but only into a bucket of its
// own.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>

#include "dynakv/adapters/wire/wire_codec.h"
#include "dynakv/adapters/wire/wire_sampler.h"
#include "dynakv/sim/plan/plan.h"

namespace dynakv {

class HostileClient {
 public:
  /// Both must outlive it, and it must outlive the simulation's last step.
  HostileClient(const Plan& plan, Simulation& simulation);

  /// Before the first step.
  void schedule();
  /// A node sent this to an id that no host has: it may be a question to this client.
  void heard(int from, const NodeId& to, const Message& message);
  /// The message is about a key of a hostile client, which nobody judges.
  static bool is_of_own_key(const Message& message);

 private:
  /// A connection that a node has accepted.
  struct Link {
    int node = 0;
    std::uint64_t run = 0;
    Hello hello;
    Handshake handshake = Handshake::accepted();
    FrameReader reader;
    bool is_open = true;
  };

  void connect();
  Hello make_hello(int node);
  void say_something(Link& link);
  Message make_message(const Link& link);
  /// Makes the message one that the node would act on, if it came from a member.
  void aggravate(Body& body, const Link& link);
  Bytes harmful_object();
  void send(Link& link, const Message& message);
  void send(Link& link, const Bytes& bytes);
  void take(Link& link, Message&& message);
  NodeId member_id();

  const Plan& plan_;
  Simulation& simulation_;
  MessageSampler sampler_;
  /// The newest last.
  std::deque<std::unique_ptr<Link>> links_;
  std::uint64_t name_count_ = 0;
  Bytes own_key_;
};

}  // namespace dynakv
