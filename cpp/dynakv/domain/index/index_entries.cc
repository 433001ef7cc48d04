#include "dynakv/domain/index/index_entries.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "dynakv/domain/index/index_canary.h"
#include "dynakv/domain/index/terms.h"
#include "dynakv/domain/object/object_format.h"
#include "dynakv/domain/object/object_kinds.h"

namespace dynakv {
namespace {

using ValueTerms = std::vector<FieldTerms>;

template <typename Text>
void sort_without_repeats(std::vector<Text>& texts) {
  std::ranges::sort(texts);
  texts.erase(std::unique(texts.begin(), texts.end()), texts.end());
}

/// The combinations of the fields' terms, each cut; nothing if the value is oversize.
std::optional<std::vector<Bytes>> combinations_of(std::span<const FieldTerms> fields,
                                                  BytesView key) {
  std::vector<Bytes> combined(fields.front().empty() ? 0 : 1);
  for (const FieldTerms& field : fields) {
    if (combined.empty()) break;
    if (field.size() > kFieldTermsMax) return std::nullopt;
    std::vector<BytesView> terms(field.begin(), field.end());
    sort_without_repeats(terms);
    if (terms.empty()) terms.push_back(kAbsentTerm);
    std::vector<Bytes> longer;
    std::size_t bytes = 0;
    for (const Bytes& head : combined) {
      for (const BytesView term : terms) {
        longer.emplace_back(head).append(term.substr(0, kTermBytesMax - head.size()));
        bytes += longer.back().size() + 1 + key.size();
        if (bytes > kEntriesBytesMax) return std::nullopt;
      }
    }
    combined = std::move(longer);
  }
  return combined;
}

void add_entries(std::span<const FieldTerms> fields, BytesView key, std::vector<Bytes>& entries) {
  const auto combined = combinations_of(fields, key);
  if (!combined) return entries.push_back(index_entry({}, key));
  for (const Bytes& terms : *combined) entries.push_back(index_entry(terms, key));
}

ValueTerms pooled(const std::vector<ValueTerms>& values) {
  ValueTerms pool(values.front().size());
  for (const ValueTerms& value : values) {
    for (std::size_t i = 0; i < pool.size(); ++i) {
      if (pool[i].size() > kFieldTermsMax) continue;
      pool[i].insert(pool[i].end(), value[i].begin(), value[i].end());
    }
  }
  return pool;
}

}  // namespace

Bytes index_entry(BytesView terms, BytesView key) {
  return Bytes(terms.substr(0, kTermBytesMax)).append(1, '\0').append(key);
}

BytesView key_of_entry(BytesView entry) {
  const std::size_t end = entry.find('\0');
  return end == BytesView::npos ? BytesView() : entry.substr(end + 1);
}

bool is_oversize(std::span<const FieldTerms> fields, BytesView key) {
  return !combinations_of(fields, key);
}

void IndexExtractor::add(const IndexDefinition& index) {
  fields_.insert(fields_.end(), index.fields.begin(), index.fields.end());
  field_counts_.push_back(index.fields.size());
}

Result<std::vector<IndexExtractor::Entries>> IndexExtractor::entries_of(
    BytesView key, BytesView encoded_object) const {
  std::vector<ValueTerms> values;
  const auto add_value = [&](BytesView value) {
    values.push_back(terms_in(parse_, value, fields_, kFieldTermsMax + 1));
  };
  if (SimpleObject simple; decode_simple_object(encoded_object, simple)) {
    if (simple.sibling) add_value(simple.sibling->value);
  } else {
    auto decoded = decode_object(encoded_object);
    if (!decoded) return fail(decoded.error());
    const Object object = as_kind(ObjectKind::siblings, std::move(*decoded));
    for (const Sibling& sibling : object.siblings()) add_value(sibling.payload.value);
  }
  if (values.size() > 1 && canary(IndexCanary::first_sibling_only)) values.resize(1);
  // The pool comes in addition. A reader who sees only one of the siblings expects its own entries.
  if (values.size() > 1) values.push_back(pooled(values));
  if (values.size() > 1 && canary(IndexCanary::pool_replaces_siblings)) values = {values.back()};

  std::vector<Entries> all(field_counts_.size());
  for (std::size_t i = 0, first = 0; i < all.size(); first += field_counts_[i++]) {
    for (const ValueTerms& value : values) {
      add_entries(std::span(value).subspan(first, field_counts_[i]), key, all[i]);
    }
    sort_without_repeats(all[i]);
  }
  return all;
}

}  // namespace dynakv
