// TLS without sockets: two filters that hand each other what they have to say.
#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "dynakv/adapters/openssl/openssl_tls.h"
#include "dynakv/base/random.h"
#include "tests/cpp/support/certificates.h"
#include "tests/cpp/support/temp_directory.h"

namespace dynakv {
namespace {

class TlsStreamTest : public ::testing::Test {
 protected:
  using Filters = std::unique_ptr<StreamFilters>;

  Filters load(const std::string& directory) {
    auto loaded =
        load_tls(directory, [this](const std::string& problem) { problems_.push_back(problem); });
    EXPECT_TRUE(loaded.has_value()) << loaded.error().message;
    return std::move(*loaded);
  }

  /// The two sides of a connection.
  struct Pair {
    Pair(StreamFilters& dialling, StreamFilters& accepting)
        : client(dialling.begin(true)), server(accepting.begin(false)) {}

    /// What one has to say, and `plain` where it can be sealed, arrives at the other, `piece` bytes
    /// at a time.
    Status pass(StreamFilter& from, BytesView plain, Bytes& received, std::size_t piece = 1000) {
      StreamFilter& to = &from == client.get() ? *server : *client;
      Bytes sealed;
      (void)from.seal(plain, sealed);
      for (std::size_t at = 0; at < sealed.size(); at += piece) {
        const Status opened = to.open(BytesView(sealed).substr(at, piece), received);
        if (!opened) return opened;
      }
      return {};
    }

    /// Until both are ready, or one objects.
    Status shake_hands() {
      Bytes nothing;
      for (int i = 0; i < 3; ++i) {
        if (const Status good = pass(*client, {}, nothing); !good) return good;
        if (const Status good = pass(*server, {}, nothing); !good) return good;
      }
      EXPECT_TRUE(nothing.empty());
      return {};
    }

    std::unique_ptr<StreamFilter> client;
    std::unique_ptr<StreamFilter> server;
  };

  std::string refusal_of(StreamFilters& dialling, StreamFilters& accepting) {
    const Status result = Pair(dialling, accepting).shake_hands();
    return result ? "no error" : result.error().message;
  }

