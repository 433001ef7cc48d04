// Whether the client of an HTTP request is still there, so that one that has left gets no lock.
#pragma once

#include <cstdint>
#include <optional>

#include "dynakv/node/frontend/data_service.h"

namespace dynakv::api {

/// In the order in which a connection passes through them.
enum class ClientState : std::uint8_t {
  present,
  /// It sends nothing more. Usually it has closed the connection, but it may still read.
  has_ended_input,
  gone,
};

class Presence {
 public:
  ClientState state() const { return state_; }

  /// The request may have waited through a stall of the node that began then.
  void note_stall(Instant began) { stalled_since_ = stalled_since_.value_or(began); }
  /// After a stall: the client has left, or its timeout may have passed.
  bool may_have_given_up(Instant now, Duration timeout) const {
    return stalled_since_ && (state_ != ClientState::present || now - *stalled_since_ >= timeout);
  }

  /// Withdraws the write in flight, if there is one.
  void leave(DataService& service, ClientState state) {
    state_ = state;
    if (waiter_ == 0) return;
    const bool gets_time = !waits_ && state == ClientState::has_ended_input;
    service.withdraw_at(waiter_,
                        service.now().steady + (gets_time ? kLastAttemptTime : Duration{}));
  }

  /// Returns the name for DataService::run_as_waiter() of the write that starts next. Unless it
  /// `waits`, it takes only what is free.
  std::uint64_t begin_attempt(DataService& service, bool waits) {
    waiter_ = service.random().next() | 1U;
    waits_ = waits;
    if (state_ != ClientState::present) leave(service, state_);
    return waiter_;
  }

 private:
  ClientState state_ = ClientState::present;
  std::uint64_t waiter_ = 0;
  bool waits_ = false;
  std::optional<Instant> stalled_since_;
};

}  // namespace dynakv::api
