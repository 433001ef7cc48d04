#include "dynakv/domain/object/context_token.h"

#include <algorithm>
#include <utility>

#include "dynakv/base/hash.h"
#include "dynakv/domain/object/object_format.h"
#include "dynakv/domain/object/observation.h"
#include "dynakv/domain/object/v1_format.h"

namespace dynakv {
namespace {

constexpr std::uint8_t kTokenMagic = 0xdc;
constexpr std::uint8_t kVersion = 3;
constexpr std::uint8_t kVersionWithoutObservation = 2;
/// Applications may have stored tokens of release 8691680.
constexpr std::uint8_t kVersionOldest = 1;
constexpr std::size_t kCrcBytes = 4;
constexpr std::size_t kTokenBytesMin = 2 + 8 + 2 + kCrcBytes;

tl::unexpected<Error> refused_token(const char* what) {
  return fail(ErrorCode::context_mismatch,
              std::string(what) + "; read the key again and use the result's context");
}

}  // namespace

Bytes encode_token(const ContextToken& token) {
  Bytes bytes;
  ByteWriter out(bytes);
  out.fixed(kTokenMagic);
  out.fixed(token.observation.empty() ? kVersionWithoutObservation : kVersion);
  out.fixed(token.scope);
  encode_context(token.context, out);
  out.raw(token.observation);
  out.fixed(crc32c(bytes));
  return bytes;
}

Result<ContextToken> decode_token(BytesView bytes) {
  if (bytes.empty() || static_cast<std::uint8_t>(bytes.front()) != kTokenMagic) {
    return refused_token("the bytes are not a context token");
  }
  if (bytes.size() < kTokenBytesMin) return refused_token("the context token is truncated");
  const BytesView body = bytes.substr(0, bytes.size() - kCrcBytes);
  ByteReader end(bytes.substr(body.size()));
  if (end.fixed<std::uint32_t>() != crc32c(body)) {
    return refused_token("the context token is corrupt or truncated");
  }
  ByteReader in(body.substr(1));
  const auto version = in.fixed<std::uint8_t>();
  if (version > kVersion) return refused_token("the context token is from a newer release");
  if (version < kVersionOldest) {
    return refused_token("the context token has an unsupported version");
  }
  ContextToken token;
  token.scope = in.fixed<std::uint64_t>();
  token.context = version == kVersionOldest ? decode_v1_context(in) : decode_context(in);
  if (version == kVersion) token.observation = in.raw(std::max<std::size_t>(in.left(), 1));
  if (!in.finished() || !decode_observation(token.observation)) {
    return refused_token("the context token is malformed");
  }
  return token;
}

ContextToken join_tokens(const ContextToken& a, const ContextToken& b) {
  Observation one = decode_observation(a.observation).value();
  const Observation other = decode_observation(b.observation).value();
  std::erase_if(one.live, [&](const Dot& dot) {
    return b.context.covers(dot) && std::ranges::find(other.live, dot) == other.live.end();
  });
  for (const Dot& dot : other.live) {
    if (!a.context.covers(dot) && one.live.size() < kObservedDotsMax) one.live.push_back(dot);
  }
  // Only a reader that has seen all writes of the other knows how many entries there are.
  const Context of_a = a.context.events();
  const Context of_b = b.context.events();
  if (of_b.dominates(of_a)) one.entry_count = other.entry_count;
  if (of_b == of_a) one.entry_count = std::min(one.entry_count, other.entry_count);
  if (of_b.concurrent(of_a)) one.entry_count = 0;
  if (one.subtotals && other.subtotals) {
    for (const auto& [run, mark] : *other.subtotals) {
      Entry& newest = one.subtotals->try_emplace(run, mark).first->second;
      if (mark.seen > newest.seen) newest = mark;
    }
  }
  if (!other.subtotals || (one.subtotals && one.subtotals->size() > kObservedSubtotalsMax)) {
    one.subtotals.reset();
  }
  ContextToken both{a.context, a.scope, encode_observation(one)};
  both.context.join(b.context);
  return both;
}

Status check_scope(std::uint64_t of_context, std::uint64_t of_key) {
  if (of_context == of_key) return {};
  return fail(ErrorCode::context_mismatch,
              "the context was read from another key or bucket; read this key and use its context");
}

Status check_same_key(const ContextToken& a, const ContextToken& b) {
  if (a.scope == b.scope) return {};
  return fail(ErrorCode::context_mismatch,
              "the contexts belong to different keys and cannot be compared or merged");
}

}  // namespace dynakv
