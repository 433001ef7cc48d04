// XREAD, which may wait for entries.
#include <algorithm>

#include "dynakv/node/resp/connection/handlers.h"
#include "dynakv/node/resp/data/stream_arguments.h"
#include "dynakv/node/resp/execution/commands.h"
#include "dynakv/node/resp/execution/strong_executor.h"

namespace dynakv::resp {

/// A wait runs its command again, so "$" must first be replaced by the ID that it stands for now.
Task<> read_streams(Call& call) {
  if (call.database.kind() == DatabaseKind::eventual) throw needs_strong_error("'xread'");
  ArgumentViews arguments = views_of(call.arguments);
  const StreamRead asked(arguments);
  Bytes last_ids;
  if (asked.timeout_ms && std::ranges::count(asked.ids, "$") > 0) {
    ArgumentViews question{"dynakv.last_ids"};
    question.insert(question.end(), asked.keys.begin(), asked.keys.end());
    last_ids = co_await ask(call.session, call.database, question);
    const ArgumentViews ids = bulks_in(last_ids);
    const auto own = std::span(arguments).last(std::min(ids.size(), asked.ids.size()));
    for (std::size_t i = 0; i < own.size(); ++i) {
      if (own[i] == "$") own[i] = ids[i];
    }
  }
  StrongExecutor executor(call.session, call.database, call.reply.is_resp3);
  call.reply.bytes += co_await executor.run(call.command, arguments);
}

}  // namespace dynakv::resp
