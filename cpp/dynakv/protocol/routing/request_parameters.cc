#include "dynakv/protocol/routing/request_parameters.h"

#include <string>

namespace dynakv {

Status validate_key(BytesView bucket, BytesView key) {
  if (const Status valid = validate_bucket_name(bucket); !valid) return fail(valid.error());
  if (key.empty()) {
    return fail(ErrorCode::invalid_argument, "the key is empty; a key must have 1 to 4096 bytes");
  }
  if (key.size() > kKeyBytesMax) {
    return fail(ErrorCode::key_too_large, "the key has " + std::to_string(key.size()) +
                                              " bytes; a key must have 1 to 4096 bytes");
  }
  return {};
}

}  // namespace dynakv
