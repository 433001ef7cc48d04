#include "dynakv/node/resp/connection/command_stats.h"

#include <algorithm>
#include <utility>

#include "dynakv/node/resp/connection/session.h"

namespace dynakv::resp {
namespace {

constexpr std::size_t kErrorCodeCountMax = 128;
constexpr std::size_t kErrorCodeBytesMax = 32;
constexpr std::size_t kSlowCommandCountMax = 128;
constexpr std::size_t kSlowKeyBytesMax = 128;
/// Redis's default, for a node without `slow_request`.
constexpr Duration kSlowCommandTime = milliseconds(10);

std::size_t row_of_command(const Command& command) {
  return static_cast<std::size_t>(&command - commands().data());
}

Bytes shortened_key(BytesView key) {
  if (key.size() <= kSlowKeyBytesMax) return Bytes(key);
  return Bytes(key.substr(0, kSlowKeyBytesMax)) + "... (" +
         std::to_string(key.size() - kSlowKeyBytesMax) + " more bytes)";
}

}  // namespace

void CommandStats::note_call(const Command& command, Duration took, BytesView reply) {
  OfCommand& counts = by_command.at(row_of_command(command));
  ++call_count;
  ++counts.calls;
  if (!command.has(kBlocking)) counts.time = counts.time + took;
  if (!reply.starts_with('-')) return;
  ++counts.failed_calls;
  note_error(reply.substr(1));
}

void CommandStats::note_rejected(const Command* command, BytesView error) {
  if (command != nullptr) ++by_command.at(row_of_command(*command)).rejected_calls;
  note_error(error);
}

void CommandStats::note_error(BytesView error) {
  const std::size_t end = error.substr(0, kErrorCodeBytesMax).find(' ');
  std::string code(end == BytesView::npos || end == 0 ? "ERR" : error.substr(0, end));
  std::ranges::replace_if(
      code, [](char c) { return c < '0' || c > 'z' || c == ':' || c == '='; }, '_');
  ++error_count;
  outage_count += code == "TRYAGAIN" || code == "INDOUBT" ? 1 : 0;
  if (by_error.size() < kErrorCodeCountMax || by_error.contains(code)) ++by_error[code];
}

void SlowLog::note(const Session& session, const Command& command, std::span<const Bytes> arguments,
                   Duration took, std::size_t other_count) {
  const Duration configured = session.server.context.options.slow_request;
  if (took < (configured > Duration{} ? configured : kSlowCommandTime) || command.has(kBlocking))
    return;
  std::vector<Bytes> words{Bytes(command.name)};
  const ArgumentViews keys = command.keys_in(views_of(arguments));
  if (!keys.empty()) words.push_back(shortened_key(keys.front()));
  if (other_count > 0) words.push_back("... (" + std::to_string(other_count) + " more commands)");
  entries.push_front({next_id++, session.caller.wall(), took, session.database, std::move(words),
                      session.address, session.name});
  if (entries.size() > kSlowCommandCountMax) entries.pop_back();
}

}  // namespace dynakv::resp
