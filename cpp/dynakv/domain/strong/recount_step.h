// The steps by which a client makes the counts of a single-partition bucket agree with its records.
//
// The client counts one snapshot page by page, and then mends what disagreed. The difference
// between a count and its records is the same after later writes, so those need not stop.
#pragma once

#include <cstdint>
#include <vector>

#include "dynakv/base/byte_io.h"
#include "dynakv/base/result.h"
#include "dynakv/domain/object/entry.h"
#include "dynakv/domain/strong/stamp.h"

namespace dynakv::strong {

enum class RecountAction : std::uint8_t {
  /// Counts one page.
  count,
  /// Ends the snapshot.
  end,
  /// Mends one page of the container `id` at `key`; the last page adds `change` to its count.
  mend_container,
  /// Adds `change` to the count of keys.
  mend_key_count,
  /// Has the elements of the container `id` erased, to which nothing refers.
  discard,
};

struct RecountStep {
  RecountAction action = RecountAction::count;
  Bytes key;
  Bytes id;
  /// RecountResult::next of the previous page.
  Bytes cursor;
  std::int64_t change = 0;

  bool is_read_only() const { return action <= RecountAction::end; }
};

/// A container whose records disagree with its header.
struct Miscount {
  Bytes key;
  Bytes id;
  DataType type = DataType::none;
  std::uint64_t recorded = 0;
  std::uint64_t found = 0;
  /// Members of a sorted set that its index lacks.
  std::uint64_t unindexed = 0;
};

struct RecountResult {
  Stamp snapshot = 0;
  /// The bucket's present count, which is that of the snapshot on the first page.
  std::uint64_t recorded_keys = 0;
  /// The rest is of this page.
  std::uint64_t found_keys = 0;
  std::vector<Miscount> miscounts;
  /// The containers that have elements, and those to which a key, an upload or a marker refers.
  std::vector<Bytes> stored_ids;
  std::vector<Bytes> used_ids;
  /// Empty after the last page.
  Bytes next;
};

void write_recount_step(const RecountStep& step, ByteWriter& out);
/// Marks the reader bad if the input is malformed.
RecountStep read_recount_step(ByteReader& in);

Bytes encode_recount_result(const RecountResult& result);
/// Errors: protocol.
Result<RecountResult> decode_recount_result(BytesView bytes);

}  // namespace dynakv::strong
