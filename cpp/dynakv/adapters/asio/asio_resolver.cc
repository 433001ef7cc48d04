#include "dynakv/adapters/asio/asio_resolver.h"

#include <exception>
#include <thread>
#include <utility>
#include <asio/ip/tcp.hpp>
#include <asio/post.hpp>

namespace dynakv {

HostResolver::HostResolver(asio::io_context& io, Handler handler, Lookup lookup)
    : io_(io), handler_(std::move(handler)), lookup_(std::move(lookup)) {
  anchor_->resolver = this;
}

HostResolver::~HostResolver() {
  const std::lock_guard lock(anchor_->mutex);
  anchor_->resolver = nullptr;
}

Result<HostResolver::Addresses> HostResolver::look_up(const std::string& host) {
  asio::io_context io;
  asio::error_code error;
  Addresses addresses;
  for (const auto& entry : asio::ip::tcp::resolver(io).resolve(host, "", error)) {
    addresses.push_back(entry.endpoint().address());
  }
  if (!addresses.empty()) return addresses;
  return fail(ErrorCode::no_nodes_available, "unknown host: " + error.message());
}

void HostResolver::resolve(const std::string& host, ConnectionId dial) {
  if (hosts_.size() >= kHostCountMax) {
    std::erase_if(hosts_, [](const auto& each) { return !each.second.is_pending; });
  }
  Host& known = hosts_[host];
  Waiting& waiting = waiting_.emplace(dial, Waiting{host, asio::steady_timer(io_)}).first->second;
  if (!known.last_good.empty()) {
    waiting.timer.expires_after(kRefreshWait);
    waiting.timer.async_wait(
        [anchor = anchor_, dial, addresses = known.last_good](const asio::error_code& cancelled) {
          if (!cancelled && anchor->resolver != nullptr)
            anchor->resolver->end_wait(dial, addresses);
        });
  }
  if (std::exchange(known.is_pending, true)) return;
  queued_.push_back(host);
  start_lookups();
}

void HostResolver::start_lookups() {
  for (; !queued_.empty() && running_count_ < kLookupCountMax; queued_.pop_front()) {
    ++running_count_;
    try {
      std::thread([anchor = anchor_, lookup = lookup_, host = queued_.front()] {
        try {
          post_answer(anchor, host, lookup(host));
        } catch (const std::exception& thrown) {
          post_answer(anchor, host, fail(ErrorCode::no_nodes_available, thrown.what()));
        }
      }).detach();
    } catch (const std::exception& thrown) {
      const std::string why = std::string("cannot look up the host name: ") + thrown.what();
      post_answer(anchor_, queued_.front(), fail(ErrorCode::no_nodes_available, why));
    }
  }
}

void HostResolver::post_answer(const std::shared_ptr<Anchor>& anchor, const std::string& host,
                               const Result<Addresses>& found) {
  const std::lock_guard lock(anchor->mutex);
  if (anchor->resolver == nullptr) return;
  asio::post(anchor->resolver->io_, [anchor, host, found] {
    if (anchor->resolver != nullptr) anchor->resolver->end_lookup(host, found);
  });
}

void HostResolver::end_lookup(const std::string& host, Result<Addresses> found) {
  --running_count_;
  Host& known = hosts_.at(host);
  known.is_pending = false;
  if (found) known.last_good = *found;
  if (!known.last_good.empty()) found = known.last_good;
  start_lookups();
  std::vector<ConnectionId> dials;
  for (const auto& [dial, waiting] : waiting_) {
    if (waiting.host == host) dials.push_back(dial);
  }
  for (const ConnectionId dial : dials) end_wait(dial, found);
}

void HostResolver::end_wait(ConnectionId dial, const Result<Addresses>& found) {
  if (waiting_.erase(dial) != 0) handler_(dial, found);
}

}  // namespace dynakv
