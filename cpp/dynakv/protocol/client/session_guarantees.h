// Read-your-writes and monotonic reads for the sessions (flows) of one client (I12).
//
// A write without an explicit context receives the context that its session last saw. A read is
// compared with that version and is not returned if it is older. SessionMemory stores the versions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "dynakv/base/result.h"
#include "dynakv/protocol/client/pending_operation.h"
#include "dynakv/protocol/client/session_memory.h"
#include "dynakv/protocol/routing/cluster_view.h"

namespace dynakv {

class SessionGuarantees {
 public:
  enum class ReadVerdict : std::uint8_t {
    accepted,
    /// Another operation of the session saw a newer version while this read was in flight.
    overtaken,
    /// The owners that answered are behind the session.
    stale,
    /// It found no value, which R owners must now confirm. The session is unchanged.
    unconfirmed,
  };

  SessionGuarantees(const ClusterView& view, std::size_t context_count_max)
      : view_(view), memory_(context_count_max) {}

  /// Hashes the key of a new get or write and attaches what its session has seen.
  void begin_get(const GetOperation& get, PendingOperation& pending);
  void begin_write(WriteOperation& write, PendingOperation& pending);
  /// Checks a get's reply and records it if it is accepted. May remove values from `reply` that the
  /// session knows to be deleted. Errors: corruption.
  Result<ReadVerdict> check_read(PendingOperation& pending, GetReply& reply);
  void note_write(const PendingOperation& pending, const WriteReply& reply);
  /// Any operation has ended without a WriteReply.
  void note_failed(const PendingOperation& pending);

  /// Forgets the buckets that were cleared since the last call. Call when the layout has changed.
  void follow_clears();
  /// Whether the bucket may have been cleared after the read.
  bool is_outdated(const ReadOrigin& origin) const;

  // See the methods of the same names in ClientSession.
  void forget_flow(FlowId flow) { memory_.forget(flow); }
  void discard(const GetOperation& get);
  void remember(FlowId flow, std::span<const SeenKey> keys);

  // A session's entries are rarely in the CPU caches. Looked up one by one, they took a sixth of
  // the client's time for puts, so batches of operations and of replies prefetch them.
  void prefetch(std::span<const AnyOperation* const> operations) const;
  /// `find` maps an answer to its PendingOperation, or to null.
  template <typename Answer, typename Find>
  void prefetch(std::span<const Answer> answers, const Find& find) const {
    if (!memory_.is_worth_expecting(answers.size())) return;
    std::vector<SessionMemory::Name> names;
    names.reserve(answers.size());
    for (const Answer& answer : answers) {
      const PendingOperation* pending = find(answer);
      if (pending == nullptr) continue;
      const FlowId flow = flow_of(pending->what);
      if (flow != FlowId{}) names.push_back({flow, pending->scope});
    }
    memory_.expect(names);
  }

 private:
  /// Zero unless the operation is a get or a write.
  static FlowId flow_of(const AnyOperation& operation);
  /// Records the key's hashes in `pending`. Returns what the session has seen of it, or null.
  const SeenVersion* bind_key(const KeyRef& key, FlowId flow, PendingOperation& pending);
  bool is_tracked(const PendingOperation& pending, FlowId flow) const;

  const ClusterView& view_;
  SessionMemory memory_;
  /// The layout of the last follow_clears().
  LayoutVersion followed_{};
};

}  // namespace dynakv
