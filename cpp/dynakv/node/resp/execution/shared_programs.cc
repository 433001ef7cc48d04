#include "dynakv/node/resp/execution/shared_programs.h"

#include <algorithm>
#include <coroutine>
#include <exception>
#include <span>
#include <utility>

#include "dynakv/node/resp/execution/strong_executor.h"

namespace dynakv::resp {
namespace {

constexpr std::size_t kSharedCountMax = 64;
constexpr std::size_t kSharedCommandBytesMax = 4096;
constexpr Duration kUnsharedTime = seconds(1);

bool is_shareable(const QueuedCommand& queued) {
  const Command& command = *queued.command;
  std::size_t bytes = 0;
  for (const Bytes& argument : queued.arguments) bytes += kBytesOverhead + argument.size();
  return bytes <= kSharedCommandBytesMax && command.has_keys() && command.uses_data() &&
         !command.has(kScript);
}

}  // namespace

struct SharedPrograms::Share {
  bool await_ready() const noexcept { return false; }
  void await_suspend(std::coroutine_handle<> caller) { waiting = caller; }
  void await_resume() const noexcept {}

  const QueuedCommand* command = nullptr;
  std::coroutine_handle<> waiting;
  std::optional<Bytes> reply;
  std::exception_ptr failure;
};

Task<std::optional<Bytes>> SharedPrograms::try_run(Session& session, const Database& database,
                                                   const QueuedCommand& queued, Instant& deadline) {
  const DataService& service = session.caller.service();
  const Instant begun = service.now().steady;
  Gathering& gathering =
      gatherings_.at(static_cast<std::size_t>(database.index()))
          .at((session.is_resp3 ? 2U : 0U) + (queued.command->has(kWrite) ? 1U : 0U));
  if (begun < gathering.closed_until || session.is_shed || !is_shareable(queued))
    co_return std::nullopt;
  // The program goes out under its first connection's proof.
  const Right right = queued.command->has(kWrite) ? Right::write : Right::read;
  if (!check_right(service.layout(), session.caller.proof, NeededRight{right, database.bucket()}))
    co_return std::nullopt;
  Share own{&queued};
  if (gathering.shares != nullptr && gathering.shares->size() < kSharedCountMax) {
    gathering.shares->push_back(&own);
    co_await own;
  } else {
    co_await lead(session, database, gathering, own);
  }
  if (!own.failure && !own.reply && session.is_shed) {
    throw RequestFailed(ErrorCode::quorum_unavailable, "the database has no quorum at this node");
  }
  if (!own.failure) co_return std::move(own.reply);
  deadline = begun + kStrongTimeout;
  try {
    std::rethrow_exception(own.failure);
  } catch (const RequestFailed& failed) {
    if (failed.in_doubt || session.is_shed || service.now().steady + kRefusalBackoff >= deadline)
      throw;
  }
  co_return std::nullopt;
}

Task<> SharedPrograms::lead(Session& session, const Database& database, Gathering& gathering,
                            Share& own) {
  DataService& service = session.caller.service();
  std::vector<Share*> shares(1, &own);
  gathering.shares = &shares;
  co_await service.pause({});
  if (gathering.shares == &shares) gathering.shares = nullptr;
  if (shares.size() == 1) co_return;
  try {
    std::vector<const QueuedCommand*> commands(shares.size());
    std::ranges::transform(shares, commands.begin(), &Share::command);
    StrongExecutor executor(session, database, session.is_resp3);
    // A retry would wait for this connection's client to read.
    executor.forgo_retries();
    ShortList<Bytes> replies = co_await executor.run_some(commands);
    for (std::size_t i = 0; i < replies.size(); ++i) shares[i]->reply = std::move(replies[i]);
  } catch (...) {
    for (Share* each : shares) each->failure = std::current_exception();
  }
  if (!shares.back()->reply) gathering.closed_until = service.now().steady + kUnsharedTime;
  for (const Share* other : std::span(shares).subspan(1))
    service.pause({}).await_suspend(other->waiting);
}

}  // namespace dynakv::resp
