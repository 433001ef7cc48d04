#include "dynakv/protocol/storage/store_keys.h"

#include <algorithm>
#include <bit>
#include <concepts>
#include <cstring>

#include "dynakv/base/check.h"
#include "dynakv/domain/bucket/bucket.h"
#include "dynakv/domain/object/merkle_tree.h"
#include "dynakv/protocol/config/canary.h"

namespace dynakv {
namespace {

/// Returns the place behind the number.
template <std::unsigned_integral T>
char* write_big_endian(char* at, T value) {
  static_assert(std::endian::native == std::endian::little);
  const auto swapped = static_cast<T>(__builtin_bswap64(value) >> (64 - 8 * sizeof(T)));
  std::memcpy(at, &swapped, sizeof(T));
  return at + sizeof(T);
}

template <std::unsigned_integral T>
void append_big_endian(Bytes& out, T value) {
  char raw[sizeof(T)];
  write_big_endian(raw, value);
  out.append(raw, sizeof(T));
}

std::uint64_t read_big_endian(BytesView bytes) {
  std::uint64_t value = 0;
  for (const char byte : bytes) value = value << 8 | static_cast<std::uint8_t>(byte);
  return value;
}

constexpr std::size_t kOwnerBytes = 16;
constexpr std::size_t kBeforeBucket = sizeof(std::uint16_t) + 1;
/// Slot, length of the bucket's name, token.
constexpr std::size_t kObjectKeyBytesMin = 2 + 1 + 8;

BytesView stored_bucket_of(const KeyRef& key) {
  return canary(Canary::buckets_share_records) ? kDefaultBucket : key.bucket;
}

Bytes node_key(BytesView prefix, const NodeId& node) {
  Bytes out(prefix);
  append_big_endian(out, node.high);
  append_big_endian(out, node.low);
  return out;
}

}  // namespace

Bytes object_key(const KeyRef& key) {
  Bytes out;
  write_object_key(key, out);
  return out;
}

void write_object_key(const KeyRef& key, Bytes& out) {
  DYNAKV_CHECK(key.bucket.size() <= kKeyspaceBytesMax);
  const BytesView bucket = stored_bucket_of(key);
  out.resize(kObjectKeyBytesMin + bucket.size() + key.key.size());
  char* at = write_big_endian(out.data(), to_number(key.slot()));
  at = write_big_endian(at, static_cast<std::uint8_t>(bucket.size()));
  at = std::copy(bucket.begin(), bucket.end(), at);
  at = write_big_endian(at, to_number(key.token));
  std::copy(key.key.begin(), key.key.end(), at);
}

std::uint64_t object_key_hash(const KeyRef& key) {
  return key.key_hash + (canary(Canary::buckets_share_records) ? 0 : key.bucket_hash);
}

bool is_object_key_of(const KeyRef& key, BytesView store_key) {
  const BytesView bucket = stored_bucket_of(key);
  // Slot and token follow from the key.
  return store_key.size() == kObjectKeyBytesMin + bucket.size() + key.key.size() &&
         store_key[kBeforeBucket - 1] == static_cast<char>(bucket.size()) &&
         std::equal(bucket.begin(), bucket.end(), store_key.begin() + kBeforeBucket) &&
         std::equal(key.key.begin(), key.key.end(), store_key.end() - key.key.size());
}

Bytes place_behind(const KeyRef& key) { return object_key(key) + '\0'; }

Bytes object_place(BytesView bucket, Token token) {
  return object_key(KeyRef::position(bucket, token));
}

Bytes prefix_of_bucket(BytesView bucket, Slot slot) {
  Bytes prefix;
  append_big_endian(prefix, to_number(slot));
  append_big_endian(prefix, static_cast<std::uint8_t>(bucket.size()));
  prefix.append(bucket);
  return prefix;
}

Bytes end_of_bucket(BytesView bucket, Slot slot) {
  Bytes end = end_of_prefix(prefix_of_bucket(bucket, slot));
  // Behind the very last name, the carry may go into the slot. A place needs both of its bytes.
  if (end.size() < sizeof(std::uint16_t)) end.push_back('\0');
  return end;
}

Bytes place_within(BytesView bucket, BytesView place) {
  const std::uint32_t number = slot_of_place(place);
  if (number >= kSlotCount || place == begin_of_slot(number)) return begin_of_slot(number);
  const auto slot = static_cast<Slot>(number);
  const Bytes prefix = prefix_of_bucket(bucket, slot);
  if (place.starts_with(prefix)) return Bytes(place);
  return place < prefix ? object_place(bucket, range_of(slot).first()) : begin_of_slot(number + 1);
}

std::uint32_t slot_of_place(BytesView place) {
  return static_cast<std::uint32_t>(read_big_endian(place.substr(0, sizeof(std::uint16_t))));
}

Bytes hint_key(const NodeId& owner, BytesView object) {
  Bytes out;
  out.reserve(kOwnerBytes + object.size());
  append_big_endian(out, owner.high);
  append_big_endian(out, owner.low);
  out.append(object);
  return out;
}

Bytes end_of_hints(const NodeId& owner) {
  NodeId next = owner;
  if (++next.low == 0 && ++next.high == 0) return {};
  return hint_key(next, {});
}

std::optional<ObjectKeyParts> parse_object_key(BytesView bytes) {
  if (bytes.size() < kBeforeBucket) return std::nullopt;
  ObjectKeyParts parts;
  const std::uint64_t slot = read_big_endian(bytes.substr(0, sizeof(std::uint16_t)));
  if (slot >= kSlotCount) return std::nullopt;
  parts.slot = static_cast<Slot>(slot);
  const auto length = static_cast<std::uint8_t>(bytes[kBeforeBucket - 1]);
  const std::size_t bucket_bytes = length == 0 ? kKeyspaceBytesMax : length;
  const std::size_t before_key = kBeforeBucket + bucket_bytes + sizeof(std::uint64_t);
  if (bytes.size() < before_key) return std::nullopt;
  parts.bucket = bytes.substr(kBeforeBucket, bucket_bytes);
  parts.key = bytes.substr(before_key);
  return parts;
}

Bytes begin_of_slot(std::uint32_t slot) {
  Bytes out;
  append_big_endian(out, static_cast<std::uint16_t>(slot));
  return out;
}

std::optional<HintKeyParts> parse_hint_key(BytesView bytes) {
  if (bytes.size() < kOwnerBytes) return std::nullopt;
  const auto object = parse_object_key(bytes.substr(kOwnerBytes));
  if (!object) return std::nullopt;
  return HintKeyParts{{read_big_endian(bytes.substr(0, 8)), read_big_endian(bytes.substr(8, 8))},
                      object->bucket,
                      object->key};
}

Bytes numbered_key(BytesView prefix, std::uint32_t number) {
  Bytes out(prefix);
  append_big_endian(out, number);
  return out;
}

std::optional<std::uint32_t> number_behind(BytesView prefix, BytesView bytes) {
  if (!bytes.starts_with(prefix) || bytes.size() != prefix.size() + sizeof(std::uint32_t)) {
    return std::nullopt;
  }
  return static_cast<std::uint32_t>(read_big_endian(bytes.substr(prefix.size())));
}

Bytes index_key(BytesView prefix, std::uint64_t index) {
  Bytes out(prefix);
  append_big_endian(out, index);
  return out;
}

std::optional<std::uint64_t> index_behind(BytesView prefix, BytesView bytes) {
  if (!bytes.starts_with(prefix) || bytes.size() < prefix.size() + sizeof(std::uint64_t)) {
    return std::nullopt;
  }
  return read_big_endian(bytes.substr(prefix.size(), sizeof(std::uint64_t)));
}

Bytes actor_journal_key(std::uint64_t place) {
  Bytes out(kActorPrefix);
  append_big_endian(out, static_cast<std::uint16_t>(place));
  return out;
}

Bytes peer_key(const NodeId& peer) { return node_key(kPeerPrefix, peer); }
Bytes member_key(const NodeId& member) { return node_key(kMemberPrefix, member); }

Bytes end_of_prefix(BytesView prefix) {
  Bytes out(prefix.substr(0, prefix.find_last_not_of('\xff') + 1));
  if (!out.empty()) ++out.back();
  return out;
}

}  // namespace dynakv
