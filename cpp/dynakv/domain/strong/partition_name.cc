#include "dynakv/domain/strong/partition_name.h"

#include <cstdint>

#include "dynakv/base/byte_io.h"
#include "dynakv/base/hash.h"

namespace dynakv::strong {

Location locate(const BucketProperties& bucket, BytesView keyspace, BytesView key, bool is_lock) {
  if (!bucket.is_single_partition || is_lock) return locate_record(keyspace, key);
  const BytesView name = bucket_of_keyspace(keyspace);
  Bytes partition_key;
  ByteWriter(partition_key).fixed(static_cast<std::uint32_t>(hash64(name)));
  Location location{{item_keyspace_of(name), item_key(partition_key, {})},
                    Bytes(1, is_item_keyspace(keyspace) ? kItemTag : kKeyTag)};
  location.name.append(key);
  return location;
}

Slot slot_of_database(BytesView bucket) {
  return locate({.is_single_partition = true}, bucket, {}, false).partition.head().slot();
}

Location locate_record(BytesView keyspace, BytesView key) {
  const BytesView name = is_item_keyspace(keyspace) ? split_item_key(key).sort_key : BytesView();
  key.remove_suffix(name.size());
  return {{Bytes(keyspace), Bytes(key)}, Bytes(name)};
}

}  // namespace dynakv::strong
