#include "dynakv/protocol/strong/replica/accepted_losses.h"

#include <algorithm>

#include "dynakv/base/byte_io.h"
#include "dynakv/domain/layout/next_layout.h"
#include "dynakv/protocol/storage/store_keys.h"

namespace dynakv::strong {

Status AcceptedLosses::load() {
  const auto records = store_.scan(Space::node_state, kAcceptedPrefix,
                                   end_of_prefix(kAcceptedPrefix), kBucketCountMax + 1);
  if (!records) return fail(records.error());
  for (const auto& [key, record] : *records) {
    ByteReader in(record);
    kept_[key.substr(kAcceptedPrefix.size())] = in.fixed<std::uint32_t>();
    if (!in.finished()) {
      return fail(ErrorCode::corruption, "the record of an accepted loss is malformed");
    }
  }
  return {};
}

void AcceptedLosses::follow(const Layout& layout) {
  for (const auto& [bucket, other] : layout.move.buckets) {
    const std::uint32_t present = layout.properties_of(bucket).loss_accepted_at;
    const std::uint32_t latest = std::max(present, other.loss_accepted_at);
    if (present == other.loss_accepted_at || latest <= kept_[bucket]) continue;
    kept_[bucket] = latest;
    Bytes record;
    ByteWriter(record).fixed(latest);
    store_.put(Space::node_state, Bytes(kAcceptedPrefix) + bucket, record);
  }
}

std::uint32_t AcceptedLosses::of(const Layout& layout, BytesView keyspace) const {
  const auto kept = kept_.find(layout.listed_name_of(keyspace));
  return std::max(layout.properties_of(keyspace).loss_accepted_at,
                  kept != kept_.end() ? kept->second : 0);
}

}  // namespace dynakv::strong
