#include "dynakv/node/observe/request_meter.h"

#include <gtest/gtest.h>

#include "dynakv/node/observe/slow_requests.h"
#include "dynakv/protocol/messages/client/error_reply.h"
#include "dynakv/protocol/messages/client/get_reply.h"
#include "dynakv/protocol/messages/client/get_request.h"
#include "dynakv/protocol/messages/client/write_request.h"
#include "dynakv/protocol/messages/replication/replica_messages.h"

namespace dynakv {
namespace {

constexpr NodeId kOther{1, 2};
constexpr Instant kStart{1'000'000'000};

Message part_of_a_put(std::uint64_t id) {
  ReplicaPut put;
  put.envelope.bucket = "carts";
  put.envelope.key = "private";
  return {RequestId{id}, put};
}

TEST(RequestMeter, CountsRequestsByWhatBecameOfThem) {
  RequestMeter meter;
  const NodeId client{1, 2};
  Message get{RequestId{7}, GetRequest{}};
  const WriteRequest removal{.kind = WriteKind::remove};
  Message remove{RequestId{8}, removal};
  Message passed_on{RequestId{9}, GetRequest{.head = {.forwarded = true}}};
  const Instant begin = Instant{} + seconds(5);
  for (Message* message : {&get, &remove, &passed_on}) meter.note_message(begin, client, *message);
  meter.note_reply(begin + milliseconds(3), client, {RequestId{7}, GetReply{}});
  meter.note_reply(begin + seconds(9), client,
                   {RequestId{8}, ErrorReply{.error = {ErrorCode::quorum_timeout, ""}}});
  for (const std::uint64_t id : {std::uint64_t{7}, std::uint64_t{9}, std::uint64_t{10}}) {
    meter.note_reply(begin + seconds(9), client, {RequestId{id}, GetReply{}});
  }
  EXPECT_EQ(meter.outcomes().size(), 2u);
  EXPECT_EQ(meter.outcomes().at({"get", "ok"}), 1u);
  EXPECT_EQ(meter.outcomes().at({"delete", "quorum_timeout"}), 1u);
  EXPECT_EQ(meter.durations().at("get").counts[4], 1u);  // up to 5 ms
  EXPECT_EQ(meter.durations().at("delete").counts.back(), 1u);
  EXPECT_EQ(meter.durations().at("get").sum, milliseconds(3));
}

TEST(RequestMeter, TellsHowLongThisNodesPartTook) {
  RequestMeter meter(true);
  Message put = part_of_a_put(7);
  meter.note_message(kStart, kOther, put);
  const Message refused{RequestId{7}, ReplicaError{{ErrorCode::disk_full, "no room"}, 0}};
  EXPECT_FALSE(meter.note_reply(kStart, NodeId{3, 4}, refused)) << "another node's request";
  const auto ended = meter.note_reply(kStart + milliseconds(250), kOther, refused);
  ASSERT_TRUE(ended);
  EXPECT_TRUE(meter.outcomes().empty()) << "only clients' requests are counted";
  const std::string line = describe_slow(*ended, nullptr, nullptr, "");
  EXPECT_TRUE(line.starts_with("slow replica request for a put in bucket carts, slot ")) << line;
  EXPECT_TRUE(line.ends_with("250.0 ms, disk_full; 0 bytes; request 7 of " + to_string(kOther)))
      << line;
  EXPECT_EQ(line.find("private"), std::string::npos);
}

TEST(RequestMeter, LooksAtNoPartsWhereNothingIsLogged) {
  RequestMeter meter;
  Message put = part_of_a_put(7);
  meter.note_message(kStart, kOther, put);
  EXPECT_FALSE(meter.note_reply(kStart, kOther, {RequestId{7}, ReplicaPutReply{}}));
}

}  // namespace
}  // namespace dynakv
