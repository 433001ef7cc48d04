// Which right a client needs for each message that it may send: the table of INVARIANTS I26, tried.
#include "dynakv/protocol/messages/rights.h"
#include "dynakv/protocol/messages/client/get_request.h"
#include "dynakv/protocol/messages/membership/layout_messages.h"

#include <gtest/gtest.h>

#include <map>
#include <set>

#include "dynakv/adapters/wire/wire_sampler.h"
#include "dynakv/protocol/messages/admin/status_messages.h"
#include "dynakv/protocol/messages/client/write_request.h"

namespace dynakv {
namespace {

/// Of all messages that the table lets clients send. Empty: none.
const std::map<std::string_view, std::string_view> kNeeded = {{"Hello", ""},
                                                              {"Refusal", ""},
                                                              {"GetRequest", "read"},
                                                              {"MultiGet", "read"},
                                                              {"WriteRequest", "write"},
                                                              {"LayoutRequest", ""},
                                                              {"TransferNotice", ""},
                                                              {"StatusRequest", "read"},
                                                              {"RangeRequest", "read"},
                                                              {"LayoutChange", "admin"},
                                                              {"ScanRequest", "read"},
                                                              {"ItemRangeRequest", "read"},
                                                              {"WatchRequest", "read"},
                                                              {"FeedRequest", "read"},
                                                              {"BackupRequest", "admin"}};

TEST(Rights, EachMessageOfAClientNeedsItsOwn) {
  MessageSampler sampler(3);
  std::size_t count = 0;
  for (std::size_t type = 0; type < kMessageRows.size(); ++type) {
    const MessageRow& row = kMessageRows[type];
    if (!row.may_come_from(Sender::client)) continue;
    ++count;
    ASSERT_TRUE(kNeeded.contains(row.name)) << row.name << " needs a right, and a line here";
    Message message = sampler.message(type);
    if (auto* status = get_if<StatusRequest>(&message.body)) *status = {.bucket = "b"};
    if (auto* write = get_if<WriteRequest>(&message.body)) *write = {.head = write->head};
    const auto right = right_for(message.body).right;
    EXPECT_EQ(right ? right_name(*right) : "", kNeeded.at(row.name)) << row.name;
  }
  EXPECT_EQ(count, kNeeded.size());
}

TEST(Rights, AStatusWithoutABucketIsForEverybodyAndAMergeForAdmins) {
  EXPECT_FALSE(right_for(StatusRequest{}).right.has_value());
  EXPECT_EQ(right_for(WriteRequest{.kind = WriteKind::merge}).right, Right::admin);
}

TEST(Rights, WhoMayNotIsToldWhoCanAllowIt) {
  Layout layout;
  const Body get = GetRequest{.head = {.bucket = "carts"}};
  EXPECT_TRUE(check_right(nullptr, {}, get));
  EXPECT_TRUE(check_right(&layout, {}, get)) << "there are no users";
  layout.users = {{"alice", {{{Right::admin, "*"}}, {}}}};
  EXPECT_TRUE(check_right(&layout, {{"other name", "alice"}, {}, {}}, get));
  for (const ClientProof& proof : {ClientProof{{"bob"}, {}, {}}, ClientProof{}}) {
    const Status refused = check_right(&layout, proof, get);
    ASSERT_FALSE(refused);
    EXPECT_EQ(refused.error().code, ErrorCode::auth);
    // No command can grant a right to a client without a name.
    const char* advice =
        proof.names.empty() ? "ask an admin" : "dynakv user grant bob read --buckets carts";
    EXPECT_NE(refused.error().message.find(advice), std::string::npos) << refused.error().message;
  }
}

TEST(Rights, APasswordCountsAsLongAsItIsTheUsersLast) {
  const Bytes digest(kPasswordDigestBytes, 'x');
  Layout layout;
  layout.users = {{"alice", {{{Right::admin, "*"}}, {}}}, {"shop", {{{Right::read, "*"}}, digest}}};
  const Body get = GetRequest{.head = {.bucket = "carts"}};
  const ClientProof shop{{}, "shop", digest};
  EXPECT_TRUE(check_proof(&layout, shop));
  EXPECT_TRUE(check_right(&layout, shop, get));
  // Nobody's name, a wrong password, and a user who has none: the answer is the same.
  std::set<std::string> answers;
  for (const ClientProof& wrong :
       {ClientProof{{}, "eve", digest}, ClientProof{{}, "shop", Bytes(kPasswordDigestBytes, 'y')},
        ClientProof{{}, "alice", {}}}) {
    const Status refused = check_proof(&layout, wrong);
    ASSERT_FALSE(refused);
    EXPECT_EQ(refused.error().code, ErrorCode::auth);
    answers.insert(refused.error().message);
  }
  EXPECT_EQ(answers.size(), 1u);
  EXPECT_FALSE(check_proof(&layout, {})) << "neither a certificate nor a password";

  layout.users["shop"].password_digest = Bytes(kPasswordDigestBytes, 'z');
  EXPECT_FALSE(check_right(&layout, shop, get));
  EXPECT_FALSE(check_right(&layout, shop, LayoutRequest{})) << "also for what needs no right";
}

}  // namespace
}  // namespace dynakv
