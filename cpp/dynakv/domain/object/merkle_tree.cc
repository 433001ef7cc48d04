#include "dynakv/domain/object/merkle_tree.h"

#include <algorithm>
#include <span>

#include "dynakv/base/check.h"

namespace dynakv {

SlotTree SlotTree::for_entries(std::size_t count) {
  SlotTree tree;
  const std::size_t leaves = std::bit_ceil(std::max<std::size_t>(count / kEntriesPerLeaf, 1));
  if (leaves > 1) tree.leaves_.resize(std::min(leaves, std::size_t{1} << kLeafBitsMax));
  return tree;
}

Hash128* SlotTree::leaf_of(Token token) {
  if (leaves_.empty()) return nullptr;
  return &leaves_[(to_number(token) << kSlotBits) >> (64 - leaf_bits())];
}

void SlotTree::add(Token token, const Hash128& entry) {
  ++count_;
  change(token, {}, entry);
}

void SlotTree::change(Token token, const Hash128& before, const Hash128& after) {
  Hash128 difference = before;
  difference ^= after;
  whole_ ^= difference;
  if (Hash128* leaf = leaf_of(token)) *leaf ^= difference;
}

void SlotTree::remove(Token token, const Hash128& entry) {
  if (count_ > 0) --count_;  // a tree that waits to be rebuilt may not have counted the entry
  change(token, entry, {});
}

void SlotTree::write(ByteWriter& out) const {
  out.varint(count_);
  out.fixed(static_cast<std::uint8_t>(leaf_bits()));
  for (const Hash128& leaf : leaves_.empty() ? std::span(&whole_, 1) : std::span(leaves_)) {
    out.fixed(leaf.high);
    out.fixed(leaf.low);
  }
}

SlotTree SlotTree::read(ByteReader& in) {
  SlotTree tree;
  tree.count_ = static_cast<std::uint32_t>(in.varint());
  const int bits = in.fixed<std::uint8_t>();
  if (bits > kLeafBitsMax || (sizeof(Hash128) << bits) > in.left()) in.refuse();
  if (!in.ok()) return {};
  if (bits > 0) tree.leaves_.resize(std::size_t{1} << bits);
  for (std::size_t i = 0; i < std::size_t{1} << bits; ++i) {
    const Hash128 leaf{in.fixed<std::uint64_t>(), in.fixed<std::uint64_t>()};
    tree.whole_ ^= leaf;
    if (bits > 0) tree.leaves_[i] = leaf;
  }
  return tree;
}

Hash128 SlotTree::digest_of(TokenRange part) const {
  const int bits = part.depth() - kSlotBits;
  DYNAKV_CHECK(0 <= bits && bits <= leaf_bits());
  if (bits == 0) return whole_;
  const std::size_t count = leaves_.size() >> bits;
  const std::size_t first = (part.number & ((std::uint32_t{1} << bits) - 1)) * count;
  Hash128 digest;
  for (std::size_t i = first; i < first + count; ++i) digest ^= leaves_[i];
  return digest;
}

}  // namespace dynakv
