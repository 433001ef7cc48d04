// The check that a reply has the length that it announces.
#include "dynakv/node/resp/connection/resp_writer.h"

#include <gtest/gtest.h>

namespace dynakv {
namespace {

TEST(RespWriter, OnlyAWholeReplyIsOneReply) {
  for (const bool is_resp3 : {false, true}) {
    RespWriter reply;
    reply.is_resp3 = is_resp3;
    reply.array(4);
    reply.map(2);
    reply.bulk("*3\r\n");
    reply.null();
    reply.verbatim("text\n");
    reply.integer(7);
    reply.set(1);
    reply.real(2);
    reply.null_array();
    reply.array(0);
    EXPECT_TRUE(is_one_reply(reply.bytes));
    for (std::size_t size = 0; size < reply.bytes.size(); ++size) {
      EXPECT_FALSE(is_one_reply(BytesView(reply.bytes).substr(0, size))) << size;
    }
    reply.ok();
    EXPECT_FALSE(is_one_reply(reply.bytes));
  }
}

}  // namespace
}  // namespace dynakv
