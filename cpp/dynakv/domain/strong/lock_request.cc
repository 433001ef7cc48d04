#include "dynakv/domain/strong/lock_request.h"

#include <algorithm>

#include "dynakv/base/byte_io.h"

namespace dynakv::strong {

Bytes encode_lock_request(const LockRequest& request) {
  Bytes bytes;
  ByteWriter out(bytes);
  out.fixed(static_cast<std::uint8_t>(request.action));
  out.fixed(request.claim);
  out.fixed(static_cast<std::uint64_t>(request.ttl.nanoseconds));
  out.fixed(static_cast<std::uint64_t>(request.wait.nanoseconds));
  return bytes;
}

Result<LockRequest> decode_lock_request(BytesView bytes) {
  ByteReader in(bytes);
  LockRequest request{static_cast<LockAction>(in.fixed<std::uint8_t>()),
                      in.fixed<std::uint64_t>(),
                      {static_cast<std::int64_t>(in.fixed<std::uint64_t>())},
                      {static_cast<std::int64_t>(in.fixed<std::uint64_t>())}};
  if (!in.finished() || request.action > LockAction::inspect) {
    return fail(ErrorCode::invalid_argument, "the lock request is malformed");
  }
  if (request.action <= LockAction::extend && request.ttl <= Duration{}) {
    return fail(ErrorCode::invalid_argument, "a lock needs a positive ttl");
  }
  request.wait = std::clamp(request.wait, Duration{}, kWaitSlice);
  return request;
}

}  // namespace dynakv::strong
