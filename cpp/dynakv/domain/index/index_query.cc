#include "dynakv/domain/index/index_query.h"

#include <algorithm>
#include <string>
#include <tuple>

#include "dynakv/base/byte_io.h"
#include "dynakv/domain/index/index_canary.h"
#include "dynakv/domain/index/index_entries.h"
#include "dynakv/domain/index/terms.h"

namespace dynakv {
namespace {

/// The scalars of an argument, which may be one array of them.
class ArgumentScalars final : public JsonEvents {
 public:
  std::vector<std::pair<JsonScalar::Type, Bytes>> scalars;
  std::size_t container_count = 0;
  bool has_object = false;

  void reset() override { *this = {}; }
  void begin(bool is_object) override {
    ++container_count;
    has_object = has_object || is_object;
  }
  void end() override {}
  void name(BytesView) override {}
  void scalar(const JsonScalar& scalar) override { scalars.emplace_back(scalar.type, scalar.text); }
};

auto refused_query(const std::string& reason) { return fail(ErrorCode::invalid_argument, reason); }

Result<Bytes> argument_term(const IndexField& field, const JsonScalar& given) {
  auto term = term_of(given, field.cast);
  if (term && (field.cast == FieldCast::none || !is_string_term(*term))) return std::move(*term);
  const char* expected = term && field.cast == FieldCast::time ? "an ISO 8601 date or time"
                                                               : "a finite number below 1e308";
  return refused_query("'" + printable(given.text) + "' for the field " + printable(field.text) +
                       " is not " + expected);
}

Result<ArgumentScalars> scalar_in(JsonParser parse, const char* name, BytesView json) {
  ArgumentScalars given;
  if (parse(json, given) && given.container_count == 0) return given;
  return refused_query(std::string(name) + " must be one JSON string, number, boolean or null");
}

/// The bound right behind all terms that begin with this prefix of strings.
Bytes behind_strings(Bytes prefix) {
  prefix.resize(prefix.find_last_not_of('\xff') + 1);
  ++prefix.back();
  return prefix;
}

}  // namespace

Result<IndexQuery> IndexQuery::make(JsonParser parse, BytesView index,
                                    const QueryArguments& arguments) {
  auto definition = parse_index(index);
  if (!definition) return fail(definition.error());
  IndexQuery query(parse, std::move(*definition), arguments.is_reversed);
  if (Status taken = query.take_equal(arguments.equal); !taken) return fail(taken.error());
  if (Status taken = query.take_bounds(arguments); !taken) return fail(taken.error());
  return query;
}

Status IndexQuery::take_equal(BytesView json) {
  if (json.empty()) return {};
  ArgumentScalars given;
  if (!parse_(json, given) || given.container_count != 1 || given.has_object) {
    return refused_query(R"(equal must be a JSON array of scalars, such as ["ann", 3])");
  }
  if (given.scalars.size() > index_.fields.size()) {
    return refused_query("the query has more values than the index " + printable(index_.name) +
                         " has fields");
  }
  for (const auto& [type, text] : given.scalars) {
    auto term = argument_term(index_.fields[equal_.size()], {type, text});
    if (!term) return fail(term.error());
    equal_.push_back(std::move(*term));
  }
  return {};
}

Status IndexQuery::take_bounds(const QueryArguments& arguments) {
  if (arguments.start.empty() && arguments.stop.empty() && arguments.prefix.empty()) return {};
  if (equal_.size() == index_.fields.size()) {
    return refused_query("the values fix every field of the index " + printable(index_.name) +
                         ", so start, stop and prefix have none to apply to");
  }
  const IndexField& field = index_.fields[equal_.size()];
  for (const auto& [name, json, is_start] :
       {std::tuple("start", &arguments.start, true), std::tuple("stop", &arguments.stop, false)}) {
    if (json->empty()) continue;
    const auto given = scalar_in(parse_, name, *json);
    if (!given) return fail(given.error());
    auto term = argument_term(field, {given->scalars[0].first, given->scalars[0].second});
    if (!term) return fail(term.error());
    // An open end stays within the type of the other bound.
    if (is_start || arguments.start.empty()) std::tie(low_, high_) = bounds_of_type(*term);
    (is_start ? low_ : high_) = std::move(*term);
  }
  if (arguments.prefix.empty()) return {};
  const auto given = scalar_in(parse_, "prefix", arguments.prefix);
  if (!given) return fail(given.error());
  if (given->scalars[0].first != JsonScalar::Type::string || field.cast != FieldCast::none) {
    return refused_query("prefix applies only to text; for numbers and times, use start and stop");
  }
  const Bytes prefix = prefix_of_strings(given->scalars[0].second);
  low_ = std::max(low_, prefix);
  high_ = std::min(high_, behind_strings(prefix));
  return {};
}

IndexRange IndexQuery::range() const {
  Bytes head;
  for (const Bytes& term : equal_) head += term;
  IndexRange range{index_.name, equal_.size() == index_.fields.size() ? head : head + low_,
                   head + high_, is_reversed_};
  range.first.resize(std::min(range.first.size(), kTermBytesMax));
  if (range.last.size() > kTermBytesMax) {
    range.last.resize(kTermBytesMax);
    if (!canary(IndexCanary::cut_stop_is_excluded)) range.last.push_back('\x01');
  }
  return range;
}

std::optional<Bytes> IndexQuery::place_of(BytesView value, BytesView key) const {
  std::vector<FieldTerms> fields = terms_in(parse_, value, index_.fields, SIZE_MAX);
  if (fields.front().empty()) return std::nullopt;
  const bool has_one_entry = is_oversize(fields, key);
  Bytes first_terms;
  for (std::size_t i = 0; i < fields.size(); ++i) {
    FieldTerms& terms = fields[i];
    if (terms.empty()) terms.emplace_back(kAbsentTerm);
    std::erase_if(terms, [&](const Bytes& term) {
      if (i < equal_.size()) return term != equal_[i];
      return i == equal_.size() && (term < low_ || term >= high_);
    });
    if (terms.empty()) return std::nullopt;
    first_terms += is_reversed_ ? std::ranges::max(terms) : std::ranges::min(terms);
  }
  return index_entry(has_one_entry ? BytesView() : first_terms, key);
}

bool IndexQuery::admits(BytesView entry, std::span<const BytesView> values,
                        std::optional<BytesView> resolved) {
  if (canary(IndexCanary::entry_is_trusted)) return !values.empty();
  const BytesView key = key_of_entry(entry);
  std::set<Bytes> places;
  for (const BytesView value : values) {
    if (auto place = place_of(value, key)) places.insert(std::move(*place));
  }
  if (places.size() > 1 && canary(IndexCanary::one_place_for_all_siblings)) {
    places = {is_reversed_ ? *places.rbegin() : *places.begin()};
  }
  // No owner need have the entry of a value that only the resolver has made.
  bool is_anywhere = false;
  if (resolved) {
    const std::optional<Bytes> place = place_of(*resolved, key);
    if (!place) return false;
    is_anywhere = !places.contains(*place);
    places = {*place};
  }
  if (!is_anywhere && !places.contains(Bytes(entry))) return false;
  if (!returned_.empty() && returned_.contains(hash128(key))) return false;
  if ((is_anywhere || places.size() > 1) && returned_.size() < kReturnedKeysMax &&
      !canary(IndexCanary::siblings_are_forgotten)) {
    returned_.insert(hash128(key));
  }
  return true;
}

Bytes IndexQuery::cursor_of(BytesView entry) const {
  // The bounds are left out, since a caller may compute them anew for each page.
  std::uint32_t sum = crc32c(index_.name, is_reversed_ ? 1 : 0);
  for (const Bytes& term : equal_) sum = crc32c(term, sum);
  Bytes cursor;
  ByteWriter(cursor).fixed(crc32c(entry, sum));
  return cursor.append(entry);
}

Result<Bytes> IndexQuery::entry_in(BytesView cursor, std::size_t entry_bytes_max) const {
  const BytesView entry = cursor.substr(std::min(cursor.size(), sizeof(std::uint32_t)));
  if (entry.size() <= entry_bytes_max && cursor_of(entry) == cursor) return Bytes(entry);
  return refused_query(
      "the cursor is malformed, or belongs to a query with another index, other values or the "
      "other direction");
}

}  // namespace dynakv
