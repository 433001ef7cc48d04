#include "dynakv/protocol/repair/held_objects.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "dynakv/domain/object/object_format.h"
#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/config/sometimes.h"
#include "dynakv/protocol/storage/store_keys.h"
#include "dynakv/protocol/storage/store_scan.h"

namespace dynakv {
namespace {

/// An owner also passes the keys that were written after the move.
constexpr ScanLimit kHeldObjectsScan{4096, 8U << 20};

/// One for each slot.
std::vector<KeyRange> ranges_around(const std::vector<ObjectVersion>& asked) {
  std::vector<KeyRange> ranges;
  for (const ObjectVersion& each : asked) {
    if (!ranges.empty() && each.store_key < ranges.back().last) break;
    if (ranges.empty() || slot_of_place(ranges.back().first) != slot_of_place(each.store_key)) {
      ranges.push_back({each.store_key, {}});
    }
    ranges.back().last.assign(each.store_key).push_back('\0');
  }
  return ranges;
}

bool includes_version(BytesView stored, const ObjectVersion& version) {
  if (digest_of_object(stored) == version.digest) return true;
  SiblingView last;
  const auto own = decode_outline(stored, &last);
  if (!own || own->kind != version.kind) return false;
  if (own->kind == ObjectKind::last_write_wins) return last.written_at > version.written_at;
  return own->replaces(version.context);
}

}  // namespace

ReadAhead reads_for_held(const std::vector<ObjectVersion>& asked) {
  return reads_of_ranges(ranges_around(asked), kHeldObjectsScan);
}

std::vector<std::uint16_t> find_held(Scanner& store, ObjectTable& objects,
                                     const std::vector<ObjectVersion>& asked) {
  std::vector<std::uint16_t> held;
  const std::size_t count =
      std::min<std::size_t>(asked.size(), std::numeric_limits<std::uint16_t>::max());
  std::size_t next = 0;
  ScanLimit left = kHeldObjectsScan;
  for (auto& [first, last] : ranges_around(asked)) {
    for (bool has_more = true; has_more && !left.is_reached();) {
      const auto records = store.scan(Space::objects, first, last, left);
      if (!records) {
        if (records.error().code != ErrorCode::corruption) return held;
        const std::uint32_t slot = slot_of_place(first);
        if (slot < kSlotCount) objects.note_damage(static_cast<Slot>(slot));
        break;
      }
      for (const auto& record : *records) {
        left.take(record);
        while (next < count && asked[next].store_key < record.first) ++next;
        if (next == count) return held;
        if (asked[next].store_key == record.first && includes_version(record.second, asked[next])) {
          held.push_back(static_cast<std::uint16_t>(next));
        }
      }
      has_more = records->has_more();
      if (has_more) first = records->next();
    }
  }
  return held;
}

void HeldObjects::clear() {
  questions_.clear();
  awaited_.clear();
  prefix_.clear();
  request_ = {};
}

void HeldObjects::add(const KeyRef& key, BytesView store_key, BytesView object) {
  SiblingView last;
  auto outline = decode_outline(object, &last);
  if (!outline) return;
  if (prefix_.empty() || !store_key.starts_with(prefix_)) {
    prefix_ = prefix_of_bucket(key.bucket, key.slot());
    const Route route = view_.route_to(key, QuorumMode::strict);
    owners_ = route.write_groups(route.bucket.w, identity_.id());
  }
  for (const auto& [owner, in] : owners_.members()) {
    if (view_.is_usable(owner)) awaited_[owner].push_back({questions_.size(), in});
  }
  questions_.push_back({{Bytes(store_key), digest_of_object(object), outline->kind,
                         std::move(outline->context), last.written_at},
                        JointCount(owners_)});
}

void HeldObjects::ask(Now now, RequestIds& ids, Outbox& out) {
  request_ = ids.next(identity_.progress());
  asked_at_ = now.steady;
  for (const auto& [owner, asked] : awaited_) {
    HandoverRequest request{.layout = view_.stamp()};
    request.objects.reserve(asked.size());
    for (const Asked& each : asked) request.objects.push_back(questions_[each.index].object);
    out.send(owner, request_, std::move(request));
  }
}

bool HeldObjects::handle_reply(const Origin& from, const HandoverReply& reply) {
  if (from.request != request_) return false;
  auto answered = awaited_.extract(from.node);
  if (answered.empty()) return false;
  std::vector<Asked>& asked = answered.mapped();
  for (const std::uint16_t place : reply.held) {
    // An owner counts once, however often it names the object.
    if (place >= asked.size()) continue;
    questions_[asked[place].index].holders.add_yes(std::exchange(asked[place].groups, 0));
  }
  return true;
}

bool HeldObjects::is_waiting() const {
  return !awaited_.empty() && std::ranges::any_of(questions_, [](const Question& each) {
    return each.holders.state() != QuorumState::met;
  });
}

std::vector<ObjectVersion> HeldObjects::take_held() {
  std::vector<ObjectVersion> held;
  for (Question& each : questions_) {
    const bool is_held = each.holders.state() == QuorumState::met;
    if (is_held || canary(Canary::moved_copies_are_dropped)) held.push_back(std::move(each.object));
  }
  sometimes(Sometimes::moved_page_was_held, !held.empty());
  clear();
  return held;
}

}  // namespace dynakv
