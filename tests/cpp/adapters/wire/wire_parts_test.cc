// Messages that are larger than a frame (B46): in parts that others pass, and never more memory
// than bytes that came.
#include <gtest/gtest.h>

#include <cstring>
#include <vector>

#include "dynakv/adapters/wire/wire_codec.h"
#include "dynakv/base/hash.h"
#include "dynakv/protocol/messages/client/write_request.h"
#include "dynakv/protocol/messages/membership/hello_messages.h"
#include "tests/cpp/support/heap_in_use.h"

namespace dynakv {
namespace {

constexpr std::uint16_t kPart = 1;
constexpr std::uint16_t kLastPart = 2;

Bytes frames_of(RequestId id, std::size_t bytes) {
  Bytes out;
  EXPECT_TRUE(encode_message({id, WriteRequest{.value = Bytes(bytes, 'x')}}, out));
  return out;
}

std::vector<Bytes> parts_of(RequestId id, std::size_t bytes) {
  const Bytes all = frames_of(id, bytes);
  std::vector<Bytes> parts;
  for (std::size_t at = 0; at < all.size(); at += kPartFrameBytes) {
    parts.push_back(all.substr(at, kPartFrameBytes));
  }
  return parts;
}

Bytes part(std::uint16_t flags, std::size_t bytes) {
  Bytes frame = frames_of(RequestId{1}, 0).substr(0, kFrameHeaderBytes);
  frame.append(Bytes(bytes, 'x'));
  const auto length = static_cast<std::uint32_t>(bytes);
  std::memcpy(frame.data() + 6, &flags, sizeof(flags));
  std::memcpy(frame.data() + 16, &length, sizeof(length));
  const BytesView view(frame);
  const std::uint32_t crc = crc32c(view.substr(kFrameHeaderBytes), crc32c(view.substr(0, 20)));
  std::memcpy(frame.data() + 20, &crc, sizeof(crc));
  return frame;
}

class Parts : public ::testing::Test {
 protected:
  Parts() { reader_.accept(Sender::client); }

  /// The messages that these bytes complete; `refused` after an error.
  std::vector<Message> read(BytesView bytes, bool has_room = true) {
    std::vector<Message> messages;
    reader_.feed(bytes, has_room);
    for (;;) {
      auto next = reader_.next();
      refused_ = !next.has_value();
      if (refused_ || !next->has_value()) return messages;
      messages.push_back(std::move(**next));
    }
  }

