#include "dynakv/node/resp/connection/pipeline.h"

#include <algorithm>
#include <exception>
#include <iterator>
#include <utility>

#include "dynakv/base/hash.h"
#include "dynakv/node/canary.h"
#include "dynakv/node/resp/arguments.h"
#include "dynakv/node/resp/data/data_commands.h"
#include "dynakv/node/resp/execution/strong_executor.h"

namespace dynakv::resp {
namespace {

constexpr std::size_t kTrackedKeyCountMax = 8;
/// No further command starts while those in flight hold this much.
constexpr std::size_t kRunningBytesMax = std::size_t{4} << 20;
constexpr std::size_t kSequenceCommandsMax = 256;
constexpr std::size_t kSequenceBytesMax = std::size_t{256} << 10;
constexpr std::size_t kJoinedBytesMax = std::size_t{64} << 10;
static_assert(kPipelineDepth <= kJoinedCountMax);
constexpr std::size_t kInputPieceBytes = std::size_t{64} << 10;

/// A web page can make a browser send a request to this port, with commands in its body.
bool begins_http_request(BytesView name) {
  return is_keyword(name, "post") || is_keyword(name, "host:");
}

}  // namespace

Pipeline::Pipeline(Session session, std::function<void()> wake)
    : session_(std::move(session)), wake_(std::move(wake)) {
  session_.server.sessions.emplace(session_.id, &session_);
  session_.subscriber.wake = wake_;
  session_.subscriber.proof = &session_.caller.proof;
}

Pipeline::~Pipeline() {
  session_.server.broker.leave(session_.subscriber);
  session_.server.sessions.erase(session_.id);
}

void Pipeline::end_input() {
  session_.has_ended_input = true;
  end_wait(session_, WaitEnd::timeout);
}

void Pipeline::close() {
  session_.is_closing = true;
  session_.server.broker.leave(session_.subscriber);
  discard_input();
  end_wait(session_, WaitEnd::timeout);
}

void Pipeline::feed(BytesView received) {
  if (has_ended_) return;
  if (backlog_.empty() && parser_.unread_bytes() < kInputPieceBytes) return parser_.feed(received);
  if (backlog_.empty() || backlog_.back().size() + received.size() > kInputPieceBytes) {
    backlog_.emplace_back();
  }
  backlog_.back().append(received);
  backlog_bytes_ += received.size();
}

void Pipeline::discard_input() {
  has_ended_ = true;
  backlog_.clear();
  backlog_bytes_ = 0;
  parser_ = RespParser();
  for (const Job& job : next_) job_bytes_ -= job.bytes;
  next_.clear();
}

void Pipeline::cancel() {
  discard_input();
  session_.batch.reset();
  session_.watches = {};
  session_.server.broker.leave(session_.subscriber);
  is_cancelled_ = true;
  for (Job& job : running_) job.pacer.cancel();
}

bool Pipeline::is_delayed() const {
  return session_.caller.service().now().steady < session_.delayed_until;
}

std::size_t Pipeline::held_bytes() const {
  std::size_t bytes = backlog_bytes_ + parser_.held_bytes() + job_bytes_ + reply_bytes_;
  for (const Job& job : running_) bytes += job.pacer.charged_bytes();
  bytes += session_.watches.bytes + session_.subscriber.held_bytes();
  return bytes + (session_.batch ? session_.batch->bytes : 0);
}

void Pipeline::advance(Bytes& output, std::size_t room) {
  room_ = room;
  is_advancing_ = true;
  emit_replies(output);
  while (resume_one() || start_one() || start_waiting_one()) {
    emit_replies(output);
    if (!is_cancelled_ && session_.caller.service().is_slice_over()) {
      wake_();
      break;
    }
  }
  is_advancing_ = false;
}

void Pipeline::emit_replies(Bytes& output) {
  // The reply to EXEC may confirm a subscription.
  const bool is_in_exec = !running_.empty() && running_.front().command != nullptr &&
                          running_.front().command->has(kRunsQueued);
  if (session_.subscriber.has_messages() && !is_in_exec) {
    room_ -= std::min(room_, session_.subscriber.take_messages(output, room_, session_.is_resp3));
  }
  if (canary(FrontendCanary::replies_leave_when_done)) {
    running_.sort([](const Job& a, const Job& b) { return a.is_done && !b.is_done; });
  }
  for (; !running_.empty() && running_.front().is_done; running_.pop_front()) {
    Job& job = running_.front();
    room_ -= std::min(room_, job.reply.bytes.size());
    job_bytes_ -= job.bytes;
    reply_bytes_ -= job.reply_bytes;
    running_key_count_ -= job.keys.size();
    if (output.empty() && job.reply.bytes.size() > output.capacity()) {
      output = std::move(job.reply.bytes);
    } else {
      output += job.reply.bytes;
    }
  }
  if (!running_.empty() && running_.front().is_sequence) {
    Job& job = running_.front();
    room_ -= std::min(room_, job.reply.bytes.size());
    output += std::exchange(job.reply.bytes, {});
    count_reply(job);
  }
  if (is_in_exec && running_.empty() && session_.subscriber.has_messages()) wake_();
  if (session_.is_closing) discard_input();
}

bool Pipeline::has_memory_for(const Job& job) const {
  const bool may_run_ahead = reply_bytes_ <= kRunningBytesMax && !job.pacer.is_deferred();
  return room_ > 0 && (&job == &running_.front() || may_run_ahead);
}

void Pipeline::count_reply(Job& job) {
  reply_bytes_ += job.reply.bytes.size() - std::exchange(job.reply_bytes, job.reply.bytes.size());
}

bool Pipeline::handle_pause(Job& job) {
  count_reply(job);
  // The driver then counts the memory, and continues the job if it is suspended.
  if (!is_advancing_) wake_();
  return has_memory_for(job) && !is_delayed() && !session_.caller.service().is_slice_over();
}

bool Pipeline::resume_one() {
  if (is_delayed() && !is_cancelled_) return false;
  const auto job = std::ranges::find_if(running_, [this](const Job& each) {
    return each.pacer.is_suspended() && (is_cancelled_ || has_memory_for(each));
  });
  if (job == running_.end()) return false;
  job->pacer.resume();
  return true;
}

bool Pipeline::start_one() {
  if (room_ == 0 || has_ended_ || is_delayed()) return false;
  // A command that runs alone may change how the next one is parsed.
  if (!running_.empty() &&
      (running_.back().keys.empty() || job_bytes_ + reply_bytes_ > kRunningBytesMax)) {
    return false;
  }
  if (next_.empty() && !parse_next()) {
    if (backlog_.empty()) return false;
    parser_.feed(backlog_.front());
    backlog_bytes_ -= backlog_.front().size();
    backlog_.pop_front();
    return true;
  }
  if (!has_room_for(next_.front())) return false;
  start_next();
  return true;
}

bool Pipeline::parse_next() {
  const std::size_t value_bytes_max =
      session_.server.context.options.protocol.admission.value_bytes_max;
  auto request =
      parser_.next({std::max(value_bytes_max, kRespLineBytesMax), session_.is_authenticated()});
  if (!request) return false;
  const bool is_command = request->kind == RespRequest::Kind::command;
  if (is_command && begins_http_request(request->arguments.front())) {
    discard_input();
    return false;
  }
  Job& job = next_.emplace_back(*this);
  job.request = std::move(*request);
  const Arguments& arguments = job.request.arguments;
  for (const Bytes& each : arguments) job.bytes += kBytesOverhead + each.size();
  job_bytes_ += job.bytes;
  job.command = is_command ? find_command(arguments.front()) : nullptr;
  if (job.command == nullptr || !job.command->accepts(arguments.size())) return true;
  if (job.command->has(kBlocking) || job.command->has(kWatches) ||
      kind_of_database(session_.caller.service(), bucket_of_database(session_.database)) !=
          DatabaseKind::eventual) {
    return true;
  }
  const ArgumentViews keys = job.command->keys_in(views_of(arguments));
  if (keys.size() > kTrackedKeyCountMax) return true;
  if (job.command->has(kScript) && !count_script(job)) return true;
  for (const BytesView key : keys) job.keys.push_back(hash64(key));
  return true;
}

bool Pipeline::count_script(Job& job) {
  if (!job.command->has(kByDigest)) return true;
  // An earlier command may be about to load it.
  const Bytes* script = session_.server.scripts.find(lower_case(job.request.arguments[1]));
  if (script == nullptr) return false;
  job.bytes += script->size();
  job_bytes_ += script->size();
  return true;
}

bool Pipeline::has_room_for(const Job& job) const {
  return running_.empty() ||
         (!job.keys.empty() && running_key_count_ + job.keys.size() <= kPipelineDepth &&
          !session_.caller.service().is_congested());
}

bool Pipeline::is_blocked(const Job& job) const {
  if (canary(FrontendCanary::pipeline_ignores_keys)) return false;
  for (const Job& other : running_) {
    if (&other == &job) break;
    if (other.is_done || (job.command->has(kRead) && other.command->has(kRead))) continue;
    if (std::ranges::find_first_of(job.keys, other.keys) != job.keys.end()) return true;
  }
  return false;
}

bool Pipeline::start_waiting_one() {
  if (waiting_count_ == 0 || (is_delayed() && !is_cancelled_)) return false;
  const auto job = std::ranges::find_if(running_, [this](const Job& each) {
    return each.is_waiting && (is_cancelled_ || (has_memory_for(each) && !is_blocked(each)));
  });
  if (job == running_.end()) return false;
  job->is_waiting = false;
  --waiting_count_;
  job->is_done = is_cancelled_;
  if (is_cancelled_) return true;
  gather_joined(job);
  job->task = run(*job);
  job->task.start();
  return true;
}

void Pipeline::gather_joined(std::list<Job>::iterator first) {
  if (!first->may_join || !first->command->has(kJoins)) return;
  std::size_t bytes = first->bytes;
  for (auto later = std::next(first); later != running_.end(); ++later) {
    if (std::ranges::find(later->keys, first->keys.front()) == later->keys.end()) continue;
    bytes += later->bytes;
    if (later->command != first->command || bytes > kJoinedBytesMax ||
        later->request.arguments[1] != first->request.arguments[1]) {
      return;
    }
    later->is_waiting = false;
    --waiting_count_;
    first->joined.push_back(&*later);
  }
}

void Pipeline::start_next() {
  running_.splice(running_.end(), next_);
  Job& job = running_.back();
  running_key_count_ += job.keys.size();
  has_started_any_ = true;
  if (job.command != nullptr && job.command->uses_data()) session_.has_used_data = true;
  if (job.request.kind == RespRequest::Kind::command) {
    job.is_waiting = !job.keys.empty() && is_blocked(job);
    waiting_count_ += job.is_waiting ? 1 : 0;
    if (job.is_waiting) return;
    if (job.keys.empty()) gather_sequence(job);
    job.task = run(job);
    return job.task.start();
  }
  job.reply.error(job.request.error);
  job.is_done = true;
  session_.server.stats.note_error(job.request.error);
  if (session_.batch) session_.batch->has_error = true;
  if (job.request.kind == RespRequest::Kind::malformed) discard_input();
}

void Pipeline::gather_sequence(Job& job) {
  const auto joins = [this](const Job& each) {
    return joins_sequence(session_, each.command, each.request.arguments.size());
  };
  if (!joins(job)) return;
  job.is_sequence = true;
  job.sequence.push_back({job.command, std::move(job.request.arguments)});
  while (job.sequence.size() < kSequenceCommandsMax && parse_next() && joins(next_.front()) &&
         job.bytes + next_.front().bytes < kSequenceBytesMax) {
    job.bytes += next_.front().bytes;
    job.sequence.push_back({next_.front().command, std::move(next_.front().request.arguments)});
    next_.clear();
  }
}

Task<> Pipeline::run(Job& job) {
  try {
    const Execution execution{session_, job.pacer, job.reply};
    bool has_run = false;
    if (!job.joined.empty()) has_run = co_await run_joined(job);
    if (!job.sequence.empty()) {
      co_await execute_sequence(execution, std::move(job.sequence));
    } else if (!has_run) {
      co_await execute(execution, job.command, std::move(job.request.arguments));
    }
  } catch (const ConnectionDropped&) {
    // A sequence holds only the complete replies to its earlier commands.
    if (!job.is_sequence) release(job.reply.bytes);
    session_.is_closing = true;
  } catch (const std::exception& thrown) {
    release(job.reply.bytes);
    constexpr BytesView kInternalError = "INDOUBT internal error; the connection is closed";
    job.reply.error(kInternalError);
    session_.server.stats.note_error(kInternalError);
    session_.is_closing = true;
    session_.server.context.problems.handle_connection_exception(session_.address, thrown.what());
  }
  for (Job* other : std::exchange(job.joined, {})) {  // only after an exception
    other->reply.bytes = job.reply.bytes;
    other->is_done = true;
  }
  job.is_done = true;
  count_reply(job);
  if (!is_advancing_) wake_();
}

Task<bool> Pipeline::run_joined(Job& job) {
  std::vector<const Arguments*> each{&job.request.arguments};
  for (const Job* other : job.joined) each.push_back(&other->request.arguments);
  std::vector<Bytes> replies = co_await execute_joined(session_, job.pacer, *job.command, each);
  const bool has_run = !replies.empty();
  if (has_run) job.reply.bytes = std::move(replies.front());
  for (std::size_t i = 0; i < job.joined.size(); ++i) {
    Job& other = *job.joined[i];
    if (has_run) other.reply.bytes = std::move(replies.at(i + 1));
    count_reply(other);
    other.is_done = has_run;
    other.is_waiting = !has_run;
    other.may_join = false;
  }
  waiting_count_ += has_run ? 0 : job.joined.size();
  job.joined.clear();
  co_return has_run;
}

}  // namespace dynakv::resp
