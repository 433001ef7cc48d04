// Field stamps say when each field of a record was last changed. Clients write and merge them
// (python/dynakv/_values/stamps.py); nodes store them beside the value and never read them.
//
// They share a sibling's field with its content type, so a value without stamps pays nothing, and a
// node of the previous release that meets them stores and passes on the same bytes.
//
//   label := content_type | mark length:u8 content_type stamps
//   mark  := 0x00 0xff 0xfe 'S'
#pragma once

#include <cstddef>

#include "dynakv/base/bytes.h"

namespace dynakv {

inline constexpr std::size_t kContentTypeBytesMax = 255;
inline constexpr std::size_t kStampBytesMax = std::size_t{512} << 10U;
inline constexpr BytesView kStampMark{"\0\xff\xfeS", 4};
inline constexpr std::size_t kLabelBytesMax =
    kStampMark.size() + 1 + kContentTypeBytesMax + kStampBytesMax;

/// The two parts of Payload::content_type or WriteRequest::content_type.
struct Label {
  BytesView content_type;
  BytesView stamps;
};

inline bool has_stamps(BytesView label) {
  constexpr std::size_t kHeadBytes = kStampMark.size() + 1;
  return label.size() > kHeadBytes && label.front() == '\0' && label.starts_with(kStampMark) &&
         label.size() > kHeadBytes + static_cast<unsigned char>(label[kStampMark.size()]);
}

Label decode_label(BytesView label);
/// REQUIRES: the content type has at most kContentTypeBytesMax.
Bytes encode_label(const Label& label);
/// Leaves only the content type.
void drop_stamps(Bytes& label);

}  // namespace dynakv
