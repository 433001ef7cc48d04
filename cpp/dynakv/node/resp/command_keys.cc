#include "dynakv/node/resp/command_keys.h"

#include <algorithm>
#include <initializer_list>

namespace dynakv::resp {
namespace {

constexpr char kUnknownCommand[] = "ERR Invalid command specified";
constexpr char kHasNoKeys[] = "ERR The command has no key arguments";
constexpr char kWrongArgumentCount[] = "ERR Invalid number of arguments specified for command";

bool is_one_of(BytesView word, std::initializer_list<BytesView> keywords) {
  return std::ranges::any_of(keywords, [word](BytesView each) { return is_keyword(word, each); });
}

/// OBJECT and MEMORY, whose key follows a subcommand.
ArgumentViews subcommand_keys(const Command& command, std::span<const BytesView> arguments) {
  const bool is_memory = command.name == "memory";
  const BytesView name = arguments[1];
  if (is_keyword(name, "help") ||
      (is_memory && is_one_of(name, {"doctor", "malloc-stats", "purge", "stats"}))) {
    throw CommandError(kHasNoKeys);
  }
  const bool has_key = is_memory ? is_keyword(name, "usage")
                                 : is_one_of(name, {"encoding", "freq", "idletime", "refcount"});
  if (!has_key) throw CommandError(kUnknownCommand);
  if (arguments.size() < 3 || (!is_memory && arguments.size() > 3)) {
    throw CommandError(kWrongArgumentCount);
  }
  return {arguments[2]};
}

/// The first half of the arguments after STREAMS; the second half are IDs.
ArgumentViews stream_keys(std::span<const BytesView> arguments) {
  const auto keyword =
      std::ranges::find_if(arguments, [](BytesView each) { return is_keyword(each, "streams"); });
  if (keyword == arguments.end()) return {};
  const auto first = keyword + 1;
  return {first, first + (arguments.end() - first) / 2};
}

/// The source, and the destination of the last STORE.
ArgumentViews sort_keys(std::span<const BytesView> arguments) {
  ArgumentViews keys{arguments[1]};
  for (std::size_t i = 2; i + 1 < arguments.size(); ++i) {
    if (is_keyword(arguments[i], "limit")) {
      i += 2;
    } else if (is_one_of(arguments[i], {"by", "get"})) {
      ++i;
    } else if (is_keyword(arguments[i], "store")) {
      keys = {arguments[1], arguments[++i]};
    }
  }
  return keys;
}

}  // namespace

bool has_movable_keys(const Command& command) {
  return command.keys.count_at != 0 || command.name.starts_with("sort") || command.name == "xread";
}

ArgumentViews reported_keys(std::span<const BytesView> arguments) {
  const Command* command = find_command(arguments.front());
  if (command == nullptr) throw CommandError(kUnknownCommand);
  if ((command->name == "object" || command->name == "memory") && arguments.size() > 1) {
    return subcommand_keys(*command, arguments);
  }
  if (!command->has_keys() && !has_movable_keys(*command)) throw CommandError(kHasNoKeys);
  if (!command->accepts(arguments.size())) throw CommandError(kWrongArgumentCount);
  ArgumentViews keys = command->name == "xread"  ? stream_keys(arguments)
                       : command->name == "sort" ? sort_keys(arguments)
                                                 : command->keys_in(arguments);
  // A destination alone is not enough.
  const std::size_t count_min = command->keys.count_at != 0 && command->keys.first != 0 ? 2 : 1;
  if (keys.size() < count_min && !command->has(kScript)) {
    throw CommandError("ERR Invalid arguments specified for command");
  }
  return keys;
}

}  // namespace dynakv::resp
