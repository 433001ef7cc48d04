// Commands on sets.
#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "dynakv/node/resp/data/data_commands.h"
#include "dynakv/node/resp/data/sample.h"
#include "dynakv/node/resp/glob.h"
#include "dynakv/protocol/containers/sorted_set.h"

namespace dynakv::resp {
namespace {

/// A scan returns a key of this size in one page, as Redis does.
constexpr std::size_t kOnePageElementCount = 128;
constexpr std::size_t kOnePageBytes = std::size_t{8} << 20;

std::vector<Bytes> common_members(DataCall& call, std::span<const BytesView> names,
                                  std::size_t count_max) {
  std::vector<std::pair<std::size_t, BytesView>> by_size;
  by_size.reserve(names.size());
  for (const BytesView name : names) {
    by_size.emplace_back(Key(call.partition, name).size(DataType::set), name);
  }
  std::ranges::sort(by_size);
  by_size.erase(std::ranges::unique(by_size).begin(), by_size.end());
  std::vector<Bytes> common;
  for (auto& element : Key(call.partition, by_size.front().second).elements(DataType::set)) {
    const auto has_it = [&](const auto& other) {
      return Key(call.partition, other.second).has_member(element.first);
    };
    if (std::all_of(by_size.begin() + 1, by_size.end(), has_it))
      common.push_back(std::move(element.first));
    if (common.size() == count_max) break;
  }
  return common;
}

}  // namespace

void change_members(DataCall& call) {
  const StepKind kind = call.command.has(kRemoves) ? StepKind::remove_member : StepKind::add_member;
  std::int64_t changed = 0;
  for (const BytesView member : call.from(2)) changed += call.key().apply({kind, member});
  call.reply.integer(changed);
}

void smembers(DataCall& call) {
  const Key::Elements members = call.key().elements(DataType::set);
  call.reply.set(members.size());
  for (const auto& member : members) call.reply.bulk(member.first);
}

void sismember(DataCall& call) {
  if (call.command.has(kRepliesArray)) call.reply.array(call.from(2).size());
  for (const BytesView member : call.from(2)) {
    call.reply.integer(call.key().has_member(member) ? 1 : 0);
  }
}

void scard(DataCall& call) { call.reply.count(call.key().size(DataType::set)); }

void srandmember(DataCall& call) {
  call.limit_arguments(3);
  const bool has_count = call.arguments.size() == 3;
  const std::int64_t count = has_count ? sample_count_argument(call.arguments[2]) : 1;
  Sample chosen(call, DataType::set, count);
  if (has_count) {
    call.reply.array(chosen.size());
  } else if (chosen.size() == 0) {
    call.reply.null();
  }
  while (const auto* member = chosen.next()) call.reply.bulk(member->first);
}

void spop(DataCall& call) {
  constexpr const char* kNotPositive = "ERR value is out of range, must be positive";
  call.limit_arguments(3);
  const bool has_count = call.arguments.size() == 3;
  const std::int64_t count = has_count ? integer_argument(call.arguments[2], kNotPositive) : 1;
  if (count < 0) throw CommandError(kNotPositive);
  Sample chosen(call, DataType::set, count);
  if (has_count) {
    call.reply.set(chosen.size());
  } else if (chosen.size() == 0) {
    call.reply.null();
  }
  const bool takes_all =
      call.table_if_any() != nullptr && chosen.size() == call.key().size(DataType::set);
  if (takes_all) call.key().apply({StepKind::clear});
  while (const auto* member = chosen.next()) {
    if (!takes_all) call.key().apply({StepKind::remove_member, member->first});
    call.reply.bulk(member->first);
  }
}

void smove(DataCall& call) {
  const Key source = call.key(1);
  const Key target = call.key(2);
  const BytesView member = call.arguments[3];
  const bool is_member = source.has_member(member);
  if (is_member && call.arguments[1] != call.arguments[2]) {
    target.apply({StepKind::add_member, member});
    source.apply({StepKind::remove_member, member});
  } else if (source.exists()) {
    target.expect(DataType::set);
  }
  call.reply.integer(is_member ? 1 : 0);
}

/// HSCAN, SSCAN and ZSCAN.
void scan_elements(DataCall& call) {
  std::uint64_t cursor = cursor_argument(call.arguments[2]);
  const DataType type = call.command.has(kOfHash)  ? DataType::map
                        : call.command.has(kOfSet) ? DataType::set
                                                   : DataType::sorted_set;
  const std::size_t size = call.key().size(type);
  const ScanFilter filter = size == 0 ? ScanFilter{} : filter_argument(call.from(3), false);
  Key::Elements page;
  const bool is_short = size <= kOnePageElementCount;
  if (size > 0 && call.table_if_any() != nullptr &&
      !(is_short && call.container(call.arguments[1], type).is_packed())) {
    const std::size_t count_max = is_short ? size : std::min(filter.count, kScanPageCountMax);
    const std::size_t bytes_max = is_short ? kOnePageBytes : kScanPageBytes;
    std::size_t bytes = 0;
    cursor = strong::Fields(call.container(call.arguments[1], type))
                 .scan(cursor, [&](BytesView name, BytesView value) {
                   page.emplace_back(name, strong::KeyTable::element_of(type, value).value);
                   bytes += name.size() + value.size();
                   return page.size() < count_max && bytes < bytes_max;
                 });
  } else {
    cursor = 0;
    page = call.key().elements(type);
  }
  if (is_short) {
    std::ranges::sort(page);
    // Encoded scores sort like their numbers.
    if (type == DataType::sorted_set)
      std::ranges::stable_sort(page, {}, &Key::Elements::value_type::second);
  }
  const Glob glob(filter.pattern);
  std::erase_if(page, [&glob](const auto& element) { return !glob.matches(element.first); });
  call.reply.array(2);
  call.reply.bulk(std::to_string(cursor));
  call.reply.array(page.size() * (type == DataType::set ? 1 : 2));
  for (const auto& [name, value] : page) {
    call.reply.bulk(name);
    if (type == DataType::map) call.reply.bulk(value);
    if (type == DataType::sorted_set)
      call.reply.bulk(real_text(strong::SortedSet::score_in(value)));
  }
}

void combine_members(DataCall& call) {
  const bool stores = call.command.has(kStoresResult);
  const auto sources = call.from(stores ? 2 : 1);
  std::vector<Bytes> members;
  if (call.command.has(kIntersects)) {
    members = common_members(call, sources, SIZE_MAX);
  } else {
    const bool is_union = !call.command.has(kSubtracts);
    std::set<Bytes> result;
    for (std::size_t i = 0; i < sources.size(); ++i) {
      call.check_limits();
      const Key source(call.partition, sources[i]);
      if (!is_union && i > 0 && source.size(DataType::set) >= result.size()) {
        std::erase_if(result, [&source](const Bytes& each) { return source.has_member(each); });
        continue;
      }
      for (auto& [member, unused] : source.elements(DataType::set)) {
        is_union || i == 0 ? void(result.insert(std::move(member))) : void(result.erase(member));
      }
    }
    while (!result.empty()) members.push_back(std::move(result.extract(result.begin()).value()));
  }
  if (!stores) {
    call.reply.set(members.size());
    for (const Bytes& member : members) call.reply.bulk(member);
    return;
  }
  call.key().apply({StepKind::clear});
  for (const Bytes& member : members) call.key().apply({StepKind::add_member, member});
  call.reply.count(members.size());
}

void count_common_members(DataCall& call) {
  const CommonCount asked = common_count_arguments(call.from(1));
  call.reply.count(
      common_members(call, asked.keys, asked.limit != 0 ? asked.limit : SIZE_MAX).size());
}

}  // namespace dynakv::resp
