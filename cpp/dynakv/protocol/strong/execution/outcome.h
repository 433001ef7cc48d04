// The result of a write to a strong bucket, in the form in which a receipt keeps it.
//
//   outcome := error:varint (message:string | version:varint count:varint varint* reply:string)
#pragma once

#include <cstdint>
#include <vector>

#include "dynakv/base/bytes.h"
#include "dynakv/base/result.h"
#include "dynakv/domain/strong/stamp.h"

namespace dynakv::strong {

struct Applied {
  /// Of the value afterwards; zero if there is none.
  Stamp version = 0;
  /// See WriteReply::results and WriteReply::result.
  std::vector<std::uint64_t> results;
  Bytes reply;
};

using WriteOutcome = Result<Applied>;

Bytes encode_outcome(const WriteOutcome& outcome);
/// A malformed one becomes the error corruption.
WriteOutcome decode_outcome(BytesView bytes);

}  // namespace dynakv::strong
