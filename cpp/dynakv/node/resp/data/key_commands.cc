// Commands on keys of any type.
#include "dynakv/node/resp/data/data_commands.h"

namespace dynakv::resp {
namespace {

TimeUnit unit_of_command(const Command& command) {
  return {!command.has(kInMilliseconds), command.has(kAbsoluteTime)};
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

ExpireCondition expire_condition(std::span<const BytesView> options) {
  ExpireCondition condition;
  for (const BytesView option : options) {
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

}  // namespace

void del(DataCall& call) {
  std::int64_t count = 0;
  for (std::size_t i = 1; i < call.arguments.size(); ++i)
    count += call.key(i).apply({StepKind::clear});
  call.reply.integer(count);
}

void exists(DataCall& call) {
  std::size_t count = 0;
  for (std::size_t i = 1; i < call.arguments.size(); ++i) count += call.key(i).exists() ? 1 : 0;
  call.reply.count(count);
}

void type(DataCall& call) { call.reply.status(call.key().type_name()); }

void rename_key(DataCall& call) {
  const bool replaces = !call.command.has(kIfAbsent);
  const Key source = call.key(1);
  const Key target = call.key(2);
  if (!source.exists()) throw CommandError("ERR no such key");
  const bool is_moved = call.arguments[1] != call.arguments[2] && (replaces || !target.exists());
  if (is_moved && call.table_if_any() != nullptr) {
    call.table().rename(call.arguments[1], call.arguments[2]);
  } else if (is_moved) {
    target.copy_from(source);
    source.apply({StepKind::clear});
  }
  replaces ? call.reply.ok() : call.reply.integer(is_moved ? 1 : 0);
}

void copy_key(DataCall& call) {
  strong::KeyTable& table = call.table();
  const CopyOptions options = copy_options(call.from(3));
  if (options.database) throw CommandError("ERR a script cannot use another database");
  if (call.arguments[1] == call.arguments[2]) throw CommandError(kSameObjects);
  const bool is_copied = call.key(1).exists() && (options.replaces || !call.key(2).exists());
  if (is_copied) table.copy(call.arguments[1], call.arguments[2]);
  call.reply.integer(is_copied ? 1 : 0);
}

void expire(DataCall& call) {
  const ExpireCondition condition = expire_condition(call.from(3));
  const std::int64_t wanted_ms =
      storable_deadline(deadline_of(integer_argument(call.arguments[2]),
                                    unit_of_command(call.command), call.wall(), call.command.name));
  const Key key = call.key();
  if (!call.from(3).empty() &&
      !(key.exists() && condition.is_met(key.expires_at_ms(), wanted_ms))) {
    return call.reply.integer(0);
  }
  const bool has_passed = wanted_ms <= call.wall().milliseconds;
  call.reply.integer(
      key.apply({has_passed ? StepKind::clear : StepKind::expire_at, {}, {}, wanted_ms}));
}

void ttl(DataCall& call) {
  const std::int64_t deadline_ms = call.key().expires_at_ms();
  if (deadline_ms == 0) return call.reply.integer(call.key().exists() ? -1 : -2);
  const TimeUnit unit = unit_of_command(call.command);
  const std::int64_t ms = deadline_ms - (unit.is_absolute ? 0 : call.wall().milliseconds);
  call.reply.integer(unit.is_seconds ? (ms + 500) / 1000 : ms);
}

void persist(DataCall& call) {
  const Key key = call.key();
  call.reply.integer(key.expires_at_ms() != 0 ? key.apply({StepKind::expire_at}) : 0);
}

void run_joined(DataCall& call) {
  std::vector<Bytes> replies;
  for (std::span<const BytesView> rest = call.from(3); !rest.empty();) {
    const auto count = static_cast<std::size_t>(integer_argument(rest.front()));
    if (count >= rest.size()) throw CommandError(kSyntaxError);
    ArgumentViews arguments{call.arguments[2], call.arguments[1]};
    const std::span<const BytesView> own = rest.subspan(1, count);
    arguments.insert(arguments.end(), own.begin(), own.end());
    rest = rest.subspan(1 + count);
    const Command* command = find_operation(arguments);
    if (command == nullptr || !command->has(kJoins) || replies.size() == kJoinedCountMax) {
      throw CommandError(kSyntaxError);
    }
    RespWriter reply;
    DataCall{*command, arguments, call.partition, reply, call.seed, call.context}.run();
    replies.push_back(std::move(reply.bytes));
  }
  call.reply.bulks(replies);
}

}  // namespace dynakv::resp
