// Merkle trees over the tokens of keys: what two replicas compare to find where they differ
// (Dynamo §4.7).
//
// The digest of a range of tokens is the exclusive or of its entries' digests. So an entry is added
// and removed by the same operation, the order does not matter, and the digests of two halves give
// that of the whole. Only the leaves are kept; two trees with different leaves can be compared.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "dynakv/base/byte_io.h"
#include "dynakv/base/hash.h"
#include "dynakv/base/types.h"

namespace dynakv {

/// All tokens that begin with the same bits. They are numbered like the places of a binary heap: 1
/// is the whole ring, and n has the halves 2n and 2n + 1.
struct TokenRange {
  std::uint32_t number = 1;

  /// Bits that all its tokens begin with.
  constexpr int depth() const { return std::bit_width(number) - 1; }
  /// One of its 2^bits equal parts.
  constexpr TokenRange part(int bits, std::uint32_t index) const {
    return {(number << bits) + index};
  }
  /// The range of 2^bits times its size that it is in.
  constexpr TokenRange outer(int bits) const { return {number >> bits}; }
  constexpr Token first() const {
    return depth() == 0 ? Token{} : static_cast<Token>(std::uint64_t{number} << (64 - depth()));
  }
  constexpr Token last() const {
    const std::uint64_t behind = depth() == 0 ? ~std::uint64_t{} : ~std::uint64_t{} >> depth();
    return static_cast<Token>(to_number(first()) | behind);
  }
  constexpr bool contains(Token token) const { return first() <= token && token <= last(); }

  auto operator<=>(const TokenRange&) const = default;
};

constexpr TokenRange range_of(Slot slot) {
  return {static_cast<std::uint32_t>(kSlotCount) + to_number(slot)};
}

/// Leaves that a slot may have, as a power of two. More would not fit a TokenRange.
inline constexpr int kLeafBitsMax = 31 - kSlotBits;

/// The tree of one slot. Its number of leaves follows that of its entries, when it is made anew.
class SlotTree {
 public:
  /// Entries for each leaf. 32 give half a byte of memory for each; a leaf that differs costs the
  /// comparison of its entries.
  static constexpr std::size_t kEntriesPerLeaf = 32;
  static constexpr std::size_t kEntriesPerLeafMax = 4 * kEntriesPerLeaf;

  SlotTree() = default;
  /// For about so many entries.
  static SlotTree for_entries(std::size_t count);

  void add(Token token, const Hash128& entry);
  void change(Token token, const Hash128& before, const Hash128& after);
  void remove(Token token, const Hash128& entry);

  /// It has so many more entries than it was made for that it should be made anew.
  bool is_crowded() const { return count_ > (kEntriesPerLeafMax << leaf_bits()); }
  std::size_t count() const { return count_; }
  /// It has 2^leaf_bits() leaves.
  int leaf_bits() const { return leaves_.empty() ? 0 : std::bit_width(leaves_.size()) - 1; }
  const Hash128& digest() const { return whole_; }
  /// Of a part of the slot. REQUIRES: the part is a leaf or larger.
  Hash128 digest_of(TokenRange part) const;

  /// tree := count:varint leaf_bits:u8 leaf:2*u64*
  void write(ByteWriter& out) const;
  /// Marks `in` as malformed if it holds no tree.
  static SlotTree read(ByteReader& in);

 private:
  Hash128* leaf_of(Token token);

  Hash128 whole_;
  /// None while the whole slot is one leaf.
  std::vector<Hash128> leaves_;
  std::uint32_t count_ = 0;
};

}  // namespace dynakv
