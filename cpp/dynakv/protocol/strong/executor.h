// Executes clients' requests on the draft of a strong partition, each as one atomic operation.
//
// Invariant: a write that has effects, or that is a retry, leaves a receipt. So of all attempts of
// a write at most one has effects, and none has after its client was told that it failed.
#pragma once

#include <cstddef>
#include <optional>

#include "dynakv/domain/strong/lock_request.h"
#include "dynakv/protocol/messages/body.h"
#include "dynakv/protocol/strong/draft.h"
#include "dynakv/protocol/strong/outcome.h"

namespace dynakv::strong {

class Executor {
 public:
  /// `is_disk_full`: writes that add data are refused.
  Executor(Draft& draft, std::size_t value_bytes_max, bool is_disk_full)
      : draft_(draft), value_bytes_max_(value_bytes_max), is_disk_full_(is_disk_full) {}

  /// Returns the reply to a get or write, which is valid once the draft is decided or confirmed.
  /// Nothing: the request is for a lock that is held, and `may_wait`. `name`: Location::name.
  std::optional<Body> execute(const Body& request, BytesView name, bool may_wait);

 private:
  std::optional<Body> write(const WriteRequest& request, BytesView name, bool may_wait);
  Body reply_to(const WriteRequest& request, BytesView name, WriteOutcome outcome);
  WriteOutcome apply(const WriteRequest& request, BytesView name);
  WriteOutcome put_or_delete(const WriteRequest& request, BytesView name);
  WriteOutcome operate(const WriteRequest& request, BytesView name);
  WriteOutcome restore(const WriteRequest& request, BytesView name);
  WriteOutcome transact(const WriteRequest& request, BytesView prefix);
  WriteOutcome lock(const WriteRequest& request);
  /// Errors: condition_failed.
  Status check_version(const WriteRequest& request, const Value& value) const;
  /// Errors: disk_full.
  Status check_space(bool adds_data) const;

  Draft& draft_;
  std::size_t value_bytes_max_;
  bool is_disk_full_;
  /// The present operation has changed the lock.
  bool has_changed_lock_ = false;
};

/// How long the request may wait for a lock.
Duration wait_time_of(const Body& request);

}  // namespace dynakv::strong
