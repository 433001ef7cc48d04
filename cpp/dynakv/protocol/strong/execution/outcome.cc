#include "dynakv/protocol/strong/execution/outcome.h"

#include "dynakv/base/byte_io.h"

namespace dynakv::strong {

Bytes encode_outcome(const WriteOutcome& outcome) {
  Bytes bytes;
  ByteWriter out(bytes);
  out.varint(outcome ? 0 : static_cast<std::uint64_t>(outcome.error().code));
  if (!outcome) {
    out.string(outcome.error().message);
    return bytes;
  }
  out.varint(outcome->version);
  out.varint(outcome->results.size());
  for (const std::uint64_t result : outcome->results) out.varint(result);
  out.string(outcome->reply);
  return bytes;
}

WriteOutcome decode_outcome(BytesView bytes) {
  ByteReader in(bytes);
  if (const auto code = error_code_from_number(static_cast<std::uint16_t>(in.varint()))) {
    return fail(*code, Bytes(in.string()));
  }
  Applied applied{in.varint()};
  for (std::size_t left = in.count(1); left > 0; --left) applied.results.push_back(in.varint());
  applied.reply = in.string();
  if (!in.finished()) return fail(ErrorCode::corruption, "the receipt of a write is malformed");
  return applied;
}

}  // namespace dynakv::strong
