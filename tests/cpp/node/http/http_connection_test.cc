#include "dynakv/node/http/http_connection.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace dynakv {
namespace {

class HttpConnectionTest : public ::testing::Test {
 protected:
  void receive(BytesView bytes, std::size_t unsent = 0) {
    connection_.receive(bytes);
    connection_.advance(now_, out_, unsent);
  }
  bool expire() {
    now_.steady = connection_.deadline();
    return connection_.expire(now_, out_);
  }

  Now now_{Instant{1}, WallTime{784'111'777'000}};
  std::vector<HttpRequest> served_;
  Bytes out_;
  HttpConnection connection_{
      now_.steady,
      100,
      {.serve =
           [this](HttpRequest request) {
             served_.push_back(std::move(request));
             return std::optional<HttpAnswer>();
           },
       .refusal =
           [](int status, const Error&, bool in_doubt) {
             return HttpAnswer{status, in_doubt ? "in doubt" : "not applied"};
           }}};
};

TEST_F(HttpConnectionTest, ChunksMayArriveByteByByte) {
  const std::string head = "PUT / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n";
  for (const char* body : {"0\r\n\r\n", "1;x=\"y\"\r\na\r\n02\r\nbc\r\n0\r\nA: b\r\n\r\n"}) {
    for (const char c : head + body) receive({&c, 1});
    connection_.respond(now_, {204}, out_);
  }
  ASSERT_EQ(served_.size(), 2u);
  EXPECT_EQ(served_[0].body + "|" + served_[1].body, "|abc");
  EXPECT_FALSE(served_[1].field("a").has_value());
  EXPECT_NE(out_.find("\r\nDate: Sun, 06 Nov 1994 08:49:37 GMT\r\n"), Bytes::npos) << out_;
}

TEST_F(HttpConnectionTest, AWriteThatTakesTooLongIsReportedAsInDoubt) {
  receive("DELETE / HTTP/1.1\r\nHost: a\r\n\r\nGET / HTTP/1.1\r\nHost: a\r\n\r\n");
  EXPECT_FALSE(expire());
  connection_.respond(now_, {200, "late"}, out_);
  receive("");
  EXPECT_TRUE(out_.starts_with("HTTP/1.1 504") && out_.ends_with("in doubt")) << out_;
  EXPECT_EQ(served_.size(), 1u);
  EXPECT_TRUE(expire());
}

TEST_F(HttpConnectionTest, ATricklingBodyDoesNotExtendItsTime) {
  receive("PUT / HTTP/1.1\r\nHost: a\r\nContent-Length: 9\r\n\r\n");
  const Instant deadline = connection_.deadline();
  now_.steady = now_.steady + seconds(20);
  receive("a");
  EXPECT_EQ(connection_.deadline(), deadline);
  EXPECT_FALSE(expire());
  EXPECT_TRUE(out_.starts_with("HTTP/1.1 408") && out_.ends_with("not applied")) << out_;
  EXPECT_TRUE(expire());
}

TEST_F(HttpConnectionTest, NoRequestStartsWhileMuchOutputWaits) {
  receive("GET / HTTP/1.1\r\nHost: a\r\n\r\n", kHttpUnsentBytesMax + 1);
  EXPECT_TRUE(served_.empty() && connection_.is_blocked());
  receive("", kHttpUnsentBytesMax);
  EXPECT_EQ(served_.size(), 1u);
}

TEST_F(HttpConnectionTest, ADelayedResponseWaitsForItsTime) {
  receive("GET / HTTP/1.1\r\nHost: a\r\n\r\n");
  connection_.respond(now_, {.status = 401, .closes = true, .delay = seconds(2)}, out_);
  EXPECT_EQ(out_, "");
  EXPECT_EQ(connection_.deadline(), now_.steady + seconds(2));
  EXPECT_FALSE(expire());
  EXPECT_TRUE(out_.starts_with("HTTP/1.1 401"));
  EXPECT_TRUE(expire());
}

}  // namespace
}  // namespace dynakv
