#include "sim_run/frontends/sim_client.h"

#include <algorithm>
#include <utility>

#include "dynakv/sim/sim_sometimes.h"

namespace dynakv::frontend_sim {

SimClient::SimClient(Simulation& simulation, Oracle& oracle, Script script, Random random)
    : simulation_(simulation),
      oracle_(oracle),
      script_(std::move(script)),
      dialect_(dialect_of(script_.protocol)),
      random_(random) {}

void SimClient::connect(FrontendProcess& process, const FrontendLimits& limits) {
  output_limit_ = limits.output_bytes / 2;
  socket_ = std::make_shared<SimSocket>();
  socket_->window_bytes = script_.habits.window_bytes;
  socket_->wake_client = [this] { schedule_read(); };
  process.accept(script_.protocol, socket_);
  schedule_write();
}

std::string SimClient::describe() const {
  return (script_.protocol == Protocol::redis ? "Redis connection " : "HTTP connection ") +
         std::to_string(script_.connection) + ", after " + std::to_string(answered_count_) +
         " replies to " + std::to_string(sent_count_) + " requests,";
}

void SimClient::report(const std::string& invariant, const std::string& problem) {
  oracle_.report(invariant, describe() + " " + problem);
}

void SimClient::schedule_write() {
  if (std::exchange(is_write_scheduled_, true)) return;
  simulation_.at(simulation_.now() + exponential(random_, script_.habits.write_delay), [this] {
    is_write_scheduled_ = false;
    if (socket_ && socket_->end == SimSocket::End::none && !has_last_reply_) write();
  });
}

void SimClient::write() {
  const ClientHabits& habits = script_.habits;
  const std::size_t bytes_max = habits.resets_after_bytes.value_or(SIZE_MAX);
  if (sent_bytes_ == bytes_max) return;
  const auto may_send = [&] {
    return sent_count_ < std::min(script_.requests.size(), answered_count_ + habits.depth);
  };
  std::size_t left = std::min(1 + random_.below(habits.piece_bytes), bytes_max - sent_bytes_);
  while (left > 0 && may_send()) {
    const Request& request = script_.requests[sent_count_];
    const BytesView piece = BytesView(request.bytes).substr(sent_part_bytes_, left);
    socket_->to_server += piece;
    left -= piece.size();
    sent_bytes_ += piece.size();
    sent_part_bytes_ += piece.size();
    if (sent_part_bytes_ < request.bytes.size()) break;
    sent_part_bytes_ = 0;
    ++sent_count_;
    for (Access* access : request.accesses) {
      access->begun = simulation_.now();
      access->outcome = AccessOutcome::in_doubt;
    }
  }
  if (sent_bytes_ == bytes_max) {
    simulation_.at(simulation_.now() + exponential(random_, milliseconds(5)), [this] { reset(); });
  } else if (may_send()) {
    schedule_write();
  } else if ((habits.half_closes ? sent_count_ : answered_count_) == script_.requests.size()) {
    socket_->has_ended_input = true;
  }
  socket_->wake_server();
}

void SimClient::reset() {
  if (const auto socket = std::exchange(socket_, nullptr)) {
    socket->end = SimSocket::End::reset;
    socket->wake_server();
  }
}

void SimClient::schedule_read() {
  if (std::exchange(is_read_scheduled_, true)) return;
  simulation_.at(simulation_.now() + exponential(random_, script_.habits.read_delay), [this] {
    is_read_scheduled_ = false;
    if (socket_) read();
  });
}

void SimClient::read() {
  if (socket_->to_client.size() == socket_->window_bytes) socket_->wake_server();
  received_ += std::exchange(socket_->to_client, {});
  try {
    take_replies();
  } catch (const WrongReply& wrong) {
    const bool is_asked = answered_count_ < script_.requests.size();
    report("I34",
           "got " + wrong.what + ": " + printable(received_, 300) +
               (is_asked ? " for " + printable(script_.requests[answered_count_].bytes) : ""));
    return reset();
  }
  if (socket_->end == SimSocket::End::none) return schedule_write();
  if (socket_->end == SimSocket::End::finished) check_finished();
  socket_ = nullptr;
}

void SimClient::take_replies() {
  while (const std::optional<ReplyFrame> frame = dialect_.frame(received_)) {
    // Only a last reply may come before the end of its request.
    const std::size_t asked = sent_count_ + (frame->is_last && sent_part_bytes_ > 0 ? 1 : 0);
    if (has_last_reply_ || answered_count_ >= asked) throw WrongReply{"a reply to no request"};
    take_reply(BytesView(received_).substr(0, frame->size));
    has_last_reply_ = frame->is_last;
    received_.erase(0, frame->size);
  }
}

void SimClient::take_reply(BytesView reply) {
  const Request& request = script_.requests[answered_count_];
  request.take_reply(reply);
  ++answered_count_;
  for (Access* access : request.accesses) {
    if (access->outcome == AccessOutcome::acknowledged) access->ended = simulation_.now();
    if (access->kind == Access::Kind::read) continue;
    sometimes(SimSometimes::frontend_write_in_doubt, access->outcome == AccessOutcome::in_doubt);
    sometimes(SimSometimes::frontend_write_refused, access->outcome == AccessOutcome::failed);
  }
  group_bytes_ = request.runs_alone ? 0 : group_bytes_ + reply.size();
  largest_group_bytes_ = std::max({largest_group_bytes_, group_bytes_, reply.size()});
}

void SimClient::check_finished() {
  if (!received_.empty()) report("I34", "ended within a reply: " + printable(received_));
  std::size_t read_bytes = 0;
  for (std::size_t i = 0; i < script_.requests.size(); ++i) {
    read_bytes += script_.requests[i].bytes.size();
    if (i < answered_count_) continue;
    // An HTTP server may close an idle connection, and runs nothing after its last response.
    // Nor does the Redis port after it has shed a connection.
    const bool is_excused = script_.protocol == Protocol::http
                                ? has_last_reply_ || read_bytes > socket_->bytes_read_by_server
                                : socket_->has_seen_trouble;
    if (!is_excused) return report("I34", "was closed with a request unanswered");
    for (Access* access : script_.requests[i].accesses) access->outcome = AccessOutcome::failed;
  }
  if (script_.protocol != Protocol::redis) return;
  const std::size_t peak = socket_->peak_output_bytes;
  sometimes(SimSometimes::frontend_output_was_full, peak >= output_limit_);
  if (peak > output_limit_ + largest_group_bytes_) {
    report("I23", "had " + std::to_string(peak) + " bytes of unread replies, with a limit of " +
                      std::to_string(output_limit_));
  }
}

}  // namespace dynakv::frontend_sim
