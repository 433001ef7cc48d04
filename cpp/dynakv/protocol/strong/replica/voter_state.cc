#include "dynakv/protocol/strong/replica/voter_state.h"

#include <algorithm>

#include "dynakv/base/byte_io.h"
#include "dynakv/domain/layout/next_layout.h"
#include "dynakv/protocol/messages/membership/hello_messages.h"
#include "dynakv/protocol/storage/store_keys.h"
#include "dynakv/protocol/strong/canary.h"
#include "dynakv/protocol/strong/replica/slot_gains.h"

namespace dynakv::strong {
namespace {

SlotSet read_slots(ByteReader& in) {
  const BytesView bits = in.string();
  SlotSet slots;
  if (!bits.empty() && bits.size() != kSlotCount / 8) in.refuse();
  for (std::size_t i = 0; in.ok() && i < bits.size() * 8; ++i) {
    slots[i] = (static_cast<unsigned char>(bits[i / 8]) >> (i % 8) & 1U) != 0;
  }
  return slots;
}

}  // namespace

Status VoterState::start(Now, Outbox&) {
  const auto record = uses_.store.get(Space::node_state, kVoterKey);
  if (!record) return fail(record.error());
  is_stored_ = record->has_value();
  if (is_stored_) {
    ByteReader in(**record);
    votes_since_ = in.fixed<std::uint64_t>();
    generation_min_ = in.fixed<std::uint64_t>();
    awaits_members_ = in.fixed<std::uint8_t>() != 0;
    if (!in.finished()) return fail(ErrorCode::corruption, "the voter record is malformed");
  }
  if (Status loaded = load_backlogs(); !loaded) return loaded;
  if (Status loaded = accepted_.load(); !loaded) return loaded;
  if (uses_.identity.was_moved()) {
    awaits_members_ = true;
    save();
  }
  remember_layout();
  review_members();
  follow();
  return uses_.promises.load();
}

Status VoterState::load_backlogs() {
  const auto records = uses_.store.scan(Space::node_state, kBacklogPrefix,
                                        end_of_prefix(kBacklogPrefix), kBucketCountMax + 1);
  if (!records) return fail(records.error());
  for (const auto& [key, record] : *records) {
    ByteReader in(record);
    Backlog& backlog = backlogs_[key.substr(kBacklogPrefix.size())];
    backlog.since = static_cast<LayoutVersion>(in.fixed<std::uint64_t>());
    backlog.to_copy = read_slots(in);
    backlog.lacking = read_slots(in);
    if (!in.finished())
      return fail(ErrorCode::corruption, "a record of slots to copy is malformed");
  }
  drop_finished();
  return {};
}

bool VoterState::is_renewed_in(const Layout& layout) const {
  const Member* self = layout.find(uses_.identity.id());
  return self != nullptr && self->life >= generation_min_;
}

bool VoterState::may_vote() const {
  return uses_.identity.is_past_checked() && !awaits_members_ && uses_.view.has_layout() &&
         (is_renewed_in(uses_.view.layout()) || canary(StrongCanary::lost_votes_need_no_layout));
}

bool VoterState::is_complete(BytesView keyspace, Slot slot) const {
  if (backlogs_.empty()) return true;
  const auto at = backlogs_.find(uses_.view.layout().listed_name_of(keyspace));
  return at == backlogs_.end() || !at->second.lacking[to_number(slot)];
}

SlotSet VoterState::lacking_slots(BytesView keyspace) const {
  if (!may_vote()) return SlotSet().set();
  const auto at = backlogs_.find(uses_.view.layout().listed_name_of(keyspace));
  return at == backlogs_.end() ? SlotSet() : at->second.lacking;
}

void VoterState::lose(BytesView keyspace, Slot slot) {
  const Layout& layout = uses_.view.layout();
  if (!uses_.view.ring().owns(uses_.identity.id(), slot, layout.copies_of(keyspace))) return;
  add(Bytes(layout.listed_name_of(keyspace)), SlotSet().set(to_number(slot)), {});
}

void VoterState::add(const Bytes& bucket, const SlotSet& lacking, const SlotSet& shrinking) {
  if (lacking.none() && shrinking.none()) return;
  Backlog& backlog = backlogs_[bucket];
  backlog.lacking |= lacking;
  backlog.to_copy |= lacking | shrinking;
  backlog.since = uses_.view.version();
  uses_.applied.forget(lacking, [&](BytesView keyspace) {
    return uses_.view.layout().listed_name_of(keyspace) == bucket;
  });
  unsaved_.insert(bucket);
  uses_.identity.set_strong_backlog(true);
  ++revision_;
}

void VoterState::note_copied(BytesView bucket, Slot slot) {
  const auto at = backlogs_.find(bucket);
  if (at == backlogs_.end()) return;
  at->second.to_copy.reset(to_number(slot));
  at->second.lacking.reset(to_number(slot));
  unsaved_.insert(at->first);
}

void VoterState::follow_identity() {
  if (!uses_.view.has_strong_buckets()) return;
  const Identity& identity = uses_.identity;
  votes_since_ = identity.votes_since();
  const Member* self = uses_.view.layout().find(identity.id());
  const bool was_renewed = self != nullptr && self->life >= votes_since_;
  if (!was_renewed && !identity.has_lost_only_unsynced()) {
    generation_min_ = votes_since_;
    lose_everything();
  }
  save();
}

void VoterState::lose_everything() {
  const Placement now{&uses_.view.layout(), &uses_.view.ring()};
  for (const auto& [name, bucket] : now.layout->buckets) {
    if (bucket.is_strong())
      add(name, slot_gains(now, now, uses_.identity.id(), name, false).held, {});
  }
}

void VoterState::follow_layout(const LayoutNews& news) {
  ++revision_;
  const Layout& layout = uses_.view.layout();
  accepted_.follow(layout);
  const Placement before{last_layout_ ? &*last_layout_ : nullptr, last_ring_.get()};
  const Placement after{&layout, &uses_.view.ring()};
  // A bucket that gets properties of its own keeps what it lacked under the defaults.
  const auto inherited = backlogs_;
  for (const auto& [name, backlog] : inherited) unsaved_.insert(name);
  backlogs_.clear();
  for (const auto& [name, bucket] : layout.buckets) {
    if (!bucket.is_strong()) continue;
    const bool is_emptied = news.cleared.contains(name);
    const SlotGains gains = slot_gains(before, after, uses_.identity.id(), name, is_emptied);
    const auto earlier = before.layout != nullptr && !is_emptied
                             ? inherited.find(before.layout->listed_name_of(name))
                             : inherited.end();
    if (earlier != inherited.end()) {
      const Backlog& was = earlier->second;
      backlogs_[name] = {was.to_copy & gains.held, was.lacking & gains.held, was.since};
      unsaved_.insert(name);
    }
    add(name, gains.lacking, gains.shrinking);
  }
  // Its former generation may have voted in buckets that it hears of only now.
  if (before.layout != nullptr && generation_min_ != 0 && !is_renewed_in(*before.layout)) {
    lose_everything();
  }
  remember_layout();
  drop_finished();
  review_members();
  if (awaits_members_) save();
  follow();
}

void VoterState::remember_layout() {
  if (!uses_.view.has_layout()) return;
  const Layout& layout = uses_.view.layout();
  last_layout_ = Layout{.version = layout.version,
                        .members = layout.members,
                        .buckets = layout.buckets,
                        .move = {.stage = layout.move.stage, .buckets = layout.move.buckets}};
  last_ring_ = uses_.view.shared_ring();
}

void VoterState::handle_peer_up(Now, const Hello& hello, Outbox&) {
  if (!awaits_members_) return;
  members_heard_.insert(hello.sender);
  review_members();
}

void VoterState::review_members() {
  if (!awaits_members_ || !uses_.view.has_layout()) return;
  awaits_members_ = std::ranges::any_of(uses_.view.layout().members, [this](const Member& member) {
    return member.id != uses_.identity.id() && !members_heard_.contains(member.id);
  });
  if (!awaits_members_) save();
}

void VoterState::drop_finished() {
  std::erase_if(backlogs_, [](const auto& each) { return each.second.to_copy.none(); });
  uses_.identity.set_strong_backlog(!backlogs_.empty());
}

void VoterState::save() {
  is_stored_ = is_stored_ || uses_.view.has_strong_buckets();
  if (!is_stored_) return;
  Bytes record;
  ByteWriter out(record);
  out.fixed(votes_since_);
  out.fixed(generation_min_);
  out.fixed(static_cast<std::uint8_t>(awaits_members_));
  uses_.store.put(Space::node_state, kVoterKey, record);
}

void VoterState::save_backlogs() {
  drop_finished();
  for (const Bytes& bucket : unsaved_) {
    const Bytes key = Bytes(kBacklogPrefix) + bucket;
    const auto at = backlogs_.find(bucket);
    if (at == backlogs_.end()) {
      uses_.store.erase(Space::node_state, key);
      continue;
    }
    Bytes record;
    ByteWriter out(record);
    out.fixed(to_number(at->second.since));
    out.string(bits_of(at->second.to_copy));
    out.string(bits_of(at->second.lacking));
    uses_.store.put(Space::node_state, key, record);
  }
  unsaved_.clear();
}

void VoterState::add_to(Counters& counters) const {
  std::uint64_t& slots = counters["strong_slots_to_copy"];
  for (const auto& [name, backlog] : backlogs_) slots += backlog.to_copy.count();
}

}  // namespace dynakv::strong
