// Commands on sets.
#include <algorithm>
#include <functional>
#include <set>
#include <utility>

#include "dynakv/node/resp/handlers.h"

namespace dynakv::resp {
namespace {

using Members = std::set<Bytes, std::less<>>;

enum class Combination : std::uint8_t { all, common, only_first };

/// Reads every key, also once the result is empty, so that a wrong type is always reported.
Task<Members> combine(const Database& database, std::span<const Bytes> names, Combination how) {
  Members result;
  std::size_t bytes = 0;
  bool is_first = true;
  Pacer::Charge charge(database.pacer());
  const Database::TakeKey take = [&](BytesView, StoredKey& stored) {
    const StoredKey::Cells& members = stored.members();
    if (!std::exchange(is_first, false) && how != Combination::all) {
      std::erase_if(result, [&](const Bytes& member) {
        return members.contains(member) == (how == Combination::only_first);
      });
      return;
    }
    for (const auto& member : members) {
      if (result.emplace(member.first).second) bytes += 2 * sizeof(Bytes) + member.first.size();
    }
    charge.set(bytes);
    if (bytes > kResponseBytesMax) throw CommandError("ERR the union would exceed 64 MiB");
  };
  co_await database.read_each(names, take);
  co_return result;
}

}  // namespace

Task<> change_members(Call& call) {
  const StepKind kind = call.name == "sadd" ? StepKind::add_member : StepKind::remove_member;
  TypedOperation operation;
  for (const Bytes& member : call.from(2)) operation.steps.push_back({kind, member});
  const std::int64_t changed = co_await call.database.apply(call.key(), operation);
  call.reply.integer(changed);
}

Task<> sismember(Call& call) {
  const StoredKey stored = co_await call.database.read(call.key());
  if (call.name == "smismember") call.reply.array(call.from(2).size());
  for (const Bytes& member : call.from(2)) {
    call.reply.count(stored.members().count(member));
    if (call.reply.is_pause_due()) co_await call.pacer().pace();
  }
}

Task<> scard(Call& call) {
  const StoredKey stored = co_await call.database.read(call.key());
  call.reply.count(stored.members().size());
}

Task<> srandmember(Call& call) {
  call.limit_arguments(3);
  const bool has_count = call.arguments.size() == 3;
  const std::int64_t count = has_count ? sample_count_argument(call.arguments[2]) : 1;
  const StoredKey stored = co_await call.database.read(call.key());
  const auto chosen = sample(stored.members(), count, call.random());
  if (has_count) {
    call.reply.array(chosen.size());
  } else if (chosen.empty()) {
    call.reply.null();
  }
  const Pacer::Charge charge(call.pacer(), chosen.size() * sizeof(void*));
  for (const auto* member : chosen) {
    call.reply.bulk(member->first);
    if (call.reply.is_pause_due()) co_await call.pacer().pace();
  }
}

Task<> spop(Call& call) {
  constexpr const char* kNotPositive = "ERR value is out of range, must be positive";
  call.limit_arguments(3);
  const bool has_count = call.arguments.size() == 3;
  const std::int64_t count = has_count ? integer_argument(call.arguments[2], kNotPositive) : 1;
  if (count < 0) throw CommandError(kNotPositive);
  std::vector<const StoredKey::Cells::value_type*> chosen;
  const Database::Decide decide = [&](const StoredKey& stored, TypedOperation& operation) {
    chosen = sample(stored.members(), count, call.random());
    for (const auto* each : chosen)
      operation.steps.push_back({StepKind::remove_member, each->first});
  };
  // It owns what `chosen` points to.
  const StoredKey before = co_await call.database.update(call.key(), decide);
  if (has_count) {
    call.reply.set(chosen.size());
  } else if (chosen.empty()) {
    call.reply.null();
  }
  for (const auto* member : chosen) call.reply.bulk(member->first);
}

Task<> smove(Call& call) {
  const Bytes& target = call.arguments[2];
  const Bytes& member = call.arguments[3];
  const StoredKey source = co_await call.database.read(call.key());
  const bool is_member = source.members().contains(member);
  if (is_member && target != call.key()) {
    const TypedStep add{StepKind::add_member, member};
    const TypedStep remove{StepKind::remove_member, member};
    co_await call.database.apply(target, add);
    try {
      co_await call.database.apply(call.key(), remove);
    } catch (const RequestFailed& failed) {
      throw RequestFailed(failed.error, true);  // the target is written
    }
  } else if (source.exists()) {
    const StoredKey other = co_await call.database.read(target);
    (void)other.members();  // checks its type
  }
  call.reply.integer(is_member ? 1 : 0);
}

Task<> combine_sets(Call& call) {
  const Combination how = call.name.starts_with("sinter")  ? Combination::common
                          : call.name.starts_with("sdiff") ? Combination::only_first
                                                           : Combination::all;
  const bool stores = call.name.ends_with("store");
  const std::span<const Bytes> sources = call.from(stores ? 2 : 1);
  Members members = co_await combine(call.database, sources, how);
  if (!stores) {
    call.reply.set(members.size());
    for (; !members.empty(); members.erase(members.begin())) {
      call.reply.bulk(*members.begin());
      if (call.reply.is_pause_due()) co_await call.pacer().pace();
    }
    co_return;
  }
  if (members.size() > kTypedCountMax) throw RequestFailed(typed_limit_error());
  TypedOperation operation{.steps = {{StepKind::clear}}};
  for (const Bytes& member : members) operation.steps.push_back({StepKind::add_member, member});
  co_await call.database.apply(call.key(), operation);
  call.reply.count(members.size());
}

Task<> sintercard(Call& call) {
  constexpr const char* kNoKeyCount = "ERR numkeys should be greater than 0";
  constexpr const char* kNegativeLimit = "ERR LIMIT can't be negative";
  const std::int64_t key_count = integer_argument(call.arguments[1], kNoKeyCount);
  if (key_count < 1) throw CommandError(kNoKeyCount);
  if (std::cmp_greater(key_count, call.from(2).size())) {
    throw CommandError("ERR Number of keys can't be greater than number of args");
  }
  const auto sources = call.from(2).first(static_cast<std::size_t>(key_count));
  std::int64_t limit = 0;
  for (auto rest = call.from(2 + sources.size()); !rest.empty(); rest = rest.subspan(2)) {
    if (rest.size() < 2 || !is_keyword(rest[0], "limit")) throw CommandError(kSyntaxError);
    limit = integer_argument(rest[1], kNegativeLimit);
    if (limit < 0) throw CommandError(kNegativeLimit);
  }
  const Members members = co_await combine(call.database, sources, Combination::common);
  const auto count = static_cast<std::int64_t>(members.size());
  call.reply.integer(limit > 0 ? std::min(count, limit) : count);
}

}  // namespace dynakv::resp
