#include "dynakv/domain/bucket/users.h"

#include <gtest/gtest.h>

namespace dynakv {
namespace {

const Bytes kDigest(kPasswordDigestBytes, 'x');
const Users kUsers = {{"alice", {{{Right::admin, "*"}}, {}}},
                      {"shop", {{{Right::read, "votes"}, {Right::write, "cart*"}}, kDigest}}};

TEST(Users, MayDoWhatWasGranted) {
  EXPECT_TRUE(may(kUsers, "alice", Right::admin, ""));
  EXPECT_TRUE(may(kUsers, "alice", Right::write, "votes"));
  EXPECT_TRUE(may(kUsers, "shop", Right::read, "carts"));
  EXPECT_TRUE(may(kUsers, "shop", Right::write, "cart"));
  EXPECT_TRUE(may(kUsers, "shop", Right::read, "votes"));
  EXPECT_FALSE(may(kUsers, "shop", Right::write, "votes"));
  EXPECT_FALSE(may(kUsers, "shop", Right::read, "votes2"));
  EXPECT_FALSE(may(kUsers, "shop", Right::read, "car"));
  EXPECT_FALSE(may(kUsers, "shop", Right::read, "")) << "all buckets";
  EXPECT_FALSE(may(kUsers, "shop", Right::admin, "cart"));
  EXPECT_FALSE(may(kUsers, "mallory", Right::read, "votes"));
}

TEST(Users, AreRefusedWhereNobodyCouldChangeThem) {
  EXPECT_TRUE(validate(kUsers));
  EXPECT_TRUE(validate(Users{}));
  const User admin{{{Right::admin, "*"}}, {}};
  const auto user = [](const Bytes& buckets) { return User{{{Right::read, buckets}}, {}}; };
  for (const Users& bad :
       {Users{{"shop", {{{Right::write, "*"}}, {}}}}, Users{{"a", admin}, {"b", {}}},
        Users{{"a", admin}, {"b", user("")}}, Users{{"a", admin}, {"b", user("x*y")}},
        Users{{"a", {{{Right::admin, "x*"}}, {}}}}, Users{{"", admin}},
        Users{{"a", {admin.grants, "a password, not its digest"}}}}) {
    EXPECT_FALSE(validate(bad));
  }
}

TEST(Users, AreReadAsTheyWereWritten) {
  Users without = kUsers;
  without["shop"].password_digest.clear();
  for (const Users& users : {kUsers, without}) {
    Bytes bytes;
    ByteWriter out(bytes);
    write_users(users, out);
    ByteReader in(bytes);
    EXPECT_EQ(read_users(has_passwords(users), in), users);
    EXPECT_TRUE(in.finished());
    for (std::size_t size = 0; size < bytes.size(); ++size) {
      ByteReader cut(BytesView(bytes).substr(0, size));
      (void)read_users(has_passwords(users), cut);
      EXPECT_FALSE(cut.ok());
    }
  }
}

}  // namespace
}  // namespace dynakv
