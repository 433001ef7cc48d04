// How much a client has out at each node, in bytes, and which operations wait for room there.
//
// A node that is sent more than it can answer at once looks slow, and a client that then tries
// elsewhere carries its own burst to the next node (B48). So a client keeps a bounded number of
// bytes out at a node: those of its requests and of the answers that it expects. The rest waits
// here; what was never sent is never in doubt.
//
// Who could be asked as well as another is chosen by what it owes: a node that is busy with others
// gets fewer. But requests that begin at one moment go to one node where they can. So there are
// fewer and larger messages, also between the nodes.
//
// A node that refuses requests as `overloaded` is sent fewer, until it takes them again: refusing
// costs it time too. So is one whose answers get slow: requests wait in its sockets then, where it
// cannot count them. What waits here for long is of no use to anybody when its turn comes, so the
// newest goes first then.
//
// Invariant 1: while operations wait for a node, it owes answers, and each lets others go.
// Invariant 2: a request counts until it is answered, also after its operation has ended: the node
// still works on it. An answer that is long overdue is taken for lost.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <vector>

#include "dynakv/base/id_map.h"
#include "dynakv/base/time.h"
#include "dynakv/base/types.h"
#include "dynakv/protocol/machine/outbox.h"
#include "dynakv/protocol/membership/node_health.h"

namespace dynakv {

/// What a request counts beside its bytes: a window of 8 MiB has room for 512 small ones. More at
/// one node adds latency and hardly any throughput (PERFORMANCE §2.5).
inline constexpr std::size_t kRequestOverheadBytes = 16u << 10;
/// A node that owes this many bytes is busy: they take half a second at 16 Mbit/s.
inline constexpr std::size_t kBusyBytes = 1u << 20;
/// What a read's answer is expected to have before the first has come, bytes.
inline constexpr std::size_t kAnswerBytesFirst = 256u << 10;
/// However much a node refuses, this much may be out there: four small requests.
inline constexpr std::size_t kWindowBytesMin = 4 * kRequestOverheadBytes;
/// However slow its answers get, this much may: they may be slow for other reasons than load.
inline constexpr std::size_t kSlowWindowBytesMin = 32 * kRequestOverheadBytes;
inline constexpr std::size_t kLargeValueBytes = 64U << 10;
inline constexpr std::size_t kSmallAnswerBytes = 4u << 10;
/// A node that owes fewer answers is as good as idle.
inline constexpr std::size_t kFewAnswers = 4;
/// So many requests go to one node because they begin together. With more, the others would wait
/// for their work.
inline constexpr std::size_t kBurstCountMax = 64;
/// An answer that has not come this long after its operation's deadline was lost.
inline constexpr Duration kAnswerLostAfter = seconds(5);

class ClientPacer {
 public:
  enum class Kind : std::uint8_t { read, write };
  /// Of a request.
  struct Times {
    Instant sent_at;
    Instant deadline;
  };

  explicit ClientPacer(std::size_t window_bytes) : window_bytes_(window_bytes) {}

  /// Room for a part of one more at least: so a large request waits no longer than a small one.
  bool has_room(const NodeId& node) const;
  /// Only large values fill the window, and a request with so many bytes need not wait for them.
  /// It never passes a request for the same key; `scope` is as in Waiting.
  bool lets_pass(const NodeId& node, std::size_t bytes, std::uint64_t scope) const;
  /// Recent objects had a few KiB at the most.
  bool expects_small_answers() const { return expected_answer_bytes_ <= kSmallAnswerBytes; }
  /// Of the values that the node has not acknowledged.
  std::size_t written_bytes(const NodeId& node) const;
  /// Reports the oldest request that each node owes, also if its operation has ended.
  void report_waits(Instant now, NodeHealth& health) const;
  /// What is out there explains that its answers take long.
  bool is_busy(const NodeId& node) const;
  /// Of these, in the order in which they are preferred: the first one, or if it owes more than a
  /// few answers, the one that owes fewest. REQUIRES: there is one. Whoever refuses owes little,
  /// and must not seem idle for it. So another than the first must have room, and have answered the
  /// last request of the kind without an error.
  NodeId idlest_of(std::span<const NodeId> nodes, Kind kind) const;
  /// The one of these to which the last request went at this very moment, or nil. Nil also when it
  /// has had enough, or its last answer of the kind was an error.
  NodeId in_burst_of(Instant now, std::span<const NodeId> nodes, Kind kind) const;
  void note_read_sent(const NodeId& node, RequestId request, Times times);
  /// `bytes`: of the value. A write that `reads` counts as a read too: its answer may be as large.
  void note_write_sent(const NodeId& node, RequestId request, Times times, std::size_t bytes,
                       bool reads = false);
  /// `answer_bytes`: of the object or result in the answer, if it has one.
  void note_answered(Instant now, const NodeId& node, RequestId request,
                     std::optional<std::size_t> answer_bytes);
  /// The answer is an error.
  void note_failed(Instant now, const NodeId& node, RequestId request) {
    end(now, node, request, Answer::error);
  }
  /// The answer is that the node is overloaded.
  void note_refused(Instant now, const NodeId& node, RequestId request) {
    end(now, node, request, Answer::overloaded);
  }

