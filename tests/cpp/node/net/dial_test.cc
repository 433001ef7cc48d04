// A dial reaches the address that answers, whatever the others do.
#include <gtest/gtest.h>

#include <optional>

#include "dynakv/adapters/asio/asio_dial.h"

namespace dynakv {
namespace {

using asio::ip::tcp;

class Dial : public ::testing::Test {
 protected:
  Dial() {
    // A full backlog drops further attempts, as a machine without power does.
    silent.listen(0);
    filler.connect(silent.local_endpoint());
    refusing.open(tcp::v4());
    refusing.bind(any_port);
  }
  /// Nothing if the dial fails.
  std::optional<tcp::endpoint> reached_by(std::vector<tcp::endpoint> endpoints) {
    std::optional<tcp::endpoint> reached;
    std::make_shared<AsioDial>(io, std::move(endpoints),
                               [&](const asio::error_code& error, tcp::socket socket) {
                                 if (!error) reached = socket.remote_endpoint();
                               })
        ->start();
    io.run();
    return reached;
  }

  asio::io_context io;
  const tcp::endpoint any_port{asio::ip::address_v4::loopback(), 0};
  tcp::acceptor silent{io, any_port};
  tcp::acceptor alive{io, any_port};
  tcp::socket refusing{io};
  tcp::socket filler{io};
};

TEST_F(Dial, PassesAddressesThatAreSilentOrRefuse) {
  EXPECT_EQ(
      reached_by({silent.local_endpoint(), refusing.local_endpoint(), alive.local_endpoint()}),
      alive.local_endpoint());
}

TEST_F(Dial, FailsWhenAllRefuse) {
  EXPECT_EQ(reached_by({refusing.local_endpoint(), refusing.local_endpoint()}), std::nullopt);
}

}  // namespace
}  // namespace dynakv
