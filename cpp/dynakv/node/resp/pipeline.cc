#include "dynakv/node/resp/pipeline.h"

#include <algorithm>
#include <utility>

#include "dynakv/base/hash.h"
#include "dynakv/node/resp/arguments.h"

namespace dynakv::resp {
namespace {

constexpr std::size_t kTrackedKeyCountMax = 8;
/// No further command starts while those in flight hold this much.
constexpr std::size_t kRunningBytesMax = std::size_t{4} << 20;
/// Of replies in one call of advance(), so that one connection cannot hold up the others.
constexpr std::size_t kTurnBytesMax = std::size_t{256} << 10;

/// A web page can make a browser send a request to this port, with commands in its body.
bool begins_http_request(BytesView name) {
  return is_keyword(name, "post") || is_keyword(name, "host:");
}

}  // namespace

Pipeline::Pipeline(Session session, std::function<void()> wake)
    : session_(std::move(session)), wake_(std::move(wake)) {
  session_.server.sessions.emplace(session_.id, &session_);
}

Pipeline::~Pipeline() { session_.server.sessions.erase(session_.id); }

void Pipeline::feed(BytesView received) {
  if (!has_ended_) parser_.feed(received);
}

void Pipeline::abandon() {
  has_ended_ = true;
  parser_ = RespParser();
  for (const Job& job : next_) job_bytes_ -= job.bytes;
  next_.clear();
}

std::size_t Pipeline::held_bytes() const {
  return parser_.held_bytes() + job_bytes_ + (session_.batch ? session_.batch->bytes : 0);
}

void Pipeline::advance(Bytes& output, bool may_start) {
  const std::size_t output_before = output.size();
  is_advancing_ = true;
  while (true) {
    for (; !running_.empty() && running_.front().is_done; running_.pop_front()) {
      output += running_.front().reply.bytes;
      job_bytes_ -= running_.front().bytes;
    }
    if (session_.is_closing) abandon();
    if (!may_start || has_ended_ || running_.size() >= kPipelineDepth) break;
    if (output.size() - output_before > kTurnBytesMax) {
      wake_();
      break;
    }
    // A command that runs alone may change how the next one is parsed.
    if (!running_.empty() && (running_.back().keys.empty() || job_bytes_ > kRunningBytesMax)) break;
    if ((next_.empty() && !parse_next()) || must_wait(next_.front())) break;
    start_next();
  }
  is_advancing_ = false;
}

bool Pipeline::parse_next() {
  const std::size_t value_bytes_max =
      session_.server.context.options.protocol.admission.value_bytes_max;
  auto request =
      parser_.next({std::max(value_bytes_max, kRespLineBytesMax), session_.is_authenticated()});
  if (!request) return false;
  const bool is_command = request->kind == RespRequest::Kind::command;
  if (is_command && begins_http_request(request->arguments.front())) {
    abandon();
    return false;
  }
  Job& job = next_.emplace_back();
  job.request = std::move(*request);
  const Arguments& arguments = job.request.arguments;
  for (const Bytes& each : arguments) job.bytes += sizeof(Bytes) + each.size();
  job_bytes_ += job.bytes;
  job.command = is_command ? find_command(arguments.front()) : nullptr;
  if (job.command == nullptr || !job.command->accepts(arguments.size())) return true;
  const auto keys = job.command->keys_in(arguments);
  if (keys.size() > kTrackedKeyCountMax) return true;
  for (const BytesView key : keys) job.keys.push_back(hash64(key));
  return true;
}

bool Pipeline::must_wait(const Job& job) const {
  if (job.keys.empty()) return !running_.empty();
  return std::ranges::any_of(running_, [&job](const Job& other) {
    if (other.is_done) return false;
    if (job.command->right == Right::read && other.command->right == Right::read) return false;
    return std::ranges::find_first_of(job.keys, other.keys) != job.keys.end();
  });
}

void Pipeline::start_next() {
  running_.splice(running_.end(), next_);
  Job& job = running_.back();
  if (job.request.kind == RespRequest::Kind::command) {
    job.task = run(job);
    return job.task.start();
  }
  job.reply.error(job.request.error);
  job.is_done = true;
  ++session_.server.errors;
  if (session_.batch) session_.batch->has_error = true;
  if (job.request.kind == RespRequest::Kind::malformed) abandon();
}

Task<> Pipeline::run(Job& job) {
  co_await execute(session_, job.command, std::move(job.request.arguments), job.reply);
  job.is_done = true;
  job.bytes += job.reply.bytes.size();
  job_bytes_ += job.reply.bytes.size();
  if (!is_advancing_) wake_();
}

}  // namespace dynakv::resp
