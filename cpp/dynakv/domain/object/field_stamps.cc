#include "dynakv/domain/object/field_stamps.h"

#include "dynakv/base/check.h"

namespace dynakv {

Label decode_label(BytesView label) {
  if (!has_stamps(label)) return {label, {}};
  const auto length = static_cast<unsigned char>(label[kStampMark.size()]);
  label.remove_prefix(kStampMark.size() + 1);
  return {label.substr(0, length), label.substr(length)};
}

Bytes encode_label(const Label& label) {
  DYNAKV_CHECK(label.content_type.size() <= kContentTypeBytesMax);
  if (label.stamps.empty()) return Bytes(label.content_type);
  Bytes encoded(kStampMark);
  encoded.push_back(static_cast<char>(label.content_type.size()));
  return encoded.append(label.content_type).append(label.stamps);
}

void drop_stamps(Bytes& label) {
  if (has_stamps(label)) label = Bytes(decode_label(label).content_type);
}

}  // namespace dynakv
