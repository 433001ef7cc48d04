#include "dynakv/domain/object/premise.h"

#include <algorithm>
#include <optional>

#include "dynakv/base/byte_io.h"
#include "dynakv/domain/canary.h"
#include "dynakv/domain/object/object_format.h"

namespace dynakv {
namespace {

constexpr std::size_t kPremiseDotBytesMin = 9;

std::optional<Premise> decode_premise(BytesView bytes) {
  ByteReader in(bytes);
  const auto read_dot = [&in] {
    const auto actor = static_cast<ActorId>(in.fixed<std::uint64_t>());
    return Dot{actor, in.varint()};
  };
  Premise premise{.seen = decode_context(in)};
  premise.write_id = in.fixed<std::uint64_t>();
  premise.own = read_dot();
  for (std::size_t left = in.count(kPremiseDotBytesMin); left > 0; --left) {
    premise.live.push_back(read_dot());
  }
  return in.finished() ? std::optional(std::move(premise)) : std::nullopt;
}

}  // namespace

Bytes encode_premise(const Premise& premise) {
  Bytes bytes;
  ByteWriter out(bytes);
  const auto write_dot = [&out](const Dot& dot) {
    out.fixed(to_number(dot.actor));
    out.varint(dot.counter);
  };
  encode_context(premise.seen, out);
  out.fixed(premise.write_id);
  write_dot(premise.own);
  out.varint(premise.live.size());
  std::ranges::for_each(premise.live, write_dot);
  return bytes;
}

bool has_rival(BytesView encoded_premise, BytesView object) {
  if (object.empty() || canary(DomainCanary::rival_is_overlooked)) return false;
  auto premise = decode_premise(encoded_premise);
  auto held = decode_outline(object);
  if (!premise || !held) return true;
  auto& [seen, write_id, own, live] = *premise;
  const std::uint64_t latest = own.counter != 0 ? held->context.highest_counter_of(own.actor) : 0;
  bool holds_write = latest != 0 && latest >= own.counter;
  for (const SiblingView& each : siblings_unseen_by(seen, object)) {
    const bool is_attempt = write_id != 0 && write_of(each.write_id) == write_of(write_id);
    const bool is_later = latest != 0 && each.dot.actor == own.actor && each.dot >= own;
    if (!is_attempt && !is_later) return true;
    // The attempt's coordinator has judged its own earlier events.
    seen.advance(each.dot);
    holds_write = true;
  }
  if (latest != 0) seen.advance({own.actor, latest});
  held->context.drop_markers();
  if (!seen.descends(held->context)) return true;
  return !holds_write && std::ranges::any_of(live, [&held](const Dot& dot) {
    return held->context.covers(dot) && !std::ranges::binary_search(held->dots, dot);
  });
}

}  // namespace dynakv
