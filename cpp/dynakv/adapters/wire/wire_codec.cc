#include "dynakv/adapters/wire/wire_codec.h"

#include <algorithm>
#include <array>
#include <string>
#include <utility>
#include <variant>

#include "dynakv/adapters/wire/wire_archive.h"
#include "dynakv/adapters/wire/wire_messages.h"
#include "dynakv/base/hash.h"

namespace dynakv {
namespace {

constexpr std::uint32_t kFrameMagic = 0x31564b44;  // "DKV1"
constexpr std::size_t kCrcOffset = 20;
constexpr std::size_t kLengthOffset = 16;
constexpr std::size_t kIdOffset = 8;
constexpr std::size_t kFlagsOffset = 6;

enum Flags : std::uint16_t { kWhole = 0, kPart = 1, kLastPart = 2 };
/// Storage of a finished frame larger than this goes back to the system.
constexpr std::size_t kKeptCapacityMax = 64u << 10;

using Load = void (*)(WireInput&, Body&);

template <typename T>
void load_body(WireInput& in, Body& body) {
  in(body.emplace<T>());
}

/// By number; null where no message has it.
constexpr std::array<Load, 256> make_loaders() {
  std::array<Load, 256> loaders{};
#define DYNAKV_LOADER(type, number, ...) loaders[number] = &load_body<type>;
  DYNAKV_MESSAGES(DYNAKV_LOADER)
#undef DYNAKV_LOADER
  return loaders;
}
constexpr std::array<Load, 256> kLoaders = make_loaders();

template <typename T>
T read_number(const char* at) {
  T value = 0;
  std::memcpy(&value, at, sizeof(T));
  return value;
}

/// Makes `frame` true to its length. REQUIRES: the rest of its header is written.
void seal_frame(char* frame, std::size_t body_bytes) {
  const auto length = static_cast<std::uint32_t>(body_bytes);
  std::memcpy(frame + kLengthOffset, &length, sizeof(length));
  const std::uint32_t crc =
      crc32c({frame + kFrameHeaderBytes, body_bytes}, crc32c({frame, kCrcOffset}));
  std::memcpy(frame + kCrcOffset, &crc, sizeof(crc));
}

/// Appends the frame in parts. It may be a part itself.
void append_parts(Bytes& out, BytesView frame, std::size_t part_bytes) {
  const BytesView head = frame.substr(0, kFrameHeaderBytes);
  const bool is_last = read_number<std::uint16_t>(head.data() + kFlagsOffset) != kPart;
  for (BytesView body = frame.substr(kFrameHeaderBytes); !body.empty();) {
    const BytesView part = body.substr(0, part_bytes);
    body.remove_prefix(part.size());
    const std::size_t at = out.size();
    out.append(head).append(part);
    const std::uint16_t flags = body.empty() && is_last ? kLastPart : kPart;
    std::memcpy(out.data() + at + kFlagsOffset, &flags, sizeof(flags));
    seal_frame(out.data() + at, part.size());
  }
}

/// Cuts the message that begins at `start` into frames. REQUIRES: it is larger than a part.
void cut_into_parts(Bytes& out, std::size_t start) {
  const std::size_t length = out.size() - start - kFrameHeaderBytes;
  const std::size_t count = (length + kPartBytes - 1) / kPartBytes;
  out.resize(start + length + count * kFrameHeaderBytes);
  char* first = out.data() + start;
  // In place, and so from the end: fresh memory costs more than the copy.
  for (std::size_t i = count; i-- > 0;) {
    char* frame = first + i * kPartFrameBytes;
    const std::size_t size = std::min(kPartBytes, length - i * kPartBytes);
    std::memmove(frame + kFrameHeaderBytes, first + kFrameHeaderBytes + i * kPartBytes, size);
    std::memmove(frame, first, kFrameHeaderBytes);
    const std::uint16_t flags = i + 1 == count ? kLastPart : kPart;
    std::memcpy(frame + kFlagsOffset, &flags, sizeof(flags));
    seal_frame(frame, size);
  }
}

struct BodyHead {
  std::uint8_t version = 0;
  std::uint8_t type = 0;
  RequestId id{};
};

Result<std::optional<Message>> read_body(const BodyHead& head, BytesView body) {
  // One object from here to the caller: moving a message costs as much as decoding a small one.
  Result<std::optional<Message>> result{std::optional<Message>()};
  // Building an archive costs more than decoding a small message.
  thread_local WireInput in;
  in.set_input(body, head.version);
  Message& message = result->emplace();
  message.id = head.id;
  kLoaders[head.type](in, message.body);
  if (!in.reader().finished()) {
    result = fail(ErrorCode::protocol,
                  "a message of type " + std::to_string(head.type) + " is malformed");
  }
  return result;
}

}  // namespace

/// REQUIRES: bytes.size() >= kFrameHeaderBytes.
Result<FrameReader::Header> FrameReader::read_header(BytesView bytes, Sender sender,
                                                     std::size_t body_bytes_max) {
  const char* at = bytes.data();
  if (read_number<std::uint32_t>(at) != kFrameMagic) {
    return fail(ErrorCode::protocol, "the peer does not speak the DynaKV protocol");
  }
  const auto version = read_number<std::uint8_t>(at + 4);
  const auto type = read_number<std::uint8_t>(at + 5);
  const MessageRow* row = find_message(type);
  const bool is_handshake =
      version == kHandshakeFrameVersion && row != nullptr && row->may_come_from(Sender::stranger);
  if (!is_handshake && (version < kWireVersionOldest || version > kWireVersion)) {
    return fail(ErrorCode::version_mismatch,
                "the peer uses protocol version " + std::to_string(version) +
                    ", but this release supports " + std::to_string(kWireVersionOldest) + " to " +
                    std::to_string(kWireVersion) + "; upgrade one release at a time");
  }
  Header header;
  header.version = version;
  header.type = type;
  if (row == nullptr) {
    return fail(ErrorCode::protocol, "unknown message type " + std::to_string(header.type));
  }
  if (!row->may_come_from(sender)) {
    const bool is_stranger = sender == Sender::stranger;
    return fail(
        ErrorCode::protocol,
        std::string(row->name) + (is_stranger ? " was received before Hello was accepted"
                                              : " may be sent by nodes only, not by clients"));
  }
  header.flags = read_number<std::uint16_t>(at + kFlagsOffset);
  if (header.flags > kLastPart || (header.flags != kWhole && sender == Sender::stranger)) {
    return fail(ErrorCode::protocol, "unknown flags in a frame");
  }
  header.id = static_cast<RequestId>(read_number<std::uint64_t>(at + kIdOffset));
  header.length = read_number<std::uint32_t>(at + kLengthOffset);
  if (header.length > body_bytes_max) {
    return fail(ErrorCode::protocol, "a frame of " + std::to_string(header.length) +
                                         " bytes is too large; at most " +
                                         std::to_string(body_bytes_max) + " are allowed");
  }
  header.crc = read_number<std::uint32_t>(at + kCrcOffset);
  return header;
}

Result<std::optional<Message>> FrameReader::read_frame(const Header& header, BytesView frame) {
  const BytesView body = frame.substr(kFrameHeaderBytes);
  if (crc32c(body, crc32c(frame.substr(0, kCrcOffset))) != header.crc) {
    return fail(ErrorCode::protocol, "frame checksum mismatch");
  }
  if (header.flags == kWhole) return read_body({header.version, header.type, header.id}, body);
  if (const Status added = add_part(header, body); !added) return fail(added.error());
  if (header.flags == kPart) return std::optional<Message>();
  const Bytes whole = std::exchange(parts_, {});
  return read_body({header.version, header.type, header.id}, whole);
}

Status FrameReader::add_part(const Header& header, BytesView body) {
  if (parts_.empty()) {
    parts_type_ = header.type;
    parts_id_ = header.id;
    has_small_parts_ =
        header.flags == kPart && body.size() == kSmallPartBytes && sender_ != Sender::client;
  } else if (header.type != parts_type_ || header.id != parts_id_) {
    return fail(ErrorCode::protocol, "parts of two messages are interleaved");
  }
  const std::size_t size = parts_.size() + body.size();
  const bool is_last = header.flags == kLastPart;
  const bool is_cut_well = is_last
                               ? !body.empty() && (has_small_parts_ || size > kFrameBodyBytesMax)
                               : body.size() == (has_small_parts_ ? kSmallPartBytes : kPartBytes);
  if (!is_cut_well) return fail(ErrorCode::protocol, "a message part has an invalid length");
  if (size > message_bytes_max_) {
    return fail(ErrorCode::protocol,
                "a message exceeds the limit of " + std::to_string(message_bytes_max_) + " bytes");
  }
  // Pages that are only reserved take no memory, whereas each doubling would copy into fresh ones.
  if (size > parts_.capacity() && size >= kPartBytes) {
    parts_.reserve(std::min(std::max(4 * size, kFrameBodyBytesMax), message_bytes_max_));
  }
  parts_.append(body);
  return {};
}

bool encode_message(const Message& message, Bytes& out, std::size_t bytes_max,
                    std::uint8_t version) {
  const std::size_t start = out.size();
  thread_local WireOutput archive;
  archive.set_buffer(&out, version);
  archive.fixed(kFrameMagic);
  archive.fixed(version);
  archive.fixed(row_of(message.body).number);
  archive.fixed(std::uint16_t{0});
  archive.fixed(to_number(message.id));
  archive.fixed(std::uint64_t{0});  // length and crc, known at the end
  visit_message([&](const auto& body) { archive(body); }, message.body);
  archive.flush();
  const std::size_t length = out.size() - start - kFrameHeaderBytes;
  if (length > bytes_max) {
    out.resize(start);
    return false;
  }
  if (length > kFrameBodyBytesMax) {
    cut_into_parts(out, start);
  } else {
    seal_frame(out.data() + start, length);
  }
  return true;
}

Bytes in_small_parts(BytesView frames) {
  static_assert(kPartBytes % kSmallPartBytes == 0);
  if (frames.size() <= kFrameHeaderBytes + kSmallPartBytes) return Bytes(frames);
  Bytes parts;
  parts.reserve(frames.size() + frames.size() / kSmallPartBytes * kFrameHeaderBytes);
  while (!frames.empty()) {
    const std::size_t size =
        kFrameHeaderBytes + read_number<std::uint32_t>(frames.data() + kLengthOffset);
    append_parts(parts, frames.substr(0, size), kSmallPartBytes);
    frames.remove_prefix(size);
  }
  return parts;
}

bool FrameReader::must_skip(const Header& header, bool is_here) const {
  if (sender_ != Sender::client) return false;
  const bool is_part = header.flags != kWhole;
  if (is_part && refused_parts_ == header.id) return true;
  return !has_room_ && (is_part || (!is_here && header.length > kKeptCapacityMax));
}

void FrameReader::begin_skipping(const Header& header) {
  (void)fill_rest(kFrameHeaderBytes);
  const BytesView body = BytesView(rest_).substr(kFrameHeaderBytes);
  const std::uint32_t crc = crc32c(body, crc32c(BytesView(rest_).substr(0, kCrcOffset)));
  skipped_ = {header, header.length - body.size(), crc};
  release(rest_);
  release(parts_);
}

Result<bool> FrameReader::skip() {
  const BytesView next = input_.substr(0, skipped_->bytes_left);
  skipped_->crc = crc32c(next, skipped_->crc);
  skipped_->bytes_left -= next.size();
  input_.remove_prefix(next.size());
  if (skipped_->bytes_left > 0) return false;
  const Skipped frame = *std::exchange(skipped_, std::nullopt);
  const Header& header = frame.header;
  if (frame.crc != header.crc) return fail(ErrorCode::protocol, "frame checksum mismatch");
  if (header.flags == kWhole || refused_parts_ != header.id) refused_.push_back(header.id);
  if (header.flags == kPart) refused_parts_ = header.id;
  if (header.flags == kLastPart) refused_parts_.reset();
  return true;
}

std::optional<FrameReader::Unfinished> FrameReader::unfinished() const {
  if (rest_.size() >= kFrameHeaderBytes) {
    const bool is_whole = read_number<std::uint16_t>(rest_.data() + kFlagsOffset) == kWhole;
    return Unfinished{static_cast<RequestId>(read_number<std::uint64_t>(rest_.data() + kIdOffset)),
                      is_whole ? read_number<std::uint32_t>(rest_.data() + kLengthOffset) : 0};
  }
  return parts_.empty() ? std::nullopt : std::optional(Unfinished{parts_id_});
}

bool FrameReader::fill_rest(std::size_t size) {
  if (rest_.size() >= size) return true;
  const BytesView taken = input_.substr(0, size - rest_.size());
  rest_.append(taken);
  input_.remove_prefix(taken.size());
  return rest_.size() == size;
}

Result<std::optional<Message>> FrameReader::next() {
  for (;;) {
    if (skipped_) {
      const auto is_over = skip();
      if (!is_over) return fail(is_over.error());
      if (!*is_over) return std::optional<Message>();
    }
    const bool is_whole_here = rest_.empty() && input_.size() >= kFrameHeaderBytes;
    if (!is_whole_here && !fill_rest(kFrameHeaderBytes)) return std::optional<Message>();
    const auto header =
        read_header(is_whole_here ? input_ : BytesView(rest_), sender_, body_bytes_max_);
    if (!header) return fail(header.error());
    const std::size_t size = kFrameHeaderBytes + header->length;
    const bool is_here = is_whole_here && input_.size() >= size;
    if (must_skip(*header, is_here)) {
      begin_skipping(*header);
      continue;
    }
    if (is_here) {
      const BytesView frame = input_.substr(0, size);
      input_.remove_prefix(size);
      if (header->flags != kPart) return read_frame(*header, frame);
      if (auto part = read_frame(*header, frame); !part) return part;
      continue;
    }
    if (!fill_rest(size)) return std::optional<Message>();
    auto message = read_frame(*header, rest_);
    rest_.clear();
    if (rest_.capacity() > kKeptCapacityMax && parts_.empty()) rest_.shrink_to_fit();
    if (!message || message->has_value()) return message;
  }
}

}  // namespace dynakv
