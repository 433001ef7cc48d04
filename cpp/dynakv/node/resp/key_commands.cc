// Commands on keys of any type.
#include <algorithm>
#include <string>

#include "dynakv/domain/object/object_format.h"
#include "dynakv/node/resp/handlers.h"

namespace dynakv::resp {
namespace {

/// Of the EXPIRE and TTL families: names with a leading P count milliseconds.
TimeUnit unit_of_command(BytesView name) {
  return {!name.starts_with('p'), name.ends_with("at") || name.ends_with("time")};
}

struct ExpireCondition {
  bool nx = false;
  bool xx = false;
  bool gt = false;
  bool lt = false;

  bool is_met(std::int64_t present_ms, std::int64_t wanted_ms) const {
    const bool is_permanent = present_ms == 0;
    return !(nx && !is_permanent) && !(xx && is_permanent) &&
           !(gt && (is_permanent || wanted_ms <= present_ms)) &&
           !(lt && !is_permanent && wanted_ms >= present_ms);
  }
};

ExpireCondition expire_condition(std::span<const Bytes> options) {
  ExpireCondition condition;
  for (const Bytes& option : options) {
    bool* flag = is_keyword(option, "nx")   ? &condition.nx
                 : is_keyword(option, "xx") ? &condition.xx
                 : is_keyword(option, "gt") ? &condition.gt
                 : is_keyword(option, "lt") ? &condition.lt
                                            : nullptr;
    if (flag == nullptr) throw CommandError("ERR Unsupported option " + printable(option));
    *flag = true;
  }
  if (condition.nx && (condition.xx || condition.gt || condition.lt)) {
    throw CommandError("ERR NX and XX, GT or LT options at the same time are not compatible");
  }
  if (condition.gt && condition.lt) {
    throw CommandError("ERR GT and LT options at the same time are not compatible");
  }
  return condition;
}

/// False if the target exists and must not be replaced.
Task<bool> copy_to(const Database& target, BytesView key, const StoredKey& source, bool replaces) {
  Bytes text;
  TypedOperation operation = source.copy_operation(text);
  if (!replaces) operation.condition = TypedCondition::if_absent;
  const std::optional<StepResults> results = co_await target.write(key, operation);
  co_return results.has_value();
}

}  // namespace

Task<> del(Call& call) {
  const TypedOperation clear{.steps = {{StepKind::clear}}};
  std::vector<KeyWrite> deletes;
  for (const Bytes& key : call.from(1)) deletes.push_back({key, clear});
  const std::int64_t count = co_await call.database.apply_each(deletes);
  call.reply.integer(count);
}

Task<> exists(Call& call) {
  std::size_t count = 0;
  const Database::TakeKey take = [&count](BytesView, StoredKey& stored) {
    if (stored.exists()) ++count;
  };
  co_await call.database.read_each(call.from(1), take);
  call.reply.count(count);
}

Task<> type(Call& call) {
  const StoredKey stored = co_await call.database.read(call.key());
  call.reply.status(stored.type_name());
}

Task<> rename_key(Call& call) {
  const bool replaces = call.name == "rename";
  const StoredKey source = co_await call.database.read(call.key());
  if (!source.exists()) throw CommandError("ERR no such key");
  bool is_moved = false;
  if (call.arguments[2] != call.key()) {
    is_moved = co_await copy_to(call.database, call.arguments[2], source, replaces);
  }
  try {
    if (is_moved) co_await call.database.apply(call.key(), TypedStep{StepKind::clear});
  } catch (const RequestFailed& failed) {
    throw RequestFailed(failed.error, true);  // the target is written
  }
  replaces ? call.reply.ok() : call.reply.integer(is_moved ? 1 : 0);
}

Task<> copy(Call& call) {
  const Arguments& arguments = call.arguments;
  int index = call.database.index();
  bool replaces = false;
  for (std::size_t i = 3; i < arguments.size(); ++i) {
    if (is_keyword(arguments[i], "replace")) {
      replaces = true;
    } else if (is_keyword(arguments[i], "db") && i + 1 < arguments.size()) {
      index = database_argument(arguments[++i]);
    } else {
      throw CommandError(kSyntaxError);
    }
  }
  if (index == call.database.index() && arguments[2] == call.key()) {
    throw CommandError("ERR source and destination objects are the same");
  }
  const Database target(call.session.caller, index, call.pacer());
  const StoredKey source = co_await call.database.read(call.key());
  bool is_copied = false;
  if (source.exists()) is_copied = co_await copy_to(target, arguments[2], source, replaces);
  call.reply.integer(is_copied ? 1 : 0);
}

Task<> expire(Call& call) {
  const ExpireCondition condition = expire_condition(call.from(3));
  const std::int64_t wanted_ms = storable_deadline(deadline_of(
      integer_argument(call.arguments[2]), unit_of_command(call.name), call.wall(), call.name));
  const bool has_passed = wanted_ms <= call.wall().milliseconds;
  const TypedStep step{has_passed ? StepKind::clear : StepKind::expire_at, {}, {}, wanted_ms};
  if (call.arguments.size() == 3) {
    const std::int64_t existed = co_await call.database.apply(call.key(), step);
    call.reply.integer(existed);
    co_return;
  }
  bool is_set = false;
  const Database::Decide decide = [&](const StoredKey& stored, TypedOperation& operation) {
    is_set = stored.exists() && condition.is_met(stored.expires_at_ms(), wanted_ms);
    if (is_set) operation.steps.push_back(step);
  };
  co_await call.database.update(call.key(), decide);
  call.reply.integer(is_set ? 1 : 0);
}

Task<> ttl(Call& call) {
  const StoredKey stored = co_await call.database.read(call.key());
  if (stored.expires_at_ms() == 0) {
    call.reply.integer(stored.exists() ? -1 : -2);
    co_return;
  }
  const TimeUnit unit = unit_of_command(call.name);
  const std::int64_t ms =
      stored.expires_at_ms() - (unit.is_absolute ? 0 : call.wall().milliseconds);
  call.reply.integer(unit.is_seconds ? (ms + 500) / 1000 : ms);
}

Task<> persist(Call& call) {
  const StoredKey stored = co_await call.database.read(call.key());
  std::int64_t changed = 0;
  if (stored.expires_at_ms() != 0) {
    changed = co_await call.database.apply(call.key(), TypedStep{StepKind::expire_at});
  }
  call.reply.integer(changed);
}

Task<> memory(Call& call) {
  if (!is_subcommand(call, "usage", 3, 5)) throw unknown_subcommand(call);
  const Bytes& key = call.arguments[2];
  const StoredKey stored = co_await call.database.read(key);
  if (stored.exists()) {
    call.reply.count(key.size() + encode_object(stored.object()).size());
  } else {
    call.reply.null();
  }
}

}  // namespace dynakv::resp
