#include "dynakv/domain/object/v1_format.h"

#include <vector>

#include "dynakv/domain/object/object_format.h"

namespace dynakv {
namespace {

constexpr char kV1ObjectVersion = 1;
constexpr std::uint8_t kV2ObjectVersion = 2;
constexpr std::size_t kV1DotBytesMin = 9;

/// Rewrites a context in format 2. Its decoder then checks the order and the canonical form.
void transcode_v1_context(ByteReader& in, ByteWriter& out) {
  const std::size_t entry_count = in.count(kV1DotBytesMin);
  out.varint(entry_count);
  for (std::size_t i = 0; i < entry_count; ++i) {
    out.fixed(in.fixed<std::uint64_t>());
    out.varint(in.varint());
  }
  std::vector<DotRun> runs;
  const std::size_t dot_count = in.count(kV1DotBytesMin);
  for (std::size_t i = 0; i < dot_count; ++i) {
    const auto actor = static_cast<ActorId>(in.fixed<std::uint64_t>());
    const std::uint64_t counter = in.varint();
    if (counter > 0 && !runs.empty() && runs.back().actor == actor &&
        runs.back().last == counter - 1) {
      runs.back().last = counter;
    } else {
      runs.push_back({actor, counter, counter});
    }
  }
  out.varint(runs.size());
  for (const DotRun& run : runs) {
    out.fixed(to_number(run.actor));
    out.varint(run.first);
    out.varint(run.last - run.first);
  }
}

}  // namespace

Context decode_v1_context(ByteReader& in) {
  Bytes transcoded;
  ByteWriter out(transcoded);
  transcode_v1_context(in, out);
  ByteReader current(transcoded);
  Context context = decode_context(current);
  if (!current.finished()) in.refuse();
  return context;
}

bool is_v1_object(BytesView bytes) { return bytes.starts_with(kV1ObjectVersion); }

Result<Bytes> upgrade_v1_object(BytesView bytes) {
  ByteReader in(bytes.substr(1));
  Bytes upgraded;
  upgraded.reserve(bytes.size());
  ByteWriter out(upgraded);
  out.fixed(kV2ObjectVersion);
  out.fixed(in.fixed<std::uint8_t>());  // the kind
  transcode_v1_context(in, out);
  out.raw(in.raw(in.left()));  // the siblings, whose encoding is unchanged
  if (!in.ok() || !decode_outline(upgraded)) {
    return fail(ErrorCode::corruption, "the encoded object is malformed");
  }
  return upgraded;
}

}  // namespace dynakv
