#include "dynakv/domain/object/reader_view.h"

#include <algorithm>
#include <tuple>

#include "dynakv/domain/object/field_stamps.h"
#include "dynakv/domain/object/object_format.h"

namespace dynakv {
namespace {

bool is_copy(const Payload& a, const Payload& b, Stamps stamps) {
  if (a.write_id != 0 && a.write_id == b.write_id) return true;
  const Label one = decode_label(a.content_type);
  const Label other = decode_label(b.content_type);
  return a.value == b.value && one.content_type == other.content_type &&
         (stamps == Stamps::ignored || one.stamps == other.stamps);
}

/// Of equal siblings, a reader is shown the one that expires last, since the value is visible until
/// then; of those the newest, so that a last-write-wins resolver sees the value's latest write.
bool outlasts(const Payload& a, const Payload& b) {
  const auto rank = [](const Payload& payload) {
    return std::tuple(payload.expires_at_ms == 0, payload.expires_at_ms, payload.written_at.packed);
  };
  return rank(a) > rank(b);
}

}  // namespace

bool is_visible(const Sibling& sibling, WallTime wall) {
  return !sibling.deleted && !sibling.payload.is_expired(wall);
}

std::vector<ShownSibling> shown_siblings(const Object& object, WallTime wall, Stamps stamps) {
  std::vector<ShownSibling> shown;
  for (const Sibling& sibling : object.siblings()) {
    if (!is_visible(sibling, wall)) continue;
    auto at = std::find_if(shown.begin(), shown.end(), [&](const ShownSibling& other) {
      return is_copy(other.sibling->payload, sibling.payload, stamps);
    });
    if (at == shown.end()) at = shown.insert(shown.end(), {&sibling, {}});
    if (outlasts(sibling.payload, at->sibling->payload)) at->sibling = &sibling;
    at->covers.add_isolated(sibling.dot);
    at->covers.advance(marker_in(object.context(), sibling.payload.write_id));
  }
  return shown;
}

std::vector<BytesView> visible_values(const Object& object, WallTime wall) {
  std::vector<BytesView> values;
  for (const Sibling& sibling : object.siblings()) {
    if (is_visible(sibling, wall)) values.emplace_back(sibling.payload.value);
  }
  return values;
}

const Sibling* only_sibling(const Object& object, WallTime wall, Stamps stamps) {
  if (object.siblings().size() == 1) {
    const Sibling& only = object.siblings().front();
    return is_visible(only, wall) ? &only : nullptr;
  }
  const std::vector<ShownSibling> shown = shown_siblings(object, wall, stamps);
  return shown.size() == 1 ? shown.front().sibling : nullptr;
}

Bytes for_previous_release(BytesView object) {
  const auto outline = decode_outline(object);
  if (!outline || (!outline->has_stamps && !has_markers(outline->context))) return Bytes(object);
  const Object whole = decode_object(object).value();
  std::vector<Sibling> siblings = whole.siblings();
  for (Sibling& sibling : siblings) drop_stamps(sibling.payload.content_type);
  return encode_object(whole.kind(), whole.context().events(), siblings, nullptr);
}

}  // namespace dynakv
