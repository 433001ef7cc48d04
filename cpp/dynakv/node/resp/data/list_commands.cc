// Commands on lists.
#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "dynakv/node/resp/data/data_commands.h"
#include "dynakv/protocol/containers/list.h"

namespace dynakv::resp {
namespace {

using strong::ListEnd;

strong::List list_at(const DataCall& call, BytesView key) {
  return strong::List(call.container(key, DataType::list));
}

strong::List list_of(const DataCall& call) { return list_at(call, call.arguments[1]); }

ListEnd end_of(const Command& command) {
  return command.has(kFromEnd) ? ListEnd::tail : ListEnd::head;
}

ListEnd end_argument(BytesView argument) {
  if (is_keyword(argument, "left")) return ListEnd::head;
  if (is_keyword(argument, "right")) return ListEnd::tail;
  throw CommandError(kSyntaxError);
}

std::optional<std::size_t> list_index(BytesView argument, std::size_t size) {
  const std::int64_t index = integer_argument(argument);
  const std::int64_t from_head = index < 0 ? static_cast<std::int64_t>(size) + index : index;
  if (from_head < 0 || std::cmp_greater_equal(from_head, size)) return std::nullopt;
  return static_cast<std::size_t>(from_head);
}

void reply_with_elements(DataCall& call, const strong::List& list, IndexRange range, ListEnd from) {
  call.reply.array(range.size());
  list.walk(range.first, range.end, from, [&call](std::size_t, BytesView element) {
    call.reply.bulk(element);
    return true;
  });
}

void pop_several(DataCall& call, const strong::List& list, ListEnd end, std::size_t count) {
  const std::size_t size = list.size();
  count = std::min(count, size);
  const bool is_head = end == ListEnd::head;
  reply_with_elements(call, list, is_head ? IndexRange{0, count} : IndexRange{size - count, size},
                      end);
  if (count > 0) is_head ? list.trim(count, size) : list.trim(0, size - count);
}

std::size_t magnitude(std::int64_t number) {
  return number < 0 ? -static_cast<std::size_t>(number) : static_cast<std::size_t>(number);
}

}  // namespace

void push(DataCall& call) {
  const strong::List list = list_of(call);
  if (list.size() > 0 || !call.command.has(kIfPresent)) {
    for (const BytesView element : call.from(2)) list.push(end_of(call.command), element);
  }
  call.reply.count(list.size());
}

void pop(DataCall& call) {
  if (call.arguments.size() > 3) throw arity_error(call.command.name);
  const bool has_count = call.arguments.size() == 3;
  const std::size_t count = has_count ? count_argument(call.arguments[2]) : 1;
  const strong::List list = list_of(call);
  if (list.size() == 0) return has_count ? call.reply.null_array() : call.reply.null();
  if (has_count) return pop_several(call, list, end_of(call.command), count);
  call.reply.bulk(list.pop(end_of(call.command)));
}

void blocking_pop(DataCall& call) {
  timeout_argument(call.arguments.back());
  const auto keys = call.from(1).first(call.arguments.size() - 2);
  for (const BytesView key : keys) {
    if (!call.can_pop(key, DataType::list)) continue;
    call.reply.array(2);
    call.reply.bulk(key);
    return call.reply.bulk(list_at(call, key).pop(end_of(call.command)));
  }
  call.wait_for(keys);
  call.reply.null_array();
}

void lmpop(DataCall& call) {
  const MultiPop asked(call, {"left", "right"});
  for (const BytesView key : asked.keys) {
    if (!call.can_pop(key, DataType::list)) continue;
    call.reply.array(2);
    call.reply.bulk(key);
    return pop_several(call, list_at(call, key),
                       asked.is_second_end ? ListEnd::tail : ListEnd::head, asked.count);
  }
  if (call.command.has(kBlocking)) call.wait_for(asked.keys);
  call.reply.null_array();
}

/// Also RPOPLPUSH, and the blocking forms of both.
void lmove(DataCall& call) {
  const bool names_ends = !call.command.has(kTailToHead);
  const ListEnd from = names_ends ? end_argument(call.arguments[3]) : ListEnd::tail;
  const ListEnd to = names_ends ? end_argument(call.arguments[4]) : ListEnd::head;
  const bool blocks = call.command.has(kBlocking);
  if (blocks) timeout_argument(call.arguments.back());
  if (!call.can_pop(call.arguments[1], DataType::list)) {
    const bool waits = blocks && call.wait_for(call.from(1).first(1));
    return waits ? call.reply.null_array() : call.reply.null();
  }
  const strong::List target = list_at(call, call.arguments[2]);
  const Bytes element = list_of(call).pop(from);
  target.push(to, element);
  call.reply.bulk(element);
}

void llen(DataCall& call) { call.reply.count(list_of(call).size()); }

void lindex(DataCall& call) {
  const strong::List list = list_of(call);
  const auto index = list.size() > 0 ? list_index(call.arguments[2], list.size()) : std::nullopt;
  index ? call.reply.bulk(list.at(*index)) : call.reply.null();
}

void lset(DataCall& call) {
  const strong::List list = list_of(call);
  if (list.size() == 0) throw CommandError("ERR no such key");
  const auto index = list_index(call.arguments[2], list.size());
  if (!index) throw CommandError("ERR index out of range");
  list.set(*index, call.arguments[3]);
  call.reply.ok();
}

void lrange(DataCall& call) {
  const std::int64_t first = integer_argument(call.arguments[2]);
  const std::int64_t last = integer_argument(call.arguments[3]);
  const strong::List list = list_of(call);
  reply_with_elements(call, list, index_range(first, last, list.size()), ListEnd::head);
}

void ltrim(DataCall& call) {
  const std::int64_t first = integer_argument(call.arguments[2]);
  const std::int64_t last = integer_argument(call.arguments[3]);
  const strong::List list = list_of(call);
  const IndexRange kept = index_range(first, last, list.size());
  if (list.size() > 0) list.trim(kept.first, kept.end);
  call.reply.ok();
}

void linsert(DataCall& call) {
  const bool is_after = is_keyword(call.arguments[2], "after");
  if (!is_after && !is_keyword(call.arguments[2], "before")) throw CommandError(kSyntaxError);
  const strong::List list = list_of(call);
  std::optional<std::size_t> place;
  list.walk(0, list.size(), ListEnd::head, [&](std::size_t index, BytesView element) {
    if (element == call.arguments[3]) place = index + (is_after ? 1 : 0);
    return !place;
  });
  if (!place) return call.reply.integer(list.size() == 0 ? 0 : -1);
  const Bytes element(call.arguments[4]);
  list.replace(*place, *place, {&element, 1});
  call.reply.count(list.size());
}

void lrem(DataCall& call) {
  const std::int64_t count = integer_argument(call.arguments[2]);
  const strong::List list = list_of(call);
  const BytesView unwanted = call.arguments[3];
  IndexRange found{SIZE_MAX, 0};
  std::size_t removed = 0;
  list.walk(0, list.size(), count < 0 ? ListEnd::tail : ListEnd::head,
            [&](std::size_t index, BytesView element) {
              if (element != unwanted) return true;
              found = {std::min(found.first, index), std::max(found.end, index + 1)};
              return ++removed != magnitude(count);
            });
  if (removed == 0) return call.reply.count(0);
  std::vector<Bytes> kept;
  list.walk(found.first, found.end, ListEnd::head, [&](std::size_t, BytesView element) {
    if (element != unwanted) kept.emplace_back(element);
    return true;
  });
  list.replace(found.first, found.end, kept);
  call.reply.count(removed);
}

void lpos(DataCall& call) {
  std::int64_t rank = 1;
  std::optional<std::size_t> count;
  std::size_t length = 0;
  for (auto rest = call.from(3); !rest.empty(); rest = rest.subspan(2)) {
    if (rest.size() < 2) throw CommandError(kSyntaxError);
    if (is_keyword(rest[0], "rank")) {
      rank = integer_argument(rest[1]);
      if (rank == 0) {
        throw CommandError(
            "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or "
            "use negative to start from the end of the list");
      }
    } else if (is_keyword(rest[0], "count")) {
      count = count_argument(rest[1], 0, "ERR COUNT can't be negative");
    } else if (is_keyword(rest[0], "maxlen")) {
      length = count_argument(rest[1], 0, "ERR MAXLEN can't be negative");
    } else {
      throw CommandError(kSyntaxError);
    }
  }
  const strong::List list = list_of(call);
  length = length == 0 ? list.size() : std::min(length, list.size());
  const std::size_t first = rank < 0 ? list.size() - length : 0;
  const std::size_t start = call.reply.bytes.size();
  std::size_t matches = 0;
  std::size_t reported = 0;
  list.walk(first, first + length, rank < 0 ? ListEnd::tail : ListEnd::head,
            [&](std::size_t index, BytesView element) {
              if (element != call.arguments[2] || ++matches < magnitude(rank)) return true;
              call.reply.count(index);
              return ++reported != count.value_or(1);
            });
  if (count) return call.reply.enclose(start, reported);
  if (reported == 0) call.reply.null();
}

}  // namespace dynakv::resp
