#include "dynakv/node/resp/handlers.h"

#include <algorithm>
#include <utility>

namespace dynakv::resp {

void Call::limit_arguments(std::size_t count) const {
  if (arguments.size() > count) throw CommandError(kSyntaxError);
}

int database_argument(BytesView argument) {
  const std::int64_t index = integer_argument(argument);
  if (index < 0 || index >= kDatabaseCount) throw CommandError("ERR DB index is out of range");
  return static_cast<int>(index);
}

CommandError unknown_subcommand(const Call& call) {
  return CommandError("ERR unknown subcommand '" + printable(call.arguments[1]) +
                      "'; DynaKV does not support it for '" + std::string(call.name) + "'");
}

bool is_subcommand(const Call& call, BytesView name, std::size_t count_min, std::size_t count_max) {
  if (!is_keyword(call.arguments[1], name)) return false;
  if (call.arguments.size() >= count_min && call.arguments.size() <= count_max) return true;
  throw arity_error(std::string(call.name) + "|" + std::string(name));
}

std::vector<const StoredKey::Cells::value_type*> sample(const StoredKey::Cells& cells,
                                                        std::int64_t count, Random& random) {
  std::vector<const StoredKey::Cells::value_type*> all;
  all.reserve(cells.size());
  for (const auto& cell : cells) all.push_back(&cell);
  if (count >= 0 || all.empty()) {
    random.shuffle(all);
    all.resize(std::min(all.size(), static_cast<std::size_t>(std::max<std::int64_t>(count, 0))));
    return all;
  }
  decltype(all) repeated(static_cast<std::size_t>(-count));
  for (auto& each : repeated) each = all[random.below(all.size())];
  return repeated;
}

}  // namespace dynakv::resp
