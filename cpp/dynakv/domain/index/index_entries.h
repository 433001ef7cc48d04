// The entries that indexes have for one key's object.
//
//   entry := term* 0x00 key          the terms of the fields, cut to kTermBytesMax together
//
// A value has an entry for each combination of its fields' terms. If those would be too many, it is
// oversize, and has one entry without a term, which every query lists.
#pragma once

#include <cstddef>
#include <span>
#include <vector>

#include "dynakv/base/result.h"
#include "dynakv/domain/index/json_fields.h"

namespace dynakv {

inline constexpr std::size_t kTermBytesMax = 256;
/// A value with more bytes of entries, or more terms in one field, is oversize.
inline constexpr std::size_t kEntriesBytesMax = std::size_t{32} << 10U;
inline constexpr std::size_t kFieldTermsMax = 4096;

Bytes index_entry(BytesView terms, BytesView key);
/// Empty if the bytes are no entry.
BytesView key_of_entry(BytesView entry);
bool is_oversize(std::span<const FieldTerms> fields, BytesView key);

/// The indexes of one bucket, for which each value is parsed once.
class IndexExtractor {
 public:
  /// Sorted, each once.
  using Entries = std::vector<Bytes>;

  explicit IndexExtractor(JsonParser parse) : parse_(parse) {}
  void add(const IndexDefinition& index);

  /// For each index, the entries of every sibling, expired or not, and those of their pooled terms,
  /// which lead to a record that is merged by field. Errors: corruption.
  Result<std::vector<Entries>> entries_of(BytesView key, BytesView encoded_object) const;

 private:
  JsonParser parse_;
  std::vector<IndexField> fields_;
  std::vector<std::size_t> field_counts_;
};

}  // namespace dynakv
