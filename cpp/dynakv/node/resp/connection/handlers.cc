#include "dynakv/node/resp/connection/handlers.h"

namespace dynakv::resp {

void Call::limit_arguments(std::size_t count) const {
  if (arguments.size() > count) throw CommandError(kSyntaxError);
}

CommandError unknown_subcommand(const Call& call) {
  return CommandError("ERR unknown subcommand '" + printable(call.arguments[1]) +
                      "'; DynaKV does not support it for '" + std::string(call.command.name) + "'");
}

bool is_subcommand(const Call& call, BytesView name, std::size_t count_min, std::size_t count_max) {
  if (!is_keyword(call.arguments[1], name)) return false;
  if (call.arguments.size() >= count_min && call.arguments.size() <= count_max) return true;
  throw arity_error(std::string(call.command.name) + "|" + std::string(name));
}

}  // namespace dynakv::resp
