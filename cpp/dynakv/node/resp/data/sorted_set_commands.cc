// Commands on single members of sorted sets, and on their ends.
#include <algorithm>
#include <cmath>
#include <optional>

#include "dynakv/node/resp/data/sample.h"
#include "dynakv/node/resp/data/scored.h"

namespace dynakv::resp {
namespace {

struct AddOptions {
  /// Takes them from the front of `rest`.
  AddOptions(const Command& command, std::span<const BytesView>& rest)
      : incr(command.has(kIncrements)) {
    for (; !rest.empty(); rest = rest.subspan(1)) {
      bool* flag = is_keyword(rest[0], "nx")     ? &nx
                   : is_keyword(rest[0], "xx")   ? &xx
                   : is_keyword(rest[0], "gt")   ? &gt
                   : is_keyword(rest[0], "lt")   ? &lt
                   : is_keyword(rest[0], "ch")   ? &ch
                   : is_keyword(rest[0], "incr") ? &incr
                                                 : nullptr;
      if (flag == nullptr) break;
      *flag = true;
    }
    if (rest.empty() || rest.size() % 2 != 0) throw CommandError(kSyntaxError);
    if (nx && xx) throw CommandError("ERR XX and NX options at the same time are not compatible");
    if ((gt && lt) || (nx && (gt || lt))) {
      throw CommandError("ERR GT, LT, and/or NX options at the same time are not compatible");
    }
    if (incr && rest.size() > 2) {
      throw CommandError("ERR INCR option supports a single increment-element pair");
    }
  }

  /// Nothing if the options leave the member alone.
  std::optional<double> new_score(std::optional<double> before, double given) const {
    if (before ? nx : xx) return std::nullopt;
    if (!before) return given;
    const double after = incr ? *before + given : given;
    if (std::isnan(after)) throw CommandError("ERR resulting score is not a number (NaN)");
    if ((gt && after <= *before) || (lt && after >= *before)) return std::nullopt;
    return after;
  }

  bool nx = false;
  bool xx = false;
  bool gt = false;
  bool lt = false;
  bool ch = false;
  bool incr = false;
};

std::vector<Scored> pop_members(const DataCall& call, BytesView key, bool is_max,
                                std::size_t count) {
  const strong::SortedSet set = sorted_set_at(call, key);
  std::vector<Scored> members = members_by_rank(set, {0, std::min(count, set.size())}, is_max);
  remove_members(call, key, members);
  return members;
}

void reply_with_pair(RespWriter& reply, const Scored& popped) {
  reply.bulk(popped.member);
  reply.real(popped.score);
}

}  // namespace

/// Also ZINCRBY.
void zadd(DataCall& call) {
  auto pairs = call.from(2);
  const AddOptions options(call.command, pairs);
  ShortList<double> given;
  for (std::size_t i = 0; i < pairs.size(); i += 2) given.push_back(score_argument(pairs[i]));
  const strong::SortedSet set = sorted_set_at(call, call.arguments[1]);
  std::size_t count = 0;
  std::optional<double> after;
  for (std::size_t i = 0; i < given.size(); ++i) {
    const BytesView member = pairs[2 * i + 1];
    const std::optional<double> before = set.score(member);
    after = options.new_score(before, given[i]);
    if (!after || after == before) continue;
    value_or_throw(set.set(member, *after));
    if (!before || options.ch) ++count;
  }
  if (!options.incr) return call.reply.count(count);
  after ? call.reply.real(*after) : call.reply.null();
}

void zrem(DataCall& call) {
  const strong::SortedSet set = sorted_set_at(call, call.arguments[1]);
  call.reply.integer(
      std::ranges::count_if(call.from(2), [&set](BytesView member) { return set.erase(member); }));
}

void zcard(DataCall& call) { call.reply.count(sorted_set_at(call, call.arguments[1]).size()); }

/// Also ZMSCORE.
void zscore(DataCall& call) {
  const strong::SortedSet set = sorted_set_at(call, call.arguments[1]);
  if (call.command.has(kRepliesArray)) call.reply.array(call.from(2).size());
  for (const BytesView member : call.from(2)) {
    const std::optional<double> score = set.score(member);
    score ? call.reply.real(*score) : call.reply.null();
  }
}

void zrank(DataCall& call) {
  const auto rank =
      sorted_set_at(call, call.arguments[1]).rank(call.arguments[2], call.command.has(kFromEnd));
  rank ? call.reply.count(*rank) : call.reply.null();
}

void zpop(DataCall& call) {
  call.limit_arguments(3);
  const bool has_count = call.arguments.size() == 3;
  const std::size_t count = has_count ? count_argument(call.arguments[2]) : 1;
  const auto popped = pop_members(call, call.arguments[1], call.command.has(kFromEnd), count);
  if (has_count || popped.empty()) return reply_with_members(call.reply, popped, true);
  call.reply.array(2);
  reply_with_pair(call.reply, popped.front());
}

void blocking_zpop(DataCall& call) {
  timeout_argument(call.arguments.back());
  const auto keys = call.from(1).first(call.arguments.size() - 2);
  for (const BytesView key : keys) {
    if (!call.can_pop(key, DataType::sorted_set)) continue;
    call.reply.array(3);
    call.reply.bulk(key);
    for (const Scored& each : pop_members(call, key, call.command.has(kFromEnd), 1)) {
      reply_with_pair(call.reply, each);
    }
    return;
  }
  call.wait_for(keys);
  call.reply.null_array();
}

void zmpop(DataCall& call) {
  const MultiPop asked(call, {"min", "max"});
  for (const BytesView key : asked.keys) {
    if (!call.can_pop(key, DataType::sorted_set)) continue;
    const auto popped = pop_members(call, key, asked.is_second_end, asked.count);
    call.reply.array(2);
    call.reply.bulk(key);
    call.reply.array(popped.size());
    for (const Scored& each : popped) {
      call.reply.array(2);
      reply_with_pair(call.reply, each);
    }
    return;
  }
  if (call.command.has(kBlocking)) call.wait_for(asked.keys);
  call.reply.null_array();
}

void zrandmember(DataCall& call) { reply_with_sample(call, DataType::sorted_set); }

}  // namespace dynakv::resp
