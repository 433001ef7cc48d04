// Requests of the node's own process, without a node: each gets one reply.
#include "dynakv/protocol/core/local_requests.h"
#include "dynakv/protocol/messages/error_reply.h"
#include "dynakv/protocol/messages/get_reply.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

namespace dynakv {
namespace {

constexpr LayoutVersion kLayout{3};

WriteRequest put_of(const Bytes& key) {
  WriteRequest put;
  put.head.key = key;
  return put;
}

class LocalRequestsTest : public ::testing::Test {
 protected:
  void add(LocalRequest request, const std::string& name) {
    requests_.add(std::move(request), [this, name](const Body& reply) {
      const auto* error = get_if<ErrorReply>(&reply);
      replies_.push_back(name + (error == nullptr ? "" : error->in_doubt ? ": in doubt" : ": not"));
    });
  }
  Message begun() {
    auto message = requests_.begin_next(kLayout);
    EXPECT_TRUE(message.has_value());
    return message.value_or(Message{});
  }

  LocalRequests requests_{NodeId{1, 2}};
  std::vector<std::string> replies_;
};

using Replies = std::vector<std::string>;

TEST_F(LocalRequestsTest, TheyAreTakenInTheirOrderUnderTheCoresLayout) {
  add(put_of("a"), "first");
  add(GetRequest{}, "second");
  const Message first = begun();
  EXPECT_EQ(get_as<WriteRequest>(first.body).head.key, "a");
  EXPECT_EQ(get_as<WriteRequest>(first.body).head.layout, kLayout);
  const Message second = begun();
  EXPECT_EQ(get_as<GetRequest>(second.body).head.layout, kLayout);
  EXPECT_NE(first.id, second.id);
  EXPECT_FALSE(requests_.has_waiting());
  EXPECT_FALSE(requests_.begin_next(kLayout).has_value());
}

TEST_F(LocalRequestsTest, AReplyGoesToItsRequestOnce) {
  add(GetRequest{}, "first");
  add(GetRequest{}, "second");
  const RequestId first = begun().id;
  const RequestId second = begun().id;
  requests_.deliver({second, GetReply{}});
  requests_.deliver({second, GetReply{}});
  EXPECT_EQ(replies_, Replies{"second"});
  requests_.deliver({first, GetReply{}});
  requests_.deliver({RequestId{99}, GetReply{}});
  EXPECT_EQ(replies_, (Replies{"second", "first"}));
}

TEST_F(LocalRequestsTest, I13AtTheEndOnlyWritesThatTheCoreHadTakenAreInDoubt) {
  add(put_of("a"), "taken write");
  add(GetRequest{}, "taken read");
  begun();
  begun();
  add(put_of("b"), "waiting write");
  requests_.close();
  EXPECT_EQ(replies_, (Replies{"taken write: in doubt", "taken read: not", "waiting write: not"}));
  requests_.close();
  EXPECT_EQ(replies_.size(), 3u);
}

TEST_F(LocalRequestsTest, WhatTheyKeepIsCounted) {
  WriteRequest put = put_of("key");
  put.head.bucket = "bucket";
  put.value = Bytes(100, 'v');
  EXPECT_EQ(bytes_of(put), 109u);
  GetRequest get;
  get.head.key = "key";
  EXPECT_EQ(bytes_of(get), 3u);
}

}  // namespace
}  // namespace dynakv
