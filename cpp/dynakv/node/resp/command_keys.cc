#include "dynakv/node/resp/command_keys.h"

#include <algorithm>

namespace dynakv::resp {
namespace {

constexpr char kUnknownCommand[] = "ERR Invalid command specified";
constexpr char kHasNoKeys[] = "ERR The command has no key arguments";
constexpr char kWrongArgumentCount[] = "ERR Invalid number of arguments specified for command";

ArgumentViews subcommand_keys(const Command& command, std::span<const BytesView> arguments) {
  const Subcommand* subcommand = find_subcommand(command, arguments[1]);
  if (subcommand == nullptr) throw CommandError(kUnknownCommand);
  if (subcommand->keys.step == 0) throw CommandError(kHasNoKeys);
  if (!fits_arity(subcommand->arity, arguments.size())) throw CommandError(kWrongArgumentCount);
  return {arguments[static_cast<std::size_t>(subcommand->keys.first)]};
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
    } else if (is_keyword(arguments[i], "by") || is_keyword(arguments[i], "get")) {
      ++i;
    } else if (is_keyword(arguments[i], "store")) {
      keys = {arguments[1], arguments[++i]};
    }
  }
  return keys;
}

}  // namespace

bool has_movable_keys(const Command& command) {
  return command.keys.count_at != 0 || command.keys.search == KeySearch::sort_options ||
         command.keys.search == KeySearch::streams;
}

ArgumentViews reported_keys(std::span<const BytesView> arguments) {
  const Command* command = find_command(arguments.front());
  if (command == nullptr) throw CommandError(kUnknownCommand);
  const KeySearch search = command->keys.search;
  if (search == KeySearch::subcommand && arguments.size() > 1) {
    return subcommand_keys(*command, arguments);
  }
  if (!command->has_keys() && !has_movable_keys(*command)) throw CommandError(kHasNoKeys);
  if (!command->accepts(arguments.size())) throw CommandError(kWrongArgumentCount);
  const bool may_store = search == KeySearch::sort_options && command->has(kWrite);
  ArgumentViews keys = search == KeySearch::streams ? stream_keys(arguments)
                       : may_store                  ? sort_keys(arguments)
                                                    : command->keys_in(arguments);
  // A destination alone is not enough.
  const std::size_t count_min = command->keys.count_at != 0 && command->keys.first != 0 ? 2 : 1;
  if (keys.size() < count_min && !command->has(kScript)) {
    throw CommandError("ERR Invalid arguments specified for command");
  }
  return keys;
}

}  // namespace dynakv::resp
