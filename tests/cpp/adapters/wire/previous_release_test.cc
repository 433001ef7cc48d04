// The previous release would take field stamps for a part of the content type, and the marker of a
// retry for a write that later reads must include.
#include <gtest/gtest.h>

#include "dynakv/adapters/wire/wire_codec.h"
#include "dynakv/domain/object/field_stamps.h"
#include "dynakv/domain/object/object_format.h"
#include "dynakv/protocol/messages/messages.h"

namespace dynakv {
namespace {

Bytes object_with(const Bytes& label, const Context& seen = {}) {
  Object object;
  object.put(seen, {ActorId{7}, 1}, {.value = "{}", .content_type = label});
  return encode_object(object);
}

Bytes frame_of(Body body, int version) {
  Bytes frame;
  EXPECT_TRUE(encode_message({RequestId{1}, std::move(body)}, frame, kMessageBytesMax,
                             static_cast<std::uint8_t>(version)));
  return frame;
}

std::vector<Body> client_messages(const Bytes& label, const Context& seen = {}) {
  const Bytes object = object_with(label, seen);
  std::vector<Body> bodies;
  bodies.emplace_back(WriteRequest{.content_type = label});
  bodies.emplace_back(GetReply{.object = object});
  bodies.emplace_back(MultiGetReply{{{RequestId{2}, {.object = object}}}});
  bodies.emplace_back(ErrorReply{.error = {ErrorCode::condition_failed, "no"}, .object = object});
  bodies.emplace_back(ItemRangeReply{.items = {{"item", object}}});
  StatusReply status;
  status.holding.objects.push_back({object});
  bodies.emplace_back(std::move(status));
  return bodies;
}

TEST(HiddenStamps, MessagesOfClientsHaveThemOnlyInThisRelease) {
  const auto stamped = client_messages(encode_label({"application/json", "stamps"}));
  const auto plain = client_messages("application/json");
  for (std::size_t i = 0; i < stamped.size(); ++i) {
    SCOPED_TRACE(i);
    EXPECT_EQ(frame_of(stamped[i], kStampsSince - 1), frame_of(plain[i], kStampsSince - 1));
    EXPECT_NE(frame_of(stamped[i], kStampsSince).find("stamps"), Bytes::npos);
  }
}

TEST(HiddenStamps, AReplicaOfAnyReleaseGetsTheSameBytes) {
  ReplicaPut put;
  put.object = object_with(encode_label({"application/json", "stamps"}));
  EXPECT_NE(frame_of(put, kStampsSince - 1).find(put.object), Bytes::npos);
}

TEST(HiddenMarkers, RepliesHaveThemOnlyInThisRelease) {
  Context seen;
  seen.advance(marker_of(0x1234'5601));
  auto marked = client_messages("text/plain", seen);
  auto plain = client_messages("text/plain");
  marked.front() = WriteReply{.context = seen};
  plain.front() = WriteReply{};
  for (std::size_t i = 0; i < marked.size(); ++i) {
    SCOPED_TRACE(i);
    EXPECT_EQ(frame_of(marked[i], kShownMarkersSince - 1),
              frame_of(plain[i], kShownMarkersSince - 1));
    EXPECT_NE(frame_of(marked[i], kShownMarkersSince), frame_of(plain[i], kShownMarkersSince));
  }
}

}  // namespace
}  // namespace dynakv
