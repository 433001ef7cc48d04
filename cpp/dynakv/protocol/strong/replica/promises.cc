#include "dynakv/protocol/strong/replica/promises.h"

#include "dynakv/base/byte_io.h"
#include "dynakv/protocol/storage/store_keys.h"
#include "dynakv/protocol/strong/canary.h"

namespace dynakv::strong {

Status Promises::load() {
  const auto records =
      store_.scan(Space::node_state, kPromisePrefix, end_of_prefix(kPromisePrefix), kSlotCount);
  if (!records) return fail(records.error());
  for (const auto& [key, record] : *records) {
    const auto slot = number_behind(kPromisePrefix, key);
    ByteReader in(record);
    const Promise promise{in.fixed<std::uint64_t>(), in.fixed<std::uint64_t>()};
    if (!slot || *slot >= kSlotCount || !in.finished()) {
      return fail(ErrorCode::corruption, "the record of a promise is malformed");
    }
    promises_.resize(kSlotCount);
    promises_[*slot] = promise;
  }
  return {};
}

bool Promises::raise(Slot slot, const Promise& promise) {
  if (promise.ballot <= of(slot).ballot) return false;
  promises_.resize(kSlotCount);
  promises_[to_number(slot)] = promise;
  if (canary(StrongCanary::promise_is_not_stored)) return true;
  Bytes record;
  ByteWriter out(record);
  out.fixed(promise.ballot);
  out.fixed(promise.run);
  store_.put(Space::node_state, numbered_key(kPromisePrefix, to_number(slot)), record);
  return true;
}

}  // namespace dynakv::strong
