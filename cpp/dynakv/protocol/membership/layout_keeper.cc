#include "dynakv/protocol/membership/layout_keeper.h"

#include <algorithm>
#include <memory>
#include <set>
#include <utility>

#include "dynakv/domain/layout/bucket_clears.h"
#include "dynakv/domain/layout/layout_difference.h"
#include "dynakv/domain/layout/quorum_changes.h"
#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/membership/contacts.h"
#include "dynakv/protocol/messages/membership/layout_messages.h"
#include "dynakv/protocol/storage/store_keys.h"

namespace dynakv {
namespace {

/// For a layout that both ends a move and removes dead members (dead_members.h): a place in the
/// group of owners that was not read does not make a replica complete (rule 11).
void note_newly_read_slots(const Ring& before, const ClusterView& view, Identity& identity) {
  const auto self = before.index_of(identity.id());
  if (!self) return;
  for (const int n : view.layout().copy_counts()) {
    for (std::size_t i = 0; i < kSlotCount; ++i) {
      const auto slot = static_cast<Slot>(i);
      const bool was_read = std::ranges::count(before.owners(slot, n), *self) != 0;
      if (!was_read && view.ring().owns(identity.id(), slot, n)) identity.incomplete().add(slot);
    }
  }
}

/// A member's zone is the one in the layout, whatever its configuration says.
void follow_own_zone(const Layout& layout, const NodeId& self, ClusterView& view) {
  if (const Member* member = layout.find(self)) view.set_home(member->zone);
}

}  // namespace

Status LayoutKeeper::start(Now, Outbox&) {
  auto stored = store_.get(Space::node_state, kLayoutKey);
  if (!stored) return fail(stored.error());
  if (!stored->has_value()) return {};
  auto layout = decode_layout(**stored);
  if (!layout) return fail(layout.error());
  follow_own_zone(*layout, identity_.id(), view_);
  view_.adopt(std::move(*layout), options_.ring_source);
  return {};
}

LayoutKeeper::CopiesByBucket LayoutKeeper::copies_in(const Layout& layout) const {
  CopiesByBucket copies;
  for (const auto& [name, bucket] : layout.buckets) {
    const int now = layout.copies_of(name);
    // Where no move has begun since, a bucket with another N is new, and has no keys yet.
    const bool may_have_keys = view_.has_layout() && (layout.move.begun_from >= view_.version() ||
                                                      view_.layout().is_resizing(name));
    copies[name] = {may_have_keys ? view_.layout().copies_of(name) : now, now};
  }
  return copies;
}

void LayoutKeeper::keep(Layout layout) {
  store_.put(Space::node_state, kLayoutKey, encode_layout(layout));
  const LayoutVersion begun_from = layout.move.begun_from;
  const bool is_current = view_.has_layout() && view_.version() >= begun_from;
  const std::shared_ptr<const Ring> before = is_current ? view_.shared_ring() : nullptr;
  const CopiesByBucket copies = copies_in(layout);
  const bool cuts_move_short = is_current && begun_from == view_.version() &&
                               view_.layout().move.stage != MoveStage::settled &&
                               layout.move.stage == MoveStage::settled;
  if (view_.has_layout()) {
    has_new_quorums_ = has_new_quorums_ || may_have_other_quorums(view_.layout(), layout);
    if (must_catch_up(view_.layout(), layout) && !canary(Canary::owners_never_catch_up)) {
      identity_.incomplete().catch_up_all();
      begins_catch_up_ = true;
    }
    for (const Bytes& bucket : emptied_between(view_.layout(), layout)) {
      cleared_.insert({bucket, item_keyspace_of(bucket)});
    }
    for (const Member& member : view_.layout().members) {
      if (layout.find(member.id) == nullptr) left_.push_back(member.id);
    }
  }
  has_new_quorums_ = has_new_quorums_ || !view_.has_layout();
  follow_own_zone(layout, identity_.id(), view_);
  const bool is_moved = view_.adopt(std::move(layout), options_.ring_source);
  if (is_moved && to_number(begun_from) != 0) note_gained_slots(before.get(), copies);
  if (cuts_move_short) note_newly_read_slots(*before, view_, identity_);
  has_new_places_ = is_moved || has_new_places_;
  has_new_copies_ =
      has_new_copies_ || std::any_of(copies.begin(), copies.end(), [](const auto& each) {
        return each.second.before != each.second.now;
      });
  is_adopted_ = true;
}

void LayoutKeeper::note_gained_slots(const Ring* before, const CopiesByBucket& copies) {
  const Ring& ring = view_.ring();
  const auto self = ring.index_of(identity_.id());
  if (!self) return;
  const auto self_before = before == nullptr ? std::nullopt : before->index_of(identity_.id());
  std::map<Copies, SlotSet> kept;
  for (const auto& [bucket, each] : copies) kept.try_emplace(each);
  SlotSet gained;
  for (std::size_t i = 0; i < kSlotCount; ++i) {
    const auto slot = static_cast<Slot>(i);
    const int place = ring.place_of(*self, slot);
    const int place_before = self_before ? before->place_of(*self_before, slot) : kReplicasMax + 1;
    for (auto& [each, slots] : kept) {
      if (place <= each.now) (each.before < place_before ? gained : slots).set(i);
    }
  }
  if (canary(Canary::gained_slot_is_complete)) return;
  SlotsByBucket kept_by_bucket;
  for (const auto& [bucket, each] : copies) kept_by_bucket[bucket] = kept.at(each);
  identity_.incomplete().gain(gained, std::move(kept_by_bucket));
}

std::optional<LayoutNews> LayoutKeeper::take_adopted() {
  if (!std::exchange(is_adopted_, false)) return std::nullopt;
  return LayoutNews{view_,
                    std::exchange(has_new_places_, false),
                    std::exchange(has_new_copies_, false),
                    std::exchange(left_, {}),
                    std::exchange(cleared_, {}),
                    std::exchange(has_new_quorums_, false),
                    std::exchange(begins_catch_up_, false)};
}

Status LayoutKeeper::adopt(const Layout& layout) {
  if (view_.has_layout()) {
    // Its buckets may have changed since.
    if (view_.layout().cluster == layout.cluster) return {};
    // The cluster's ID depends on the quorums, which the configuration need not state.
    const std::string differing = difference_at_restart(view_.layout(), layout);
    const bool has_same_nodes =
        to_number(view_.layout().move.begun_from) != 0 ||
        std::ranges::equal(view_.layout().members, layout.members, {}, &Member::id, &Member::id);
    if (differing.empty() && has_same_nodes) return {};
    return fail(ErrorCode::invalid_argument,
                "the node '" + options_.name + "' already belongs to another cluster" +
                    (differing.empty() ? "" : ": " + differing) +
                    "; start it with its original configuration, or with an empty data directory");
  }
  const Member* self = layout.find(identity_.id());
  if (self == nullptr || self->name != options_.name) {
    return fail(ErrorCode::invalid_argument,
                "the layout has no member '" + options_.name + "' with this node's ID");
  }
  keep(layout);
  return {};
}

bool LayoutKeeper::learn(BytesView encoded) {
  auto layout = decode_layout(encoded);
  if (!layout) return false;
  const bool is_newer = view_.has_layout() ? layout->cluster == view_.layout().cluster &&
                                                 layout->version > view_.version()
                                           : true;
  const Member* self = layout->find(identity_.id());
  const Member* namesake = layout->find_by_name(options_.name);
  // A name that has another id belongs to that; and nobody joins a cluster without being told to.
  const bool is_clash = namesake != self;
  const bool may_join = self != nullptr || view_.has_layout() || !options_.contact_points.empty();
  if (!is_newer || is_clash || !may_join) return false;
  // Only a restored snapshot is this old. Nothing says any more which of its buckets were dropped.
  if (self != nullptr && view_.has_member(identity_.id()) &&
      view_.version() < layout->clears.pruned_until && !options_.accept_backup) {
    identity_.note_outdated();
    return false;
  }
  ++learned_count_;
  keep(std::move(*layout));
  return true;
}

void LayoutKeeper::handle_message(Now now, const NodeId& from, Message&& message, Outbox& out) {
  dispatch(*this, now, {from, message}, out);
}

void LayoutKeeper::handle_message(Now now, const Origin& from, const LayoutRequest& request,
                                  Outbox& out) {
  tell(now, from, request, out);
}

void LayoutKeeper::tell(Now now, const Origin& who, const LayoutRequest& request,
                        Outbox& out) const {
  LayoutReply reply{.time_ms = now.wall.milliseconds};
  if (view_.has_layout()) {
    reply.is_agreed = request.agreed == view_.digest();
    reply.reap_epoch = view_.reap_epoch();
  }
  if (view_.has_layout() && !reply.is_agreed) {
    Layout told = reachable_layout();
    if (request.known >= view_.version()) {
      told.assignment = {};
      told.move = {};
    }
    reply.layout = encode_layout(told);
  }
  out.answer(who, std::move(reply));
}

Layout LayoutKeeper::reachable_layout() const {
  Layout layout = view_.layout();
  for (Member& member : layout.members) {
    member.address = member.id == identity_.id() && !options_.address.empty()
                         ? options_.address
                         : address_of(membership_, member);
  }
  return layout;
}

void LayoutKeeper::add_to(Counters& counters) const {
  counters["layouts_learned"] += learned_count_;
}

}  // namespace dynakv
