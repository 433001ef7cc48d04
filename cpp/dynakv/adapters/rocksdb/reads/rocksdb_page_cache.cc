#include "dynakv/adapters/rocksdb/reads/rocksdb_page_cache.h"

#include <algorithm>

#include "dynakv/base/byte_io.h"

namespace dynakv {
namespace {

constinit thread_local PageCacheReader* page_cache_reader = nullptr;

/// A block ends in its type of compression and a checksum. A compressed one begins with its size.
std::uint64_t uncompressed_size(BytesView block) {
  constexpr std::size_t kTrailerBytes = 5;
  const bool is_compressed =
      block.size() > kTrailerBytes && block[block.size() - kTrailerBytes] != 0;
  return is_compressed ? ByteReader(block).varint() : block.size();
}

}  // namespace

PageCacheReader::Scope::Scope(PageCacheReader& reader) { page_cache_reader = &reader; }

PageCacheReader::Scope::~Scope() { page_cache_reader = nullptr; }

PageCacheReader* PageCacheReader::of_this_thread() { return page_cache_reader; }

bool PageCacheReader::read(const RocksDbSystemTable* table, std::uint64_t offset,
                           std::span<char> block) {
  if (block.size() > kBlockBytes) return false;
  if (table == nullptr || !table->read_at_once(offset, block.size(), block.data())) {
    pause_left_ = pause_;
    pause_ = std::min(2 * pause_ + 1, kLongestPause);
    return false;
  }
  pause_ /= 2;
  const std::uint64_t size = uncompressed_size({block.data(), block.size()});
  step_bytes_ += std::min<std::uint64_t>(size, kBlockBytes);
  if (size > kBlockBytes) return false;
  ++read_count_;
  return true;
}

}  // namespace dynakv
