// Commands that no partition of a `crdt` database can run: they read any number of keys, a few at a
// time, or span two databases. The latter holds for strong databases too.
#include <algorithm>
#include <functional>
#include <set>
#include <utility>

#include "dynakv/node/resp/connection/handlers.h"
#include "dynakv/node/resp/execution/commands.h"
#include "dynakv/node/resp/execution/data_executor.h"
#include "dynakv/node/resp/execution/trial_partition.h"

namespace dynakv::resp {
namespace {

using Members = std::set<Bytes, std::less<>>;

enum class Combination : std::uint8_t { all, common, only_first };

/// Reads every key, also once the result is empty, so that a wrong type is always reported.
Task<Members> combine(const Call& call, std::span<const Bytes> names, Combination how) {
  const Database& database = call.database;
  Members result;
  std::size_t bytes = 0;
  bool is_first = true;
  Pacer::Charge charge(database.pacer());
  const Database::TakeKey take = [&](BytesView, const Key& stored) {
    const Key::Elements members = stored.elements(DataType::set);
    if (!std::exchange(is_first, false) && how != Combination::all) {
      std::erase_if(result, [&](const Bytes& member) {
        const auto name = &Key::Elements::value_type::first;
        return std::ranges::binary_search(members, member, {}, name) ==
               (how == Combination::only_first);
      });
      return;
    }
    for (const auto& member : members) {
      if (result.emplace(member.first).second) bytes += 2 * kBytesOverhead + member.first.size();
    }
    charge.set(bytes);
    if (bytes > kResponseBytesMax) throw CommandError("ERR the union would exceed 64 MiB");
  };
  co_await database.read_each(names, take, !call.command.has(kStoresResult));
  co_return result;
}

/// Copies the call's key. Returns the reply to its export, or nothing if it was not copied.
Task<Bytes> transfer(Call& call, const Database& target, BytesView name, bool replaces) {
  ArgumentViews arguments{"dynakv.export", call.key()};
  Bytes exported = co_await ask(call.session, call.database, arguments);
  const Pacer::Charge charge(call.pacer(), exported.size());
  arguments = bulks_in(exported);
  if (arguments.empty()) co_return Bytes();
  arguments.insert(arguments.begin(), {"dynakv.import", name, replaces ? "1" : "0"});
  const Bytes reply = co_await ask(call.session, target, arguments);
  if (reply != ":1\r\n") exported.clear();
  co_return exported;
}

}  // namespace

Task<> combine_sets(Call& call) {
  const Combination how = call.command.has(kIntersects)  ? Combination::common
                          : call.command.has(kSubtracts) ? Combination::only_first
                                                         : Combination::all;
  const bool stores = call.command.has(kStoresResult);
  const std::span<const Bytes> sources = call.from(stores ? 2 : 1);
  Members members = co_await combine(call, sources, how);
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
  co_await call.database.write(call.key(), operation);
  call.reply.count(members.size());
}

Task<> sintercard(Call& call) {
  const ArgumentViews arguments = views_of(call.from(1));
  const CommonCount asked = common_count_arguments(arguments);
  const auto sources = call.from(2).first(asked.keys.size());
  const Members members = co_await combine(call, sources, Combination::common);
  call.reply.count(asked.limit > 0 ? std::min(members.size(), asked.limit) : members.size());
}

Task<> msetnx(Call& call) {
  if (call.arguments.size() % 2 == 0) throw arity_error(call.command.name);
  std::vector<Bytes> names;
  for (std::size_t i = 1; i < call.arguments.size(); i += 2) names.push_back(call.arguments[i]);
  bool has_any = false;
  const Database::TakeKey take = [&has_any](BytesView, const Key& stored) {
    has_any = has_any || stored.exists();
  };
  co_await call.database.read_each(names, take);
  if (!has_any) {
    const ArgumentViews arguments = views_of(call.arguments);
    RespWriter ok;
    DataExecutor writes(call.database, *find_command("mset"), arguments, ok);
    co_await writes.run();
  }
  call.reply.integer(has_any ? 0 : 1);
}

Task<> copy(Call& call) {
  const Arguments& arguments = call.arguments;
  const ArgumentViews words = views_of(call.from(3));
  const CopyOptions options = copy_options(words);
  const bool replaces = options.replaces;
  const Database target = call.database.other(options.database.value_or(call.database.index()));
  const bool is_same_database = target.index() == call.database.index();
  if (is_same_database && arguments[2] == call.key()) throw CommandError(kSameObjects);
  if (is_same_database && target.kind() == DatabaseKind::strong) {
    ArgumentViews within{"copy", arguments[1], arguments[2]};
    if (replaces) within.emplace_back("replace");
    call.reply.bytes += co_await ask(call.session, target, within);
    co_return;
  }
  if (call.database.kind() != DatabaseKind::eventual || target.kind() != DatabaseKind::eventual) {
    const Bytes content = co_await transfer(call, target, arguments[2], replaces);
    call.reply.integer(content.empty() ? 0 : 1);
    co_return;
  }
  Object object = co_await call.database.fetch(call.key());
  const auto snapshot = call.database.snapshot(call.key(), std::move(object));
  const Key source(snapshot->partition(), call.key());
  if (!source.exists()) {
    call.reply.integer(0);
    co_return;
  }
  StepList copied;
  TrialPartition trial(call.wall(), target.value_bytes_max(), &copied);
  Key(trial, arguments[2]).copy_from(source);
  if (!replaces) copied.operation.condition = TypedCondition::if_absent;
  const bool is_copied = co_await target.write(arguments[2], copied.operation);
  call.reply.integer(is_copied ? 1 : 0);
}

Task<> move_key(Call& call) {
  const Database target = call.database.other(database_argument(call.arguments[2]));
  if (target.index() == call.database.index()) throw CommandError(kSameObjects);
  const Bytes exported = co_await transfer(call, target, call.key(), false);
  call.reply.integer(exported.empty() ? 0 : 1);
  if (exported.empty()) co_return;
  ArgumentViews arguments = bulks_in(exported);
  arguments.insert(arguments.begin(), {"dynakv.unlink", call.key()});
  try {
    const Bytes reply = co_await ask(call.session, call.database, arguments);
    if (reply != ":1\r\n") {
      throw RequestFailed(ErrorCode::condition_failed,
                          "the key was copied, but has changed meanwhile, so it was not deleted");
    }
  } catch (const RequestFailed& failed) {
    throw RequestFailed(failed.error, true);
  }
}

}  // namespace dynakv::resp
