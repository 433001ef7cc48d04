#include "dynakv/protocol/client/seen_version.h"

#include <utility>

#include "dynakv/domain/object/object_format.h"
#include "dynakv/protocol/config/canary.h"

namespace dynakv {

Result<SeenVersion> SeenVersion::of_object(BytesView encoded) {
  if (encoded.empty()) return SeenVersion{};
  auto outline = decode_outline(encoded);
  if (!outline) return fail(outline.error());
  return SeenVersion{std::move(outline->context), std::move(outline->dots)};
}

void SeenVersion::join(const SeenVersion& other) {
  ShortList<Dot> kept;
  for (const Dot& dot : live) {
    if (!other.knows_removed(dot)) kept.push_back(dot);
  }
  for (const Dot& dot : other.live) {
    if (!context.covers(dot)) kept.push_back(dot);
  }
  std::ranges::sort(kept);
  live = std::move(kept);
  context.join(other.context);
}

ReadOrder order_of(const SeenVersion& read, const SeenVersion& seen, const Context& forgotten) {
  if (!read.context.descends(seen.context)) {
    Context known = read.context;
    known.join(forgotten);
    if (!known.descends(seen.context.events())) return ReadOrder::misses_write;
  }
  const bool shows_removed =
      std::ranges::any_of(read.live, [&](const Dot& dot) { return seen.knows_removed(dot); });
  return shows_removed && !canary(Canary::session_forgets_removals) ? ReadOrder::misses_removal
                                                                    : ReadOrder::current;
}

Bytes without_removed(BytesView encoded, const SeenVersion& seen, const Context& forgotten) {
  Object object = decode_object(encoded).value();
  Context removed;
  for (const Sibling& sibling : object.siblings()) {
    if (seen.knows_removed(sibling.dot) && !forgotten.covers(sibling.dot)) {
      removed.add_isolated(sibling.dot);
    }
  }
  object.remove(removed);
  return encode_object(object);
}

}  // namespace dynakv
