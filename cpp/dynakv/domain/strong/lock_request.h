// An operation on a lock. Its results are the lock's token and the milliseconds until it expires,
// both zero if the lock is free. It fails with condition_failed if another holder has the lock, or
// if the token is not the lock's.
#pragma once

#include <cstdint>

#include "dynakv/base/bytes.h"
#include "dynakv/base/result.h"
#include "dynakv/base/time.h"
#include "dynakv/domain/strong/key_wait.h"
#include "dynakv/domain/strong/stamp.h"

namespace dynakv::strong {

/// The values are on the wire.
enum class LockAction : std::uint8_t { acquire = 0, extend = 1, release = 2, inspect = 3 };

struct LockRequest {
  LockAction action = LockAction::inspect;
  /// To acquire: a random number that identifies the holder, or zero. To extend or release: the
  /// token.
  std::uint64_t claim = 0;
  /// To acquire or extend; counted from the operation.
  Duration ttl;
  /// To acquire.
  Duration wait;
};

/// Sent as a retry of an acquisition, it learns the outcome of the earlier attempts. If they have
/// none yet, it fails, and its receipt fails them too.
inline constexpr LockRequest kLockWithdrawal{LockAction::release, 0, {}, {}};

Bytes encode_lock_request(const LockRequest& request);
/// Errors: invalid_argument.
Result<LockRequest> decode_lock_request(BytesView bytes);

}  // namespace dynakv::strong
