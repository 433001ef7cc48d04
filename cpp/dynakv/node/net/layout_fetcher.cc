#include "dynakv/node/net/layout_fetcher.h"

#include <algorithm>

#include "dynakv/protocol/messages/envelope.h"
#include "dynakv/protocol/messages/membership/layout_messages.h"

namespace dynakv {

LayoutFetcher::LayoutFetcher(AsioReactor& reactor, StreamFilters* tls, Random random)
    : id_{random.next(), random.next()}, links_(reactor, {}, *this, random.stream("links")) {
  if (tls != nullptr) links_.set_filters(*tls);
}

void LayoutFetcher::request(Source source) {
  if (queue_.size() >= kQueueLengthMax || std::ranges::count(queue_, source) != 0) return;
  if (validate_dialled(source.address)) queue_.push_back(std::move(source));
}

std::optional<LayoutFetcher::Fetched> LayoutFetcher::advance(Now now) {
  now_ = now;
  if (is_asking_ && now.steady >= deadline_) {
    links_.set_contacts({});
    links_.hang_up_all("the layout is no longer needed");
    is_asking_ = false;
    queue_.pop_front();
    deadline_ = now.steady + interval_;
    interval_ = std::min(interval_ * 2, kIntervalMax);
  } else if (!is_asking_ && !queue_.empty() && now.steady >= deadline_) {
    is_asking_ = true;
    deadline_ = now.steady + kTimeout;
    links_.set_contacts({queue_.front().address});
  }
  if (is_asking_) {
    links_.run_timers(now.steady);
    links_.transport().flush();
  }
  return std::exchange(fetched_, std::nullopt);
}

Instant LayoutFetcher::next_timer() const {
  if (queue_.empty()) return Instant::far_future();
  return is_asking_ ? std::min(deadline_, links_.next_timer()) : deadline_;
}

void LayoutFetcher::handle_peer_up(const Hello& hello) {
  links_.send({&hello.sender, 1}, {RequestId{}, LayoutRequest{}});
}

void LayoutFetcher::handle_peer_message(const NodeId&, Message&& message) {
  const auto* reply = get_if<LayoutReply>(&message.body);
  if (reply == nullptr || !is_asking_) return;
  if (auto layout = decode_layout(reply->layout)) fetched_ = {queue_.front(), std::move(*layout)};
  end_attempt();
}

}  // namespace dynakv