  /// An operation that waits for room.
  struct Waiting {
    OperationId operation{};
    Instant since;
    Instant deadline;
    /// context_scope() of its key.
    std::uint64_t scope = 0;

    /// Half of its time is over.
    bool is_late(Instant now) const { return now - since > deadline - now; }
  };
  /// REQUIRES: !has_room(node).
  void line_up(const NodeId& node, const Waiting& waiting);
  /// The next one in line, when there is room for it. It may have ended in the meantime.
  std::optional<OperationId> take_next(Instant now, const NodeId& node);
  /// All that wait for the node: it is silent, and others may not be.
  std::vector<OperationId> take_line(const NodeId& node);
  /// The connection has ended, and with it what was out. Returns all that waited for the node.
  std::vector<OperationId> forget(const NodeId& node);
  /// Gives up answers that are long overdue.
  void expire(Instant now);

 private:
  enum class Answer : std::uint8_t { good, error, overloaded };
  struct Sent {
    Times times;
    Kind kind = Kind::write;
    std::size_t bytes = 0;
    /// Of the window, by those before it.
    std::size_t used_bytes = 0;
    bool reads = kind == Kind::read;
  };
  struct Lane {
    IdMap<RequestId, Sent> out;
    std::size_t read_count = 0;
    std::size_t written_bytes = 0;
    /// Those of them that belong to large values.
    std::size_t large_bytes = 0;
    std::size_t window_bytes = 0;
    /// The least that an answer took: the distance, which no smaller window would shorten.
    std::optional<Duration> quickest;
    /// By the kind of request: the last answer was an error.
    std::array<bool, 2> has_failed{};
    std::deque<Waiting> line;
    /// Of those in line.
    std::multiset<std::uint64_t> scopes;

    void add(RequestId request, const Sent& sent);
    void remove(const Sent& sent);
    OperationId take(bool is_newest);
  };

  /// Requests that went to one node at one moment, and were the last ones.
  struct Burst {
    NodeId node;
    Instant at;
    std::size_t count = 0;
  };

  void note_in_burst(const NodeId& node, Instant now);
  /// Whether the request was out, and reads.
  bool end(Instant now, const NodeId& node, RequestId request, Answer answer);
  /// Lets more be out there after a timely answer, up to the client's window, and less after
  /// others.
  void adapt_window(Instant now, Lane& lane, const Sent& sent, Answer answer) const;

  const Lane* find(const NodeId& node) const;
  Lane& lane(const NodeId& node) {
    const auto [at, is_new] = lanes_.try_emplace(node);
    if (is_new) at->second.window_bytes = window_bytes_;
    return at->second;
  }
  /// What its values have, those that were asked for as recent answers had.
  std::size_t payload_bytes(const Lane& lane) const {
    return lane.read_count * expected_answer_bytes_ + lane.written_bytes;
  }
  std::size_t used_bytes(const Lane& lane) const {
    return lane.out.size() * kRequestOverheadBytes + payload_bytes(lane);
  }

  const std::size_t window_bytes_;
  /// Rises fast and falls slowly: too little costs a burst, too much only some concurrency.
  std::size_t expected_answer_bytes_ = kAnswerBytesFirst;
  std::map<NodeId, Lane> lanes_;
  Burst burst_;
};

}  // namespace dynakv
