// Real nodes and clients behind TLS: who is let in, and what the others are told (INVARIANTS I26).
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/cpp/node/stranger.h"
#include "tests/cpp/node/test_cluster.h"
#include "tests/cpp/support/certificates.h"

namespace dynakv {
namespace {

class TlsTest : public ::testing::Test {
 protected:
  TlsTest() {
    for (NodeOptions& node : cluster_.options) node.tls = authority_.certify(node.name);
  }

  std::string connect_error(const std::string& tls) {
    const auto connected =
        Client::connect({cluster_.nodes[0]->address()}, {}, milliseconds(1500), {tls, {}});
    return connected ? "no error" : connected.error().message;
  }

  TempDirectory directory_;
  TestAuthority authority_{directory_.path() + "/ours"};
  TestCluster cluster_{3};
};

TEST_F(TlsTest, ThreeNodesServeAClient) {
  ASSERT_NO_FATAL_FAILURE(cluster_.start());
  std::vector<std::string> addresses;
  for (const auto& node : cluster_.nodes) addresses.push_back(node->address());
  const auto client =
      Client::connect(addresses, {}, kTestTimeout, {authority_.certify("alice", false), {}});
  ASSERT_TRUE(client.has_value()) << client.error().message;
  const Bytes large(900'000, 'x');  // travels in parts
  const std::vector<Reply> wrote =
      run(**client, {put_of("small", "1"), put_of("large", large), put_of("empty", "")});
  for (const Reply& reply : wrote) EXPECT_EQ(text_of(reply), "no error");
  const std::vector<Reply> read =
      run(**client, {get_of("small"), get_of("large"), get_of("empty")});
  EXPECT_EQ(values_of(read[0]), std::vector<Bytes>{"1"});
  EXPECT_EQ(values_of(read[1]), std::vector<Bytes>{large});
  EXPECT_EQ(values_of(read[2]), std::vector<Bytes>{""});
}

TEST_F(TlsTest, OthersAreToldWhyTheyAreNotLetIn) {
  ASSERT_NO_FATAL_FAILURE(cluster_.start());
  const TestAuthority foreign(directory_.path() + "/foreign");
  EXPECT_NE(connect_error("").find("requires TLS"), std::string::npos) << connect_error("");
  const std::string of_foreign = connect_error(foreign.certify("alice", false));
  EXPECT_NE(of_foreign.find("certificate"), std::string::npos) << of_foreign;
  EXPECT_EQ(connect_error(authority_.certify("bob", false)), "no error");

  // No more than it has sent.
  Stranger stranger(cluster_.nodes[0]->address());
  stranger.send("GET / HTTP/1.1\r\n\r\n");
  EXPECT_TRUE(stranger.is_closed());
  EXPECT_EQ(stranger.bytes_received(), 0u);
}

TEST_F(TlsTest, ACertificateIsForTheNodeThatItNames) {
  // n2 comes with the certificate of another node, and n1 with that of a client.
  cluster_.options[2].tls = authority_.certify("elsewhere");
  cluster_.options[1].tls = authority_.certify("n1", false);
  std::vector<Member> members;
  for (const NodeOptions& options : cluster_.options) {
    auto started = Node::start(options);
    ASSERT_TRUE(started.has_value()) << started.error().message;
    cluster_.nodes.push_back(std::move(*started));
    members.push_back(cluster_.nodes.back()->member());
  }
  for (const auto& node : cluster_.nodes) ASSERT_TRUE(node->bootstrap(members, {}, {}));
  const auto refused = [&](std::size_t node) {
    return cluster_.nodes[node]->status().counters.at("node.handshakes_refused") > 0;
  };
  EXPECT_TRUE(wait_until([&] { return refused(0); }));
  EXPECT_FALSE(cluster_.nodes[0]->wait_ready(milliseconds(200), 1));
}

TEST_F(TlsTest, AMachinesCertificateIsGoodForItsShards) {
  const std::string machine = authority_.certify("m");
  for (std::size_t i = 0; i < 3; ++i) {
    cluster_.options[i].name = "m/" + std::to_string(i);
    cluster_.options[i].tls = machine;
  }
  EXPECT_NO_FATAL_FAILURE(cluster_.start());
}

TEST_F(TlsTest, OtherAddressesThanLoopbackNeedCertificates) {
  NodeOptions options = cluster_.options[0];
  options.listen = "0.0.0.0:0";
  options.advertise = "127.0.0.1:7400";
  EXPECT_TRUE(Node::start(options).has_value());
  options.tls.clear();
  const auto refused = Node::start(options);
  ASSERT_FALSE(refused.has_value());
  EXPECT_NE(refused.error().message.find("dynakv certs"), std::string::npos);
}

TEST_F(TlsTest, AClientWithTlsIsToldThatTheNodeHasNone) {
  for (NodeOptions& node : cluster_.options) node.tls.clear();
  ASSERT_NO_FATAL_FAILURE(cluster_.start());
  const std::string error = connect_error(authority_.certify("alice", false));
  EXPECT_NE(error.find("does not use TLS"), std::string::npos) << error;
}

}  // namespace
}  // namespace dynakv
