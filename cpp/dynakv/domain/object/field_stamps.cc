#include "dynakv/domain/object/field_stamps.h"

#include <vector>

#include "dynakv/base/check.h"
#include "dynakv/domain/object/object_format.h"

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

Bytes without_stamps(BytesView object) {
  const auto outline = decode_outline(object);
  if (!outline || !outline->has_stamps) return Bytes(object);
  const Object whole = decode_object(object).value();
  std::vector<Sibling> siblings = whole.siblings();
  for (Sibling& sibling : siblings) drop_stamps(sibling.payload.content_type);
  return encode_object(whole.kind(), whole.context(), siblings, nullptr);
}

}  // namespace dynakv
