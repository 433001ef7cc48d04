// Messages as frames on the wire, and back.
//
//   frame   := header body
//   header  := magic:u32 version:u8 type:u8 flags:u16 id:u64 length:u32 crc:u32     (24 bytes)
//   magic   := 'D' 'K' 'V' '1'
//   version := kWireVersionOldest to kWireVersion; for Hello and Refusal, kHandshakeFrameVersion
//   type    := the number of the message (protocol/messages/message_table.h)
//   flags   := 0: a whole message | 1: a part, more follow | 2: the last part
//   id      := Message::id
//   length  := the number of bytes in the body
//   crc     := CRC-32C of the 20 bytes before it and of the body
//   body    := the message's fields (protocol/messages/message_fields.h), or a part of them
//
// Numbers are little-endian. A message whose body is larger than a frame's travels in parts, all
// with its type and id. Whole messages may pass between them, parts of another may not.
// Between datacenters, bulk data travels in smaller parts.
//
// Invariant 1: the whole header is checked before a byte of the body is read, and the length before
// any memory is set aside for the body; so is whether the other side may send such a message.
// Invariant 2: a body with a byte too many or too few is refused, and a part that is cut elsewhere.
// No length is announced for a message in parts: memory is taken for what has come, up to a bound
// for each kind of sender, and for nothing of a stranger. Invariant 3: decoding a frame and
// encoding the message again gives the same bytes. Invariant 4: of a client's large message that
// comes while there is no room nothing is kept; its id is given out instead, once. After an error
// nothing more can be read: the connection ends. Source: DESIGN §9; I23, I26, I27.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "dynakv/base/bytes.h"
#include "dynakv/base/result.h"
#include "dynakv/protocol/config/options.h"
#include "dynakv/protocol/messages/body.h"
#include "dynakv/protocol/messages/wire_version.h"

namespace dynakv {

/// A whole message is no longer than this; anything longer consists of parts, each of
/// kPartFrameBytes but the last.
inline constexpr std::size_t kFrameBytesMax = kFrameHeaderBytes + kFrameBodyBytesMax;
inline constexpr std::size_t kPartFrameBytes = kFrameHeaderBytes + kPartBytes;
/// Appends the message's frames to `out`: one, or its parts. False, with `out` as it was, when its
/// body would be longer than `bytes_max`: no receiver would take it. REQUIRES: names, keys and
/// values within their own bounds; receivers refuse anything longer as malformed.
/// Without the fields that `version` does not have.
[[nodiscard]] bool encode_message(const Message& message, Bytes& out,
                                  std::size_t bytes_max = kMessageBytesMax,
                                  std::uint8_t version = kWireVersion);

/// The same message in parts of kSmallPartBytes, which only nodes may send to each other.
/// REQUIRES: `frames` are those of one message.
Bytes in_small_parts(BytesView frames);

/// Takes a connection's bytes as they arrive, however they are split, and gives its messages.
class FrameReader {
 public:
  FrameReader() = default;

  /// The other side was a stranger until now, whose frames are small (I26).
  void accept(Sender sender) {
    sender_ = sender;
    body_bytes_max_ = kFrameBodyBytesMax;
    message_bytes_max_ = sender == Sender::client ? kClientMessageBytesMax : kMessageBytesMax;
  }

  /// Gives the next bytes. They are not copied: they must stay valid until next() has returned
  /// nothing or an error. REQUIRES: next() has returned nothing since the last feed().
  /// `has_room`: whether more may be kept of what a client sends.
  void feed(BytesView bytes, bool has_room = true) {
    input_ = bytes;
    has_room_ = has_room;
  }

  /// The next complete message; nothing when more bytes are needed. Errors: protocol,
  /// version_mismatch; then nothing more can be read.
  Result<std::optional<Message>> next();

  /// The messages that found no room since the last call.
  std::vector<RequestId> take_refused() { return std::exchange(refused_, {}); }

  struct Unfinished {
    RequestId id{};
    /// Zero for a message in parts, which does not announce it.
    std::size_t length = 0;
  };
  /// The message of which a part is kept, once its header has come.
  std::optional<Unfinished> unfinished() const;

  /// Bytes kept for a message that is not complete yet.
  std::size_t kept_bytes() const { return rest_.size() + parts_.size(); }

 private:
  struct Header {
    std::uint8_t version = 0;
    std::uint8_t type = 0;
    std::uint16_t flags = 0;
    RequestId id{};
    std::size_t length = 0;
    std::uint32_t crc = 0;
  };
  /// A frame of which nothing is kept.
  struct Skipped {
    Header header;
    std::size_t bytes_left = 0;
    /// Of what has come.
    std::uint32_t crc = 0;
  };

  bool fill_rest(std::size_t size);
  static Result<Header> read_header(BytesView bytes, Sender sender, std::size_t body_bytes_max);
  /// The message that this frame completes.
  Result<std::optional<Message>> read_frame(const Header& header, BytesView frame);
  Status add_part(const Header& header, BytesView body);
  /// Whether the frame finds no room. `is_here`: all of it is in the input.
  bool must_skip(const Header& header, bool is_here) const;
  /// Drops what has come of the frame.
  void begin_skipping(const Header& header);
  /// True at the end of the frame. Errors: protocol.
  Result<bool> skip();

  Sender sender_ = Sender::stranger;
  std::size_t body_bytes_max_ = kFirstFrameBodyBytesMax;
  /// Of a message in parts.
  std::size_t message_bytes_max_ = 0;
  /// The beginning of a frame whose end has not come; less than one frame.
  Bytes rest_;
  /// The parts that have come of a message, and whose they are.
  Bytes parts_;
  bool has_small_parts_ = false;
  std::uint8_t parts_type_ = 0;
  RequestId parts_id_{};
  BytesView input_;
  bool has_room_ = true;
  std::optional<Skipped> skipped_;
  /// A message of which a part was skipped: its other parts are too.
  std::optional<RequestId> refused_parts_;
  std::vector<RequestId> refused_;
};

}  // namespace dynakv
