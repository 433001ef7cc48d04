// Stamps share a field with the content type, and no reader takes them for a part of it.
#include "dynakv/domain/object/field_stamps.h"

#include <gtest/gtest.h>

#include "dynakv/base/random.h"
#include "dynakv/domain/object/object_format.h"
#include "dynakv/domain/object/object_kinds.h"
#include "dynakv/domain/object/reader_view.h"
#include "tests/cpp/support/seeds.h"

namespace dynakv {
namespace {

Bytes random_bytes(Random& random, std::uint64_t size) {
  Bytes bytes(size, '\0');
  for (char& each : bytes) each = static_cast<char>(random.next());
  return bytes;
}

Object with_stamps(const std::vector<Bytes>& stamps) {
  Object object;
  std::uint64_t actor = 10;
  for (const Bytes& each : stamps) {
    object.put({}, {static_cast<ActorId>(++actor), 1},
               {.value = "{}", .content_type = encode_label({"application/json", each})});
  }
  return object;
}

TEST(FieldStamps, ALabelGivesBackBothParts) {
  const std::uint64_t seed = test::seed_from_environment().value_or(1);
  SCOPED_TRACE(test::replay_command(seed));
  Random random(seed);
  for (std::size_t length = 0; length <= kContentTypeBytesMax; ++length) {
    const Bytes content_type = random_bytes(random, length);
    const Bytes stamps = random_bytes(random, random.next() % 4);
    const Bytes encoded = encode_label({content_type, stamps});
    EXPECT_EQ(has_stamps(encoded), !stamps.empty());
    EXPECT_EQ(decode_label(encoded).content_type, content_type);
    EXPECT_EQ(decode_label(encoded).stamps, stamps);
  }
}

TEST(FieldStamps, ALabelThatEndsBeforeItsStampsIsAContentType) {
  const Bytes encoded = encode_label({"text/plain", "s"});
  for (std::size_t size = 0; size < encoded.size(); ++size) {
    const Bytes cut = encoded.substr(0, size);
    EXPECT_EQ(decode_label(cut).content_type, cut);
    EXPECT_EQ(decode_label(cut).stamps, "");
  }
}

TEST(FieldStamps, EqualValuesAreOneUnlessTheReaderNeedsTheirStamps) {
  const Object object = with_stamps({"one", "two", "two", ""});
  EXPECT_EQ(shown_siblings(object, {}).size(), 1U);
  EXPECT_NE(only_value(object, {}), nullptr);
  EXPECT_EQ(shown_siblings(object, {}, Stamps::distinguish).size(), 3U);
  EXPECT_EQ(only_sibling(object, {}, Stamps::distinguish), nullptr);
}

TEST(FieldStamps, EveryOutlineReportsThem) {
  for (const Bytes stamps : {"", "some"}) {
    const Object object = with_stamps({stamps});
    const Bytes encoded = encode_object(object);
    SimpleObject simple;
    ASSERT_TRUE(decode_simple_object(encoded, simple));
    EXPECT_EQ(ObjectOutline(object).needs_new_format(), !stamps.empty());
    EXPECT_EQ(decode_outline(encoded)->needs_new_format(), !stamps.empty());
    EXPECT_EQ(simple.outline().needs_new_format(), !stamps.empty());
  }
}

TEST(FieldStamps, RemovingThemLeavesTheRestOfTheObject) {
  EXPECT_EQ(for_previous_release(encode_object(with_stamps({"one", ""}))),
            encode_object(with_stamps({"", ""})));
  EXPECT_EQ(for_previous_release("no object"), "no object");
}

TEST(FieldStamps, OnlyObjectsWithSiblingsKeepThem) {
  for (const ObjectKind kind :
       {ObjectKind::last_write_wins, ObjectKind::crdt, ObjectKind::strong}) {
    EXPECT_EQ(encode_object(as_kind(kind, with_stamps({"one"}))),
              encode_object(as_kind(kind, with_stamps({""}))));
  }
}

}  // namespace
}  // namespace dynakv
