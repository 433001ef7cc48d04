// MULTI, EXEC and DISCARD.
#include <string>
#include <utility>

#include "dynakv/node/resp/commands.h"
#include "dynakv/node/resp/handlers.h"

namespace dynakv::resp {
namespace {

/// Runs the commands of one EXEC. Client libraries raise the first error of its reply for the whole
/// batch, so TRYAGAIN appears only if the batch has changed nothing.
class BatchRunner {
 public:
  explicit BatchRunner(Call& call) : execution_{call.session, call.pacer(), call.reply} {}

  Task<> run(Arguments arguments) {
    constexpr BytesView kTryAgain = "-TRYAGAIN ";
    RespWriter& reply = execution_.reply;
    const std::size_t start = reply.bytes.size();
    if (is_given_up_ || start > kResponseBytesMax) {
      reply.error(is_given_up_ ? "TRYAGAIN not run" : "ERR not run: the reply exceeds 64 MiB");
      co_return;
    }
    const Command* command = find_command(arguments.front());
    co_await execute(execution_, command, std::move(arguments));
    const BytesView result = BytesView(reply.bytes).substr(start);
    if (!result.starts_with(kTryAgain)) {
      const bool is_refused = result.starts_with('-') && !result.starts_with("-INDOUBT");
      has_written_ = has_written_ || (command->has(kWrite) && !is_refused);
    } else if (has_written_) {
      reply.bytes.replace(start, kTryAgain.size(),
                          "-INDOUBT earlier writes after MULTI have run, but not this command: ");
    } else {
      is_given_up_ = true;
    }
  }

 private:
  Execution execution_;
  bool has_written_ = false;
  bool is_given_up_ = false;
};

}  // namespace

Task<> multi(Call& call) {
  if (call.session.batch) throw CommandError("ERR MULTI calls can not be nested");
  call.session.batch = Batch{};
  call.reply.ok();
  co_return;
}

Task<> exec(Call& call) {
  if (!call.session.batch) throw CommandError("ERR EXEC without MULTI");
  Batch batch = std::move(*call.session.batch);
  call.session.batch.reset();
  if (batch.has_error) {
    throw CommandError("EXECABORT Transaction discarded because of previous errors.");
  }
  call.reply.array(batch.commands.size());
  const Pacer::Charge charge(call.pacer(), batch.bytes);
  BatchRunner runner(call);
  for (Arguments& arguments : batch.commands) {
    co_await call.pacer().pace();
    co_await runner.run(std::move(arguments));
  }
}

Task<> discard(Call& call) {
  if (!call.session.batch) throw CommandError("ERR DISCARD without MULTI");
  call.session.batch.reset();
  call.reply.ok();
  co_return;
}

}  // namespace dynakv::resp
