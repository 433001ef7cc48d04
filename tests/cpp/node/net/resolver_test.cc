// Dials beside a name server that is slow or down.
#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <asio/executor_work_guard.hpp>

#include "dynakv/adapters/asio/asio_resolver.h"

namespace dynakv {
namespace {

class HostResolverTest : public ::testing::Test {
 protected:
  /// Lookups may outlive the test.
  struct NameServer {
    std::atomic<unsigned> address = 1;
    std::atomic<int> slow_count = 0;
    std::atomic<bool> is_slow = false;
    std::shared_future<void> released;

    Result<HostResolver::Addresses> look_up(const std::string& host) {
      if (host == "db" && is_slow) {
        ++slow_count;
        std::shared_future(released).wait();
      }
      if (address == 0) return fail(ErrorCode::no_nodes_available, "unknown host");
      return HostResolver::Addresses{asio::ip::address_v4(address)};
    }
  };

  HostResolverTest() { server_->released = release_.get_future(); }

  std::string await_answer() {
    while (answer_.empty() && io_.run_one_for(std::chrono::seconds(60)) != 0) continue;
    return std::exchange(answer_, {});
  }
  std::string resolve(const std::string& host) {
    resolver_.resolve(host, ConnectionId{1});
    return await_answer();
  }

  std::promise<void> release_;
  std::shared_ptr<NameServer> server_ = std::make_shared<NameServer>();
  asio::io_context io_;
  asio::executor_work_guard<asio::io_context::executor_type> work_{io_.get_executor()};
  std::string answer_;
  HostResolver resolver_{io_,
                         [this](ConnectionId, const Result<HostResolver::Addresses>& found) {
                           answer_ = found ? found->front().to_string() : found.error().message;
                         },
                         std::bind_front(&NameServer::look_up, server_)};
};

TEST_F(HostResolverTest, TheLastGoodAddressOutlastsAFailedOrSilentServer) {
  EXPECT_EQ(resolve("db"), "0.0.0.1");
  server_->address = 0;
  EXPECT_EQ(resolve("db"), "0.0.0.1");
  EXPECT_EQ(resolve("other"), "unknown host");
  server_->is_slow = true;
  EXPECT_EQ(resolve("db"), "0.0.0.1");
}

TEST_F(HostResolverTest, ANewAddressReplacesTheOldOne) {
  EXPECT_EQ(resolve("db"), "0.0.0.1");
  server_->address = 2;
  for (int dials = 0; resolve("db") != "0.0.0.2"; ++dials) ASSERT_LT(dials, 100);
}

TEST_F(HostResolverTest, AbandonedDialsShareOneLookupThatDelaysNoOtherName) {
  server_->is_slow = true;
  for (std::uint64_t dial = 2; dial < 100; ++dial) {
    resolver_.cancel(ConnectionId{dial - 1});
    resolver_.resolve("db", ConnectionId{dial});
  }
  EXPECT_EQ(resolve("other"), "0.0.0.1");
  release_.set_value();
  EXPECT_EQ(await_answer(), "0.0.0.1");
  EXPECT_EQ(server_->slow_count, 1);
}

}  // namespace
}  // namespace dynakv
