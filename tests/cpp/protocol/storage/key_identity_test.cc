// A key's token decides its placement, and its hash decides its identity.
#include <gtest/gtest.h>

#include "dynakv/domain/object/key_ref.h"
#include "dynakv/protocol/messages/client/context_scope.h"
#include "dynakv/protocol/routing/route.h"
#include "dynakv/protocol/storage/store_keys.h"

namespace dynakv {
namespace {

KeyRef key_placed_at(Token token, BytesView key) {
  KeyRef placed("bucket", key);
  placed.token = token;
  return placed;
}

TEST(KeyIdentity, AKeyIsPlacedByItsOwnHash) {
  const KeyRef key("bucket", "key");
  EXPECT_EQ(key.token, token_of_key("key"));
  EXPECT_EQ(context_scope(key), hash64_of_pair(hash64("bucket"), hash64("key")));
}

TEST(KeyIdentity, KeysThatShareATokenAreAdjacentAndDistinct) {
  const Token token = token_of_key("partition");
  const KeyRef first = key_placed_at(token, "a");
  const KeyRef second = key_placed_at(token, "b");
  EXPECT_EQ(object_key(first), object_place("bucket", token) + "a");
  EXPECT_EQ(object_key(second), object_place("bucket", token) + "b");
  EXPECT_NE(context_scope(first), context_scope(second));
  EXPECT_NE(object_key_hash(first), object_key_hash(second));
}

TEST(KeyIdentity, ARouteKeepsPlacementAndIdentity) {
  const KeyRef key = key_placed_at(token_of_key("partition"), "a");
  const KeyRef routed = Route{.hashes = key.hashes()}.key_in(key.bucket, key.key);
  EXPECT_EQ(routed.token, key.token);
  EXPECT_EQ(context_scope(routed), context_scope(key));
}

}  // namespace
}  // namespace dynakv
