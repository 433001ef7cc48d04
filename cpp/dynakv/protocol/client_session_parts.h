// What a ClientSession is made of. Only its own sources include this.
#pragma once

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <variant>
#include <vector>

#include "dynakv/base/id_map.h"
#include "dynakv/protocol/client_pacer.h"
#include "dynakv/protocol/client_session.h"
#include "dynakv/protocol/cluster_view.h"
#include "dynakv/protocol/deadlines.h"
#include "dynakv/protocol/node_silence.h"
#include "dynakv/protocol/peer_clocks.h"
#include "dynakv/protocol/retry_budget.h"
#include "dynakv/protocol/session_memory.h"

namespace dynakv {

inline constexpr std::uint64_t kClientDeadlineTimer = 0;
inline constexpr std::uint64_t kClientRetryTimer = 1;
inline constexpr std::uint64_t kClientSilenceTimer = 2;
inline constexpr std::uint64_t kClientLayoutTimer = 3;
/// Pause before nodes that had no layout are asked again.
inline constexpr Duration kLayoutAskPause = milliseconds(100);
/// The same while a member is not connected: others may have heard where it is now.
inline constexpr Duration kLayoutRenewPause = seconds(1);
/// For so long a node that has an older layout than the client is asked only if no other is left.
inline constexpr Duration kBehindTime = seconds(1);

/// An operation on its way, through all of its tries.
struct ClientFlight {
  ClientFlight(OperationId id, AnyOperation&& wish) : operation(id), what(std::move(wish)) {}

  OperationId operation{};
  AnyOperation what;
  Instant deadline;
  /// Of a get or a write: the hashes of its key and bucket, and what its contexts are bound to. Of
  /// a scan: the token where it begins.
  KeyHashes hashes;
  std::uint64_t scope = 0;
  /// Tries that count: not those that were refused for their layout.
  int attempts = 0;
  /// The try that is out; nil target = none is.
  RequestId request{};
  NodeId target;
  Instant sent_at;
  /// Under which the last try was sent.
  LayoutVersion layout{};
  std::vector<NodeId> failed_targets;
  std::vector<NodeError> node_errors;
  /// The last try's error, when there was one.
  std::unique_ptr<ErrorReply> last_error;
  std::optional<Instant> retry_at;
  std::uint64_t write_id = 0;
  /// Of a get: what its flow had seen of the key when it began, or was last overtaken.
  SeenVersion seen_before;
  /// An overwrite that waits for its context. Meanwhile `what` is the get that fetches it.
  std::unique_ptr<WriteOperation> deferred_write;
  /// A get whose owners were asked: what comes after that goes to a coordinator.
  bool has_asked_owners = false;
  /// A write that an earlier try may have applied.
  bool maybe_applied = false;
  /// A read that returned less than its flow has seen asks all owners.
  bool ask_all = false;
  /// It is tried again when it is known which of the two was behind.
  bool waits_for_layout = false;
  /// It waits for room at a node (ClientPacer); no try of it is out.
  bool waits_in_line = false;

  /// A write that may be applied although it has no reply yet.
  bool is_in_doubt() const {
    return std::holds_alternative<WriteOperation>(what) && (maybe_applied || !target.is_nil());
  }
  /// It changes nothing, and any node may be asked.
  bool is_read() const {
    return std::holds_alternative<GetOperation>(what) ||
           std::holds_alternative<ScanOperation>(what);
  }
};

/// A get for which the client has asked the owners itself (client_owner_reads.cc).
struct OwnerRead {
  OperationId operation{};
  Instant asked_at;
  std::size_t required = 0;
  /// An owner that lacks something is to be repaired.
  bool repairs = false;
  /// As a coordinator would be asked.
  GetRequest question;
  std::vector<NodeId> awaited;
  /// These have the object that is in the reply.
  ShortList<NodeId> agreed;
  GetReply reply;
  /// The operation has ended. Owners that answer later are only compared.
  bool is_answered = false;
};

/// How many operations a client has under way at the most, of late. It begins and ends many at
/// once: how many there are at one moment says little.
class Crowd {
 public:
  /// One has begun, and there are so many now.
  void note(std::size_t count) { parts_ = std::max(count * kParts, parts_ - parts_ / kParts); }
  std::size_t size() const { return parts_ / kParts; }

 private:
  /// After so many more, a third of what was there is left.
  static constexpr std::size_t kParts = 256;
  std::size_t parts_ = 0;
};

inline RequestId as_request(OperationId id) { return static_cast<RequestId>(to_number(id)); }
inline OperationId as_operation(RequestId id) { return static_cast<OperationId>(to_number(id)); }

/// The key of a get or a write. REQUIRES: the operation is one of these.
KeyRef key_of(const ClientFlight& flight);

struct ClientSession::Parts {
  Parts(ClientOptions client_options, Random client_random, RingSource rings)
      : options(std::move(client_options)),
        random(client_random),
        ring_source(std::move(rings)),
        memory(options.session_context_count_max),
        silence(options.silent_after),
        pacer(options.window_bytes),
        budget(options.retry_percent, options.retry_burst) {
    Random ids = random.stream("client id");
    id = {ids.next(), ids.next()};
  }

  using Flights = IdMap<OperationId, ClientFlight>;

