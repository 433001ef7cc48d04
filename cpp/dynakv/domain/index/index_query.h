// The client's side of one query: which entries it lists, and at which of them it returns a key.
//
// An entry only names a candidate. A value's place is the entry of its first matching terms in the
// query's direction, and a key is returned at the place of one of the values that a get has found.
#pragma once

#include <cstddef>
#include <optional>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "dynakv/base/hash.h"
#include "dynakv/domain/index/index_range.h"
#include "dynakv/domain/index/json_fields.h"

namespace dynakv {

/// Keys with several places that one query remembers.
inline constexpr std::size_t kReturnedKeysMax = 65'536;

/// Each is JSON, or empty if it is not given.
struct QueryArguments {
  /// An array with the values of the leading fields.
  Bytes equal;
  /// For the next field. `start` is included, and `stop` is not.
  Bytes start;
  Bytes stop;
  Bytes prefix;
  bool is_reversed = false;
};

class IndexQuery {
 public:
  /// Errors: invalid_argument.
  static Result<IndexQuery> make(JsonParser parse, BytesView index,
                                 const QueryArguments& arguments);

  const IndexDefinition& index() const { return index_; }
  /// The entries that include every match.
  IndexRange range() const;

  /// Whether the entry's key is a result here. `values` are its visible siblings, and `resolved` is
  /// what a resolver has made of them, which must then match.
  bool admits(BytesView entry, std::span<const BytesView> values,
              std::optional<BytesView> resolved = std::nullopt);

  /// The position behind an entry, in a form that other queries refuse. Empty is the beginning.
  Bytes cursor_of(BytesView entry) const;
  /// Errors: invalid_argument.
  Result<Bytes> entry_in(BytesView cursor, std::size_t entry_bytes_max) const;

 private:
  IndexQuery(JsonParser parse, IndexDefinition index, bool is_reversed)
      : parse_(parse), index_(std::move(index)), is_reversed_(is_reversed) {}

  Status take_equal(BytesView json);
  Status take_bounds(const QueryArguments& arguments);
  /// Nothing if the value does not match.
  std::optional<Bytes> place_of(BytesView value, BytesView key) const;

  JsonParser parse_;
  IndexDefinition index_;
  bool is_reversed_;
  std::vector<Bytes> equal_;
  /// The terms of the next field lie from the one up to the other. These defaults include all.
  Bytes low_ = "\x01";
  Bytes high_ = "\xff";
  std::set<Hash128> returned_;
};

}  // namespace dynakv
