// The pending requests of one coordinator, with their timers, their memory and their replies.
//
// A request can stay after its reply, while the coordinator waits for late owners.
//
// Invariant 1: each request gets exactly one reply. The table asserts that none gets a second, and
// that none is erased without one.
#pragma once

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <optional>
#include <utility>
#include <vector>

#include "dynakv/base/check.h"
#include "dynakv/base/id_map.h"
#include "dynakv/protocol/machine/deadlines.h"
#include "dynakv/protocol/machine/machine.h"

namespace dynakv {

/// The base of a table's entries. Only the table knows the client, so no reply can bypass it.
class TrackedRequest {
 public:
  TrackedRequest(const Origin& client, Instant deadline) : client_(client), deadline_(deadline) {}

  Instant deadline() const { return deadline_; }
  bool is_replied() const { return is_replied_; }

 private:
  template <typename Request>
  friend class RequestTable;

  Origin client_;
  Instant deadline_;
  std::optional<Instant> wake_at_;
  std::size_t bytes_ = 0;
  bool is_replied_ = false;
};

template <typename Request>
class RequestTable {
 public:
  using iterator = typename IdMap<RequestId, Request>::iterator;

  explicit RequestTable(TimerKind timer) : wake_times_(timer) {}

  bool empty() const { return requests_.empty(); }
  std::size_t size() const { return requests_.size(); }
  std::size_t replied_count() const { return replied_count_; }
  auto begin() { return requests_.begin(); }
  auto end() { return requests_.end(); }
  auto begin() const { return requests_.begin(); }
  auto end() const { return requests_.end(); }
  iterator find(RequestId id) { return requests_.find(id); }
  bool is_newest(RequestId id) const { return !empty() && std::prev(end())->first == id; }
  MachineLoad load() const { return {requests_.size() - replied_count_, bytes_}; }

  template <typename... Arguments>
  iterator add(RequestId id, Arguments&&... arguments) {
    return requests_.add(id, std::forward<Arguments>(arguments)...);
  }
  /// Gives the request a new ID, so that answers to its earlier messages are ignored.
  iterator renumber(iterator at, RequestId id, Outbox& out) {
    const std::optional<Instant> wake_at = at->second.wake_at_;
    cancel_wake(at);
    const iterator moved = requests_.add(id, std::move(at->second));
    requests_.erase(at);
    if (wake_at) wake(moved, *wake_at, out);
    return moved;
  }
  /// Sets the request's part of load().bytes.
  void set_bytes(Request& request, std::size_t bytes) {
    bytes_ += bytes - std::exchange(request.bytes_, bytes);
  }
  void add_bytes(Request& request, std::size_t bytes) {
    set_bytes(request, request.bytes_ + bytes);
  }

  /// Sets the time at which for_each_due() visits the request, in place of any other.
  void wake(iterator at, Instant when, Outbox& out) {
    cancel_wake(at);
    at->second.wake_at_ = when;
    wake_times_.add(when, at->first, out);
  }
  bool wakes_before(const Request& request, Instant when) const {
    return request.wake_at_ && *request.wake_at_ < when;
  }

  /// Calls `visit(iterator)` for the present requests, oldest first. It may add and erase any.
  template <typename Visit>
  void for_each(const Visit& visit) {
    std::vector<RequestId> ids;
    ids.reserve(requests_.size());
    for (const auto& [id, request] : requests_) ids.push_back(id);
    visit_remaining(ids, visit);
  }
  /// The same for those whose time to wake has come. Call it when the timer fires.
  template <typename Visit>
  void for_each_due(Instant now, Outbox& out, const Visit& visit) {
    visit_remaining(wake_times_.take_expired(now, out), visit);
  }

  /// Calls `visit(request)` for a bounded number of the oldest requests.
  template <typename Visit>
  void for_oldest(const Visit& visit) const {
    int count = 0;
    for (auto at = begin(); at != end() && count < kVisitCountMax; ++at, ++count) visit(at->second);
  }
  /// The same for the newest ones.
  template <typename Visit>
  void for_newest(const Visit& visit) const {
    int count = 0;
    for (auto at = end(); at != begin() && count < kVisitCountMax; ++count) visit((--at)->second);
  }

  /// Sends the client a notice about the request, which is not its reply.
  template <typename Notice>
  void notify(const Request& request, Notice notice, Outbox& out) const {
    notice.request = request.client_.request;
    out.answer({request.client_.node, RequestId{}}, std::move(notice));
  }
  template <typename Answer>
  void reply(Request& request, Answer&& answer, Outbox& out) {
    DYNAKV_CHECK(!request.is_replied_);
    request.is_replied_ = true;
    ++replied_count_;
    out.answer(request.client_, std::forward<Answer>(answer));
  }
  /// The oldest request that has its reply, if more than `count_max` have; otherwise end().
  iterator oldest_replied_beyond(std::size_t count_max) {
    if (replied_count_ <= count_max) return end();
    return std::find_if(begin(), end(), [](const auto& each) { return each.second.is_replied_; });
  }

  /// Replies, and erases the request.
  template <typename Answer>
  void finish(iterator at, Answer&& answer, Outbox& out) {
    reply(at->second, std::forward<Answer>(answer), out);
    erase(at);
  }
  void erase(iterator at) {
    DYNAKV_CHECK(at->second.is_replied_);
    --replied_count_;
    remove(at);
  }
  /// Removes a request that starts again. Returns its client, to which the caller now owes a reply.
  [[nodiscard]] Origin withdraw(iterator at) {
    DYNAKV_CHECK(!at->second.is_replied_);
    const Origin client = at->second.client_;
    remove(at);
    return client;
  }

 private:
  static constexpr int kVisitCountMax = 256;

  template <typename Visit>
  void visit_remaining(const std::vector<RequestId>& ids, const Visit& visit) {
    for (const RequestId id : ids) {
      if (const iterator at = find(id); at != end()) visit(at);
    }
  }
  void cancel_wake(iterator at) {
    std::optional<Instant>& wake_at = at->second.wake_at_;
    if (wake_at) wake_times_.remove(*wake_at, at->first);
    wake_at.reset();
  }
  void remove(iterator at) {
    bytes_ -= at->second.bytes_;
    cancel_wake(at);
    requests_.erase(at);
  }

  IdMap<RequestId, Request> requests_;
  Deadlines wake_times_;
  std::size_t replied_count_ = 0;
  std::size_t bytes_ = 0;
};

}  // namespace dynakv