  /// Notes the key in the flight. Returns what the flow has seen of it, if anything.
  const SeenVersion* aim_at(const KeyRef& key, FlowId flow, ClientFlight& flight);
  /// Gives the flight's write its id, and a context if it has none.
  void prepare_write(WriteOperation& write, ClientFlight& flight);
  /// Makes the first try of a flight that was just added, or ends it.
  void begin(Now now, ClientFlight& flight, Outbox& out);
  Status check_new(const ClientFlight& flight, Duration timeout) const;
  void attempt(Now now, ClientFlight& flight, Outbox& out);
  /// Turns an overwrite of siblings into a get of the context to replace; other flights stay.
  void defer_overwrite(ClientFlight& flight) const;
  /// Turns that get back into the write, with the context that was read, and sends it.
  void resume_overwrite(Now now, ClientFlight& flight, const GetReply& reply, Outbox& out);
  void send_request(Now now, ClientFlight& flight, Outbox& out);
  /// Asks all owners of a get at once. False, and nothing is sent, when a coordinator does better.
  bool ask_owners(Now now, ClientFlight& flight, Outbox& out);
  /// REQUIRES: owner_reads has the message's id.
  void handle_owner_answer(Now now, const NodeId& from, Message&& message, Outbox& out);
  /// Null when the flight waits for no owners that were asked at once.
  const OwnerRead* open_read_of(const ClientFlight& flight) const {
    const auto at = owner_reads.find(flight.request);
    return at == owner_reads.end() || at->second.is_answered ? nullptr : &at->second;
  }
  void leave_to_coordinator(Now now, ClientFlight& flight, Outbox& out);
  /// The node will answer no more.
  void forget_awaited(Now now, const NodeId& node, Outbox& out);
  /// Connected, not silent, and not behind with its layout.
  bool is_answering(Instant now, const NodeId& node) const {
    return view.is_up(node) && !silence.is_silent(now, node) && !has_old_layout(now, node);
  }
  /// Sends what waited for room at the node, as far as there is some.
  void send_waiting(Now now, const NodeId& node, Outbox& out);
  /// Looks for a node anew for operations that waited for one.
  void place_again(Now now, const std::vector<OperationId>& line, Outbox& out);
  NodeId choose_target(Now now, const ClientFlight& flight) const;
  bool has_old_layout(Instant now, const NodeId& node) const {
    const auto at = behind_until.find(node);
    return at != behind_until.end() && now < at->second;
  }
  bool may_try_again(const ClientFlight& flight) const {
    return flight.attempts < options.attempts_max && budget.allows();
  }
  /// Those that wait for an answer, in order. Under overload far more wait in line.
  std::vector<OperationId> operations_out() const;
  /// Tries reads elsewhere that have waited too long, and asks silent nodes for an answer.
  void look_for_silence(Now now, Outbox& out);
  void arm_silence_timer(Now now, Outbox& out);
  Body request_for(const ClientFlight& flight, Duration time_left);
  void wait_and_retry(Now now, ClientFlight& flight, Duration pause, Outbox& out);
  /// A node has shown its layout: operations that waited for that go on; after a pause, if they
  /// were sent under the newest layout already, so that who was behind hears of it.
  void retry_under_layout(Now now, Outbox& out);
  /// See ClientSession::expect().
  void expect(const MultiGetReply& replies);
  template <typename Answer>
  void expect_answers(std::span<const Answer> answers);
  /// As handle_message(), for one of many replies that came together.
  void handle_single_reply(Now now, const NodeId& from, SingleGetReply&& single, Outbox& out);
  void handle_answer(Now now, const NodeId& from, Message&& message, Outbox& out);
  void handle_failure(Now now, ClientFlight& flight, ErrorReply error, Outbox& out);
  void handle_lost_target(Now now, ClientFlight& flight, Outbox& out);
  void handle_get_reply(Now now, ClientFlight& flight, GetReply&& reply, Outbox& out);
  /// The node found a write's deadline passed, and did not apply it.
  void handle_expired(Now now, ClientFlight& flight, const ClockReading& clock, Outbox& out);
  void handle_write_reply(ClientFlight& flight, WriteReply&& reply, Outbox& out);
  /// Asks everybody who is connected, and again after a pause, while there is no layout; and one of
  /// them after another while a member is missing.
  void ask_for_layout(Now now, Outbox& out);
  /// Once until it answers.
  void ask_for_layout_of(const NodeId& node, Outbox& out);
  bool misses_member() const;
  void arm_layout_timer(Now now, Outbox& out);
  bool remembers(const ClientFlight& flight, FlowId flow) const;
  void finish(ClientFlight& flight, Reply::Outcome&& outcome, Outbox& out);
  void finish_at_deadline(ClientFlight& flight, Outbox& out);
  /// The flight that waits for this answer, and for no other from now on; else null.
  ClientFlight* take_asker(Now now, const Origin& answer);

  ClientOptions options;
  Random random;
  RingSource ring_source;
  NodeId id;
  ClusterView view{options.prefer};
  std::uint64_t layout_revision = 0;
  bool layout_timer_is_armed = false;
  /// Everybody who was connected has gone, and may be anywhere.
  bool has_lost_all = false;
  std::size_t renewal_count = 0;
  /// Nodes that had an older layout, and until when that counts. They may be cut off from the
  /// others.
  std::map<NodeId, Instant> behind_until;
  /// Nodes that owe an answer about their layout.
  std::set<NodeId> layouts_awaited;
  /// The member that options.prefer names; nil = none, or a datacenter.
  NodeId preferred;
  SessionMemory memory;
  Flights flights;
  IdMap<RequestId, OperationId> requests;
  std::uint64_t request_count = 0;
  std::map<RequestId, OwnerRead> owner_reads;
  Crowd crowd;
  NodeSilence silence;
  PeerClocks clocks;
  ClientPacer pacer;
  RetryBudget budget;
  bool silence_timer_is_armed = false;
  Deadlines deadlines{TimerKind::client_deadline, kClientDeadlineTimer};
  Deadlines retries{TimerKind::client_deadline, kClientRetryTimer};
};

}  // namespace dynakv
