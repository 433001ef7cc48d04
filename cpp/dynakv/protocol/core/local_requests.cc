#include "dynakv/protocol/core/local_requests.h"

#include <utility>

#include "dynakv/protocol/routing/request_error.h"

namespace dynakv {
namespace {

ErrorReply ended(bool is_in_doubt) {
  ErrorReply reply =
      refused(ErrorCode::closed, is_in_doubt ? "the node stopped; the write may have been applied"
                                             : "the node stopped; nothing was changed");
  reply.in_doubt = is_in_doubt;
  return reply;
}

}  // namespace

std::size_t bytes_of(const LocalRequest& request) {
  if (const auto* write = get_if<WriteRequest>(&request)) {
    return write->head.bucket.size() + write->head.key.size() + write->value.size();
  }
  const RequestHead& head = std::get<GetRequest>(request).head;
  return head.bucket.size() + head.key.size();
}

void LocalRequests::add(LocalRequest request, LocalDone done) {
  waiting_.push_back({std::move(request), std::move(done)});
}

std::optional<Message> LocalRequests::begin_next(LayoutVersion layout) {
  if (waiting_.empty()) return std::nullopt;
  Waiting next = std::move(waiting_.front());
  waiting_.pop_front();
  const auto id = static_cast<RequestId>(++count_);
  const bool is_write = holds_alternative<WriteRequest>(next.request);
  pending_[id] = {is_write, std::move(next.done)};
  return std::visit(
      [&](auto& body) {
        body.head.layout = layout;
        return Message{id, std::move(body)};
      },
      next.request);
}

void LocalRequests::deliver(Message&& reply) {
  const auto at = pending_.find(reply.id);
  if (at == pending_.end()) return;
  const LocalDone done = std::move(at->second.done);
  pending_.erase(at);
  done(std::move(reply.body));
}

void LocalRequests::close() {
  for (auto& [id, pending] : std::exchange(pending_, {})) pending.done(ended(pending.is_write));
  for (Waiting& waiting : std::exchange(waiting_, {})) waiting.done(ended(false));
}

}  // namespace dynakv
