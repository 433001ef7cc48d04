// Executes clients' requests on the draft of a strong partition, each as one atomic operation.
//
// Invariant: a write that has effects, or that is a retry, leaves a receipt. So of all attempts of
// a write at most one has effects, and none has after its client was told that it failed.
#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "dynakv/domain/strong/lock_request.h"
#include "dynakv/protocol/config/options.h"
#include "dynakv/protocol/messages/body.h"
#include "dynakv/protocol/operations/operation_runner.h"
#include "dynakv/protocol/strong/execution/draft.h"
#include "dynakv/protocol/strong/execution/outcome.h"

namespace dynakv::strong {

class Executor {
 public:
  /// What a request may still do at its proposer.
  struct Turn {
    /// Location::name.
    BytesView name;
    /// Instead of failing for a lock that is held, or ending without its keys.
    bool may_wait = false;
    bool has_waited = false;
    /// It only learns the outcome of an earlier attempt.
    bool is_cancelled = false;
  };

  /// What the owners' disks take.
  struct Space {
    /// Writes that add data are refused.
    bool is_full = false;
    /// Unless null: a probe has failed, so only what passes is_removal() may be written.
    const StrongOptions* only_removals = nullptr;
  };

  Executor(Draft& draft, OperationRunner& runner, Space space)
      : draft_(draft), runner_(runner), space_(space) {}

  /// Returns the reply to a get or write, which is valid once the draft is decided or confirmed.
  /// Nothing: the request waits, for awaited_keys() or else for the lock.
  std::optional<Body> execute(const Body& request, const Turn& turn);
  std::vector<Bytes>& awaited_keys() { return awaited_keys_; }
  /// Some operation so far may have added data.
  bool has_added_data() const { return has_added_data_; }

 private:
  Body read(const GetRequest& request, BytesView name);
  std::optional<Body> write(const WriteRequest& request, const Turn& turn);
  Body reply_to(const WriteRequest& request, BytesView name, WriteOutcome outcome);
  WriteOutcome apply(const WriteRequest& request, const Turn& turn);
  WriteOutcome put_or_delete(const WriteRequest& request, BytesView name);
  WriteOutcome operate(const WriteRequest& request, BytesView name);
  WriteOutcome operate_on_container(const TypedOperation& operation, BytesView name);
  WriteOutcome run_program(const WriteRequest& request, const Turn& turn);
  WriteOutcome restore(const WriteRequest& request, BytesView name);
  WriteOutcome transact(const WriteRequest& request, BytesView prefix);
  WriteOutcome lock(const WriteRequest& request);
  /// Errors: condition_failed.
  Status check_version(const WriteRequest& request, const Value& value) const;
  /// Errors: disk_full.
  Status check_space(bool adds_data);
  /// For an operation that has run. Errors: disk_full.
  Status check_size(const Applied& applied) const;

  Draft& draft_;
  OperationRunner& runner_;
  Space space_;
  bool has_added_data_ = false;
  /// The present operation has changed the lock.
  bool has_changed_lock_ = false;
  std::vector<Bytes> awaited_keys_;
};

/// Whether a write that adds no data is one that every owner stores: it mostly holds tombstones,
/// unlike a pop, whose receipt holds the popped elements.
inline bool is_removal(const StrongOptions& options, std::size_t effect_bytes,
                       std::size_t receipt_bytes) {
  return effect_bytes <= options.removal_bytes_max &&
         receipt_bytes <= effect_bytes + options.small_head_bytes;
}

/// Of the reply to a program that writes, which its receipt holds.
inline constexpr std::size_t kProgramReplyBytesMax = std::size_t{16} << 20;
inline constexpr std::size_t kReadOnlyReplyBytesMax = std::size_t{64} << 20;

}  // namespace dynakv::strong
