#include "dynakv/protocol/messages/client/write_request.h"

#include <algorithm>

#include "dynakv/domain/strong/lock_request.h"

namespace dynakv {

Duration wait_time_of(const WriteRequest& request) {
  if (request.kind == WriteKind::program) {
    return std::clamp(request.wait.time, Duration{}, strong::kWaitSlice);
  }
  if (request.kind != WriteKind::lock) return {};
  const auto lock = strong::decode_lock_request(request.value);
  return lock && lock->action == strong::LockAction::acquire ? lock->wait : Duration{};
}

}  // namespace dynakv
