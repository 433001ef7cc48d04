#include "dynakv/node/resp/data/sample.h"

#include <algorithm>
#include <limits>
#include <set>
#include <utility>

#include "dynakv/protocol/containers/sorted_set.h"

namespace dynakv::resp {
namespace {

/// Up to this size a key is read whole, and every element has exactly the same chance.
constexpr std::size_t kWholeSampleCount = 128;
/// What one seek costs, in elements.
constexpr std::size_t kSeekCost = 16;

}  // namespace

Sample::Sample(const DataCall& call, DataType type, std::int64_t count)
    : random_(call.seed), has_repeats_(count < 0) {
  const auto wanted = static_cast<std::size_t>(has_repeats_ ? -count : count);
  const std::size_t available = call.table_if_any() != nullptr ? call.key().size(type) : 0;
  if (available > kWholeSampleCount && wanted < available / kSeekCost) {
    size_ = wanted;
    seek(call, type);
    return;
  }
  elements_ = call.key().elements(type);
  size_ = has_repeats_ && !elements_.empty() ? wanted : std::min(wanted, elements_.size());
}

void Sample::seek(const DataCall& call, DataType type) {
  const strong::Fields fields(call.container(call.arguments[1], type));
  std::set<Bytes> taken;
  while (elements_.size() < size_ && !call.table().records().is_exhausted()) {
    auto [name, value] = fields.draw(random_);
    if (!has_repeats_ && !taken.insert(name).second) continue;
    elements_.emplace_back(std::move(name), strong::KeyTable::element_of(type, value).value);
  }
  has_repeats_ = false;
  size_ = elements_.size();
}

const Key::Elements::value_type* Sample::next() {
  if (drawn_ == size_) return nullptr;
  const std::size_t index = drawn_++;
  if (has_repeats_) return &elements_[random_.below(elements_.size())];
  std::swap(elements_[index], elements_[index + random_.below(elements_.size() - index)]);
  return &elements_[index];
}

void reply_with_sample(DataCall& call, DataType type) {
  const bool has_count = call.arguments.size() > 2;
  const std::int64_t count = has_count ? sample_count_argument(call.arguments[2]) : 1;
  call.limit_arguments(4);
  const bool has_values = call.arguments.size() == 4;
  const bool is_hash = type == DataType::map;
  if (has_values && !is_keyword(call.arguments[3], is_hash ? "withvalues" : "withscores")) {
    throw CommandError(kSyntaxError);
  }
  if (has_values && count > std::numeric_limits<std::int64_t>::max() / 2) {
    throw CommandError("ERR value is out of range");
  }
  Sample chosen(call, type, count);
  RespWriter& reply = call.reply;
  if (has_count) {
    reply.array(has_values && !reply.is_resp3 ? 2 * chosen.size() : chosen.size());
  } else if (chosen.size() == 0) {
    reply.null();
  }
  while (const auto* element = chosen.next()) {
    if (has_values && reply.is_resp3) reply.array(2);
    reply.bulk(element->first);
    if (!has_values) continue;
    is_hash ? reply.bulk(element->second)
            : reply.real(strong::SortedSet::score_in(element->second));
  }
}

}  // namespace dynakv::resp