  FrameReader reader_;
  bool refused_ = false;
};

TEST_F(Parts, OtherMessagesPassBetweenThem) {
  const auto parts = parts_of(RequestId{7}, 5u << 20);
  ASSERT_GT(parts.size(), 20u);
  for (std::size_t i = 0; i + 1 < parts.size(); ++i) {
    EXPECT_TRUE(read(parts[i]).empty());
    EXPECT_EQ(read(frames_of(RequestId{i}, 10)).size(), 1u);
  }
  const auto last = read(parts.back() + frames_of(RequestId{8}, 3u << 20));
  ASSERT_EQ(last.size(), 2u);
  EXPECT_EQ(last[0].id, RequestId{7});
  EXPECT_EQ(get_as<WriteRequest>(last[0].body).value, Bytes(5u << 20, 'x'));
  EXPECT_EQ(get_as<WriteRequest>(last[1].body).value.size(), 3u << 20);
  EXPECT_EQ(reader_.kept_bytes(), 0u);
}

TEST_F(Parts, ArriveInAnyPieces) {
  const Bytes all = frames_of(RequestId{1}, 3u << 20);
  std::size_t count = 0;
  for (std::size_t at = 0; at < all.size(); at += 65'537) {
    count += read(BytesView(all).substr(at, 65'537)).size();
    ASSERT_FALSE(refused_);
  }
  EXPECT_EQ(count, 1u);
}

TEST_F(Parts, OfTwoMessagesAreNotMixed) {
  read(parts_of(RequestId{1}, 3u << 20)[0]);
  EXPECT_FALSE(refused_);
  read(parts_of(RequestId{2}, 3u << 20)[1]);
  EXPECT_TRUE(refused_);
}

TEST_F(Parts, WithoutAnEndKeepWhatCameAndNoMoreThanTheBound) {
  const Bytes one = part(kPart, kPartBytes);
  std::size_t sent = 0;
  while (!refused_ && sent <= 2 * kClientMessageBytesMax) {
    read(one);
    sent += kPartBytes;
    EXPECT_LE(reader_.kept_bytes(), sent);
  }
  EXPECT_TRUE(refused_);
  EXPECT_LE(sent, kClientMessageBytesMax + kPartBytes);
}

// I23: nothing is kept of them, their sender hears of each once, and others are read.
TEST_F(Parts, WithoutRoomAreSkipped) {
  for (const std::size_t bytes : {std::size_t{1} << 20, std::size_t{5} << 20}) {
    const Bytes large = frames_of(RequestId{1}, bytes);
    const std::size_t half = large.size() / 2;
    const std::size_t before = heap_in_use();
    EXPECT_TRUE(read(BytesView(large).substr(0, half)).empty());
    EXPECT_GT(reader_.kept_bytes(), half - 10'000);
    // What has come is given back with the next bytes, and the end is skipped though there is room.
    EXPECT_TRUE(read(BytesView(large).substr(half, 300'000), false).empty());
    EXPECT_EQ(reader_.kept_bytes(), 0u);
    EXPECT_LT(heap_in_use(), before + half / 4);
    const Bytes rest = large.substr(half + 300'000) + frames_of(RequestId{2}, 10);
    const auto others = read(rest);
    ASSERT_EQ(others.size(), 1u);
    EXPECT_EQ(others[0].id, RequestId{2});
    EXPECT_EQ(reader_.take_refused(), std::vector{RequestId{1}});
  }
  EXPECT_EQ(read(frames_of(RequestId{3}, 100'000), false).size(), 1u) << "it is here: keep nothing";
  Bytes damaged = frames_of(RequestId{4}, 1u << 20);
  damaged.back() ^= 1;
  read(BytesView(damaged).substr(0, 100'000), false);
  read(BytesView(damaged).substr(100'000), false);
  EXPECT_TRUE(refused_);
}

TEST_F(Parts, OfNodesAlwaysFindRoom) {
  reader_.accept(Sender::member);
  const Bytes large = frames_of(RequestId{1}, 5u << 20);
  std::size_t count = 0;
  for (std::size_t at = 0; at < large.size(); at += 65'537) {
    count += read(BytesView(large).substr(at, 65'537), false).size();
  }
  EXPECT_EQ(count, 1u);
}

TEST_F(Parts, SmallOnesCarryMessagesOfAnySizeBetweenNodes) {
  reader_.accept(Sender::member);
  std::vector<std::size_t> sizes{0, kFrameBodyBytesMax - 200, kFrameBodyBytesMax, 5u << 20};
  for (std::size_t less = 0; less < 200; ++less) sizes.push_back(kSmallPartBytes - less);
  for (const std::size_t size : sizes) {
    const Bytes all = in_small_parts(frames_of(RequestId{7}, size));
    std::vector<Message> last;
    for (std::size_t at = 0; at < all.size(); at += kFrameHeaderBytes + kSmallPartBytes) {
      ASSERT_EQ(read(frames_of(RequestId{8}, 10)).size(), 1u);
      last = read(BytesView(all).substr(at, kFrameHeaderBytes + kSmallPartBytes));
    }
    ASSERT_EQ(last.size(), 1u);
    EXPECT_EQ(get_as<WriteRequest>(last[0].body).value, Bytes(size, 'x'));
  }
}

TEST_F(Parts, SmallOnesAreRefusedFromClients) {
  read(part(kPart, kSmallPartBytes));
  EXPECT_TRUE(refused_);
}

TEST(PartsRefused, WhenTheyAreCutElsewhereOrComeFromStrangers) {
  const Bytes wrong[] = {
      part(kPart, 0),     part(kPart, kPartBytes - 1), part(kPart, kPartBytes + 1),
      part(kLastPart, 0), part(kLastPart, kPartBytes), part(3, kPartBytes)};
  for (const Bytes& frame : wrong) {
    FrameReader reader;
    reader.accept(Sender::member);
    reader.feed(frame);
    EXPECT_FALSE(reader.next().has_value());
  }
  Bytes hello;
  ASSERT_TRUE(encode_message({RequestId{}, Hello{}}, hello));
  std::memcpy(hello.data() + 6, &kPart, sizeof(kPart));
  FrameReader stranger;
  stranger.feed(hello);
  EXPECT_FALSE(stranger.next().has_value());
  EXPECT_EQ(stranger.kept_bytes(), 0u);
}

}  // namespace
}  // namespace dynakv
