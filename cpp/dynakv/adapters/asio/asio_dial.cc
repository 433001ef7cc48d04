#include "dynakv/adapters/asio/asio_dial.h"

#include <utility>

#include "dynakv/adapters/system/os.h"

namespace dynakv {

void AsioDial::cancel() {
  handler_ = nullptr;
  timer_.cancel();
  attempts_.clear();
}

void AsioDial::try_next() {
  if (!handler_ || tried_count_ == endpoints_.size()) return;
  const auto attempt = attempts_.emplace(attempts_.end(), timer_.get_executor());
  const auto& endpoint = endpoints_[tried_count_++];
  asio::error_code failure;  // async_connect() then opens it again, and reports that
  attempt->open(endpoint.protocol(), failure);
  if (!failure && endpoint.address().is_loopback()) {
    os::connect_without_retries(attempt->native_handle());
  }
  attempt->async_connect(endpoint,
                         [self = shared_from_this(), attempt](const asio::error_code& error) {
                           if (self->handler_) self->end_attempt(attempt, error);
                         });
  if (tried_count_ == endpoints_.size()) return;
  timer_.expires_after(kNextAfter);
  timer_.async_wait([self = shared_from_this()](const asio::error_code& cancelled) {
    if (!cancelled) self->try_next();
  });
}

void AsioDial::end_attempt(std::list<Socket>::iterator attempt, const asio::error_code& error) {
  Socket socket = std::move(*attempt);
  attempts_.erase(attempt);
  if (error) try_next();
  if (error && !attempts_.empty()) return;
  const Handler handler = std::move(handler_);
  cancel();
  handler(error, std::move(socket));
}

}  // namespace dynakv
