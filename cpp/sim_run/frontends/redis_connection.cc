#include "sim_run/frontends/redis_connection.h"

#include <utility>

#include "dynakv/domain/object/entry.h"

namespace dynakv::frontend_sim {
namespace {

/// Consumes one reply, and appends its words. False if it is incomplete.
bool take_words(BytesView& input, std::string& words) {
  const std::size_t end = input.find("\r\n");
  if (end == BytesView::npos) return false;
  const char type = input.front();
  const Bytes line(input.substr(1, end - 1));
  input.remove_prefix(end + 2);
  const std::int64_t size = parse_integer(line).value_or(0);
  if (type != '$' && type != '*') {
    words += (type == '-' ? "-" : "") + line + " ";
  } else if (size < 0) {
    words += "nil ";
  } else if (type == '$') {
    if (std::ssize(input) < size + 2) return false;
    words.append(input.substr(0, static_cast<std::size_t>(size))).push_back(' ');
    input.remove_prefix(static_cast<std::size_t>(size) + 2);
  }
  for (std::int64_t i = 0; type == '*' && i < size; ++i) {
    if (!take_words(input, words)) return false;
  }
  return true;
}

}  // namespace

RedisConnection::RedisConnection(Simulation& simulation, FrontendProcess& process) {
  socket_->window_bytes = std::size_t{1} << 20;
  socket_->wake_client = [this, &simulation] {
    simulation.at(simulation.now() + microseconds(50), [this] { read(); });
  };
  process.accept(Protocol::redis, socket_);
  send({{"SELECT", Bytes(kStrongDatabase.substr(2))}}, nullptr);
}

void RedisConnection::send(const Commands& commands, Done done) {
  for (const std::vector<Bytes>& command : commands) {
    socket_->to_server += "*" + std::to_string(command.size()) + "\r\n";
    for (const Bytes& word : command) {
      socket_->to_server += "$" + std::to_string(word.size()) + "\r\n" + word + "\r\n";
    }
    awaited_.emplace_back();
  }
  awaited_.back() = std::move(done);
  socket_->wake_server();
}

void RedisConnection::close() {
  if (!is_open()) return;
  socket_->end = SimSocket::End::reset;
  socket_->wake_server();
  socket_->wake_client();
}

void RedisConnection::read() {
  received_ += std::exchange(socket_->to_client, {});
  while (!awaited_.empty() || (on_message && !received_.empty())) {
    BytesView rest = received_;
    std::string words;
    const bool is_whole = take_words(rest, words);
    if (!is_whole && is_open()) return;
    received_.erase(0, is_whole ? received_.size() - rest.size() : received_.size());
    if (is_whole && (words.starts_with("message ") || words.starts_with("pmessage "))) {
      on_message(words);
    } else if (!awaited_.empty()) {
      const Done done = std::move(awaited_.front());
      awaited_.pop_front();
      if (done) done(is_whole ? std::optional(words) : std::nullopt);
    }
  }
}

}  // namespace dynakv::frontend_sim
