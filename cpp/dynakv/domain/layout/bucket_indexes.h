// The layout changes that create and drop secondary indexes (docs/internals/indexes.md).
#pragma once

#include <cstddef>
#include <span>

#include "dynakv/base/byte_io.h"
#include "dynakv/base/result.h"
#include "dynakv/domain/layout/layout.h"

namespace dynakv {

inline constexpr std::size_t kBucketIndexesMax = 8;
inline constexpr std::size_t kIndexCountMax = 256;

std::span<const BucketIndex> indexes_of(const Layout& layout, BytesView bucket);
/// Null if there is none. `name` is IndexDefinition::name.
const BucketIndex* find_index(const Layout& layout, BytesView bucket, BytesView name);
/// The error of a query for which there is none.
Error no_index_error(const Layout& layout, BytesView bucket, BytesView name);

/// The bucket gets properties of its own, which fixes its kind. Errors: invalid_argument.
Result<Layout> with_index(const Layout& parent, const Bytes& bucket, BytesView definition);
/// Errors: invalid_argument.
Result<Layout> without_index(const Layout& parent, const Bytes& bucket, BytesView definition);
/// Whether `next` is one of these two. Errors: invalid_argument.
Status check_index_change(const Layout& parent, const Layout& next);
/// Gives the indexes of a cleared bucket new IDs, so that nodes discard their entries.
void restart_indexes(BytesView bucket, Layout& next);

/// indexes := count:varint (bucket:string count:varint (id:varint name:string)+)*
void write_indexes(const Layout& layout, ByteWriter& out);
/// REQUIRES: the layout has its buckets.
void read_indexes(ByteReader& in, Layout& layout);

}  // namespace dynakv
