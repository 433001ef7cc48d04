#include "bench/samples.h"

#include "dynakv/domain/object/object_format.h"
#include "dynakv/protocol/messages/replication/replica_messages.h"
#include "bench/measure.h"

namespace dynakv::bench {
namespace {

constexpr std::uint64_t kActors = 3;

Dot dot_of(std::uint64_t actor, std::uint64_t counter) {
  return {static_cast<ActorId>(0x1234'5678'9abc'def0u + actor), counter};
}

}  // namespace

Object object_of(std::uint64_t siblings, std::uint64_t counter) {
  Object object;
  for (std::uint64_t actor = 0; actor < kActors; ++actor) {
    const Context seen = siblings == 1 ? object.context() : Context{};
    object.put(seen, dot_of(actor, counter), {.value = Bytes(kSampleValueBytes, 'v')});
  }
  require(object.siblings().size() == siblings, "siblings of the object");
  return object;
}

Object after_one_write(Object object) {
  Context seen;
  seen.add_isolated(object.siblings().front().dot);
  object.put(seen, dot_of(0, 101), {.value = Bytes(kSampleValueBytes, 'w')});
  return object;
}

Message replica_put() {
  ReplicaPut put;
  put.envelope = {"default", Bytes(16, 'k'), {static_cast<LayoutVersion>(1)}};
  put.object = encode_object(object_of(1, 100));
  put.actor = dot_of(0, 0).actor;
  put.progress = {1, 2, 3};
  return {static_cast<RequestId>(77), std::move(put)};
}

void decode_once(FrameReader& reader, BytesView frame) {
  reader.feed(frame);
  const auto decoded = reader.next();
  require(decoded && *decoded, "decode");
  keep(decoded);
  (void)reader.next();
}

}  // namespace dynakv::bench