  std::vector<std::string> problems_;
  TempDirectory directory_;
  TestAuthority authority_{directory_.path() + "/ours"};
};

TEST_F(TlsStreamTest, CarriesBytesInBothDirectionsAndTellsWhoIsThere) {
  const Filters node = load(authority_.certify("n1"));
  const Filters alice = load(authority_.certify("alice", false));
  Pair pair(*alice, *node);
  Bytes early;
  EXPECT_EQ(pair.client->seal("too early", early), 0u) << "nobody is known yet";
  const Status opened = pair.server->open(early, early);
  ASSERT_TRUE(opened) << opened.error().message;
  ASSERT_TRUE(pair.shake_hands());
  ASSERT_TRUE(pair.client->is_ready() && pair.server->is_ready());
  EXPECT_TRUE(pair.client->peer().is_node);
  EXPECT_EQ(pair.client->peer().names.front(), "n1");
  EXPECT_FALSE(pair.server->peer().is_node);
  EXPECT_EQ(pair.server->peer().names.front(), "alice");

  Random random(7);
  for (const std::size_t size : {std::size_t{1}, std::size_t{16384}, std::size_t{300'000}}) {
    const Bytes plain = random.bytes(size);
    for (const std::size_t piece : {std::size_t{1} + size / 1000, size + 100}) {
      Bytes there;
      Bytes back;
      ASSERT_TRUE(pair.pass(*pair.client, plain, there, piece));
      ASSERT_TRUE(pair.pass(*pair.server, plain, back, piece));
      EXPECT_TRUE(there == plain && back == plain) << size;
    }
  }
}

TEST_F(TlsStreamTest, WhoHasNoGoodCertificateIsRefusedWithTheReason) {
  const TestAuthority foreign(directory_.path() + "/foreign");
  const Filters node = load(authority_.certify("n1"));
  const Filters client = load(authority_.certify("alice", false));
  const Filters stranger = load(foreign.certify("n1"));
  EXPECT_NE(refusal_of(*stranger, *node).find("certificate was rejected"), std::string::npos);
  EXPECT_NE(refusal_of(*client, *stranger).find("certificate was rejected"), std::string::npos);
  // A client's certificate is no good for a server.
  EXPECT_NE(refusal_of(*node, *client).find("purpose"), std::string::npos);
}

TEST_F(TlsStreamTest, TheOtherSideHearsWhyItIsRefused) {
  const TestAuthority foreign(directory_.path() + "/foreign");
  const Filters node = load(authority_.certify("n1"));
  // It trusts the node, which does not trust it.
  const std::string mixed = foreign.certify("mallory", false);
  TestAuthority::write(mixed + "/ca.crt", authority_.own().certificate);
  const Filters mallory = load(mixed);
  Pair pair(*mallory, *node);
  ASSERT_FALSE(pair.shake_hands());
  Bytes plain;
  const Status told = pair.pass(*pair.server, {}, plain);
  ASSERT_FALSE(told);
  EXPECT_NE(told.error().message.find("authority"), std::string::npos) << told.error().message;
}

TEST_F(TlsStreamTest, DamagedBytesEndTheConnection) {
  const Filters node = load(authority_.certify("n1"));
  Random random(3);
  for (int i = 0; i < 200; ++i) {
    Pair pair(*node, *node);
    const bool is_late = i % 2 == 0;
    if (is_late) {
      ASSERT_TRUE(pair.shake_hands());
    }
    Bytes sealed;
    (void)pair.client->seal("a message", sealed);
    ASSERT_FALSE(sealed.empty());
    // The length of a record is not protected by itself: the next record shows it.
    const std::size_t at = 5 + random.below(sealed.size() - 5);
    sealed[at] = static_cast<char>(sealed[at] ^ (1 << random.below(8)));
    Bytes plain;
    const Status opened = pair.server->open(sealed, plain);
    EXPECT_TRUE(plain.empty());
    EXPECT_TRUE(!is_late || !opened) << at;
  }
}

TEST_F(TlsStreamTest, NewConnectionsUseRenewedCertificates) {
  const std::string own = authority_.certify("n1");
  const Filters node = load(own);
  const Filters other = load(authority_.certify("n2"));
  Pair before(*other, *node);
  ASSERT_TRUE(before.shake_hands());

  const std::int64_t expired_at = node->expires_at();
  TestAuthority::write(own + "/tls.key", "half of the renewal");
  EXPECT_EQ(refusal_of(*other, *node), "no error") << "the old ones stay in use";
  ASSERT_EQ(problems_.size(), 1u);
  EXPECT_NE(problems_.front().find("tls.key"), std::string::npos);

  authority_.certify("n1", true, 60);
  const CertifiedKey renamed = make_certificate(authority_.own(), "n1-new", true, 60).value();
  TestAuthority::write(own + "/tls.crt", renamed.certificate);
  TestAuthority::write(own + "/tls.key", renamed.key);
  Pair after(*other, *node);
  ASSERT_TRUE(after.shake_hands());
  EXPECT_GT(node->expires_at(), expired_at + 29 * 24 * 3600);
  EXPECT_EQ(after.client->peer().names.front(), "n1-new");
  Bytes received;
  EXPECT_TRUE(before.pass(*before.client, "still there", received));
  EXPECT_EQ(received, "still there");
}

TEST_F(TlsStreamTest, ADirectoryThatCannotBeUsedIsRefusedWithARemedy) {
  const auto error_of = [](const std::string& directory) {
    const auto loaded = load_tls(directory, nullptr);
    if (loaded) return std::string("no error");
    EXPECT_EQ(loaded.error().code, ErrorCode::invalid_argument);
    return loaded.error().message;
  };
  EXPECT_NE(error_of(directory_.path() + "/nowhere").find("dynakv certs"), std::string::npos);
  const std::string expired = authority_.certify("old", true, -1);
  EXPECT_NE(error_of(expired).find("expired"), std::string::npos);
  const std::string mixed = authority_.certify("n1");
  const CertifiedKey other = make_certificate(authority_.own(), "n1", true, 9).value();
  TestAuthority::write(mixed + "/tls.key", other.key);
  EXPECT_NE(error_of(mixed).find("tls.key"), std::string::npos);
  // It would have to be typed.
  TestAuthority::write(mixed + "/tls.key",
                       "-----BEGIN ENCRYPTED PRIVATE KEY-----\nAAAA\n"
                       "-----END ENCRYPTED PRIVATE KEY-----\n");
  EXPECT_NE(error_of(mixed).find("tls.key"), std::string::npos);
}

TEST_F(TlsStreamTest, OnlyPlainNamesAreCertified) {
  for (const std::string& name : {std::string(), std::string(65, 'a'), std::string("a,DNS:b"),
                                  std::string("a b"), std::string("a\0b", 3), std::string("é")}) {
    const auto made = make_certificate(authority_.own(), name, true, 1);
    ASSERT_FALSE(made.has_value()) << name;
    EXPECT_EQ(made.error().code, ErrorCode::invalid_argument);
  }
  const CertifiedKey nonsense{"no certificate", "no key"};
  EXPECT_EQ(make_certificate(nonsense, "n1", true, 1).error().code, ErrorCode::invalid_argument);
  EXPECT_EQ(make_authority("a", 1 << 30).error().code, ErrorCode::invalid_argument);
}

}  // namespace
}  // namespace dynakv
