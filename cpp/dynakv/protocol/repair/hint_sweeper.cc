#include "dynakv/protocol/repair/hint_sweeper.h"

#include <utility>

#include "dynakv/domain/object/expired_values.h"
#include "dynakv/domain/object/object_format.h"

namespace dynakv {
namespace {

constexpr std::size_t kHintSweepBytes = 1U << 20;
constexpr std::uint64_t kHintBytesPerExpired = 8;

}  // namespace

bool HintSweeper::advance(Now now) {
  const auto rule = expiry_.agreed_rule(now);
  if (!rule || canary(Canary::expired_hints_stay)) return false;
  if (owners_left_.empty()) {
    HintExpiries& expiries = hints_.expiries();
    if (expiries.due_by(rule->expired_by) <= hints_.total_bytes() / kHintBytesPerExpired)
      return false;
    expiries.forget_due();
    for (const auto& [owner, totals] : hints_.totals()) owners_left_.push_back(owner);
    if (owners_left_.empty()) return false;
  }
  auto page = hints_.page(owners_left_.back(), next_, {options_.sweep_count, kHintSweepBytes});
  if (!page) return false;
  for (const Hint& hint : page->hints) sweep(now, *rule, hint);
  next_ = page->is_last ? Bytes() : std::move(page->next);
  if (page->is_last) owners_left_.pop_back();
  return !owners_left_.empty();
}

void HintSweeper::sweep(Now now, const FreeingRule& rule, const Hint& hint) {
  const auto outline = decode_outline(hint.object);
  if (!outline || !outline->has_lifetime || !is_due_by(outline->first_expiry_ms, rule.expired_by))
    return;
  Object object = decode_object(hint.object).value();
  const std::size_t count = free_expired(object, rule);
  if (count == 0) return;
  const NodeId& owner = owners_left_.back();
  const bool may_free =
      object.kind() != ObjectKind::crdt ||
      (expiry_.allows_stubs() && expiry_.needs_stubs_after(hints_.oldest_age(now.steady, owner)));
  if (may_free && hints_.shrink(now, owner, {hint.bucket, hint.key}, object)) {
    freed_count_ += count;
    return;
  }
  const std::int64_t later = now.wall.milliseconds + expiry_.stub_delay().milliseconds();
  hints_.expiries().add(now.wall, later, hint.object.size());
}

}  // namespace dynakv
