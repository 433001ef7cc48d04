// SORT and SORT_RO.
#include <algorithm>
#include <cerrno>
#include <optional>
#include <tuple>
#include <vector>

#include "dynakv/node/resp/data/scored.h"
#include "dynakv/protocol/containers/list.h"

namespace dynakv::resp {
namespace {

struct SortOptions {
  SortOptions(const Command& command, std::span<const BytesView> words) {
    for (std::size_t i = 0; i < words.size(); ++i) {
      const std::size_t left = words.size() - i - 1;
      if (is_keyword(words[i], "asc") || is_keyword(words[i], "desc")) {
        is_descending = is_keyword(words[i], "desc");
      } else if (is_keyword(words[i], "alpha")) {
        is_alphabetic = true;
      } else if (is_keyword(words[i], "limit") && left >= 2) {
        offset = integer_argument(words[++i]);
        count = integer_argument(words[++i]);
      } else if (is_keyword(words[i], "store") && left >= 1 && command.has(kWrite)) {
        target = words[++i];
      } else if (is_keyword(words[i], "by") && left >= 1) {
        by = words[++i];
        keeps_order = keeps_order || by.find('*') == BytesView::npos;
      } else if (is_keyword(words[i], "get") && left >= 1) {
        gets.push_back(words[++i]);
      } else {
        throw CommandError(kSyntaxError);
      }
    }
    if (gets.empty()) gets.emplace_back("#");
  }

  IndexRange range_of(std::size_t size) const {
    const std::size_t first =
        std::min(static_cast<std::size_t>(std::max<std::int64_t>(offset, 0)), size);
    return {first,
            count < 0 ? size : first + std::min(static_cast<std::size_t>(count), size - first)};
  }

  bool is_descending = false;
  bool is_alphabetic = false;
  bool keeps_order = false;
  std::int64_t offset = 0;
  std::int64_t count = -1;
  std::optional<BytesView> target;
  BytesView by = "#";
  std::vector<BytesView> gets;
};

/// What a BY or GET pattern names for this element: a string, a field after "->", or itself.
std::optional<Bytes> look_up(DataCall& call, BytesView pattern, BytesView element) {
  call.table().records().note_work(strong::kRecordOverheadBytes + pattern.size() + element.size());
  call.check_limits();
  if (pattern == "#") return Bytes(element);
  const std::size_t star = pattern.find('*');
  if (star == BytesView::npos) return std::nullopt;
  std::size_t arrow = pattern.find("->", star);
  const bool has_field = arrow != BytesView::npos && arrow + 2 < pattern.size();
  if (!has_field) arrow = pattern.size();
  const Bytes name = Bytes(pattern.substr(0, star))
                         .append(element)
                         .append(pattern.substr(star + 1, arrow - star - 1));
  const Key key(call.partition, name);
  if (key.type() != (has_field ? DataType::map : DataType::scalar)) return std::nullopt;
  return has_field ? key.field(pattern.substr(arrow + 2)) : key.string();
}

/// In the key's own order.
std::vector<Bytes> sort_input(DataCall& call) {
  const BytesView key = call.arguments[1];
  const DataType type = call.table().type(key);
  std::vector<Bytes> elements;
  const auto add = [&elements](BytesView element) {
    elements.emplace_back(element);
    return true;
  };
  if (type == DataType::set) {
    for (const auto& member : call.key().elements(type)) add(member.first);
  } else if (type == DataType::sorted_set) {
    sorted_set_at(call, key).walk(false, [&add](BytesView member, double) { return add(member); });
  } else {
    const strong::List list(call.container(key, DataType::list));
    list.walk(0, list.size(), strong::ListEnd::head,
              [&add](std::size_t, BytesView element) { return add(element); });
  }
  return elements;
}

void sort_by_weights(DataCall& call, const SortOptions& options, std::vector<Bytes>& elements) {
  std::vector<std::tuple<double, std::optional<Bytes>, Bytes>> weighted;
  weighted.reserve(elements.size());
  for (Bytes& element : elements) {
    std::optional<Bytes> weight = look_up(call, options.by, element);
    if (options.is_alphabetic) {
      weighted.emplace_back(0, std::move(weight), std::move(element));
      continue;
    }
    const std::optional<double> number = parse_double(weight.value_or("0"));
    if (!number || errno == ERANGE) {
      throw CommandError("ERR One or more scores can't be converted into double");
    }
    weighted.emplace_back(*number, std::nullopt, std::move(element));
  }
  std::sort(weighted.begin(), weighted.end());
  for (std::size_t i = 0; i < elements.size(); ++i)
    elements[i] = std::move(std::get<2>(weighted[i]));
}

}  // namespace

void sort(DataCall& call) {
  const SortOptions options(call.command, call.from(2));
  std::vector<Bytes> elements = sort_input(call);
  if (!options.keeps_order) sort_by_weights(call, options, elements);
  if (options.is_descending) std::ranges::reverse(elements);
  const IndexRange range = options.range_of(elements.size());
  std::vector<std::optional<Bytes>> values;
  for (std::size_t i = range.first; i < range.end; ++i) {
    for (const BytesView pattern : options.gets)
      values.push_back(look_up(call, pattern, elements[i]));
  }
  if (!options.target) {
    call.reply.array(values.size());
    for (const auto& value : values) call.reply.bulk_or_null(value);
    return;
  }
  Key(call.partition, *options.target).apply({StepKind::clear});
  const strong::List list(call.container(*options.target, DataType::list));
  for (const auto& value : values) list.push(strong::ListEnd::tail, value.value_or(""));
  call.reply.count(values.size());
}

}  // namespace dynakv::resp
