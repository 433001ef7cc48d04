// The objects of this node: reads and writes of one key's object, with recent ones in memory.
//
// Every apply is read, join, write (DESIGN §4); the memory makes the read cheap where writes repeat
// (PERFORMANCE §2.2). It holds encoded objects, so it serves digests and replies without decoding.
// A large object that has no room there leaves its version, which is enough for most puts.
//
// Invariant 1: what is in memory equals what the store, its pending batch in view, would answer.
// Invariant 2: after a read error in a slot, no more writes use the slot's actor: the object that
// cannot be read may hold an event of this node (B1). Invariant 3: a copy that is damaged answers
// with an error (I20), its slot is incomplete until Recovery has fetched it from the other owners,
// and whatever comes for its key takes its place.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "dynakv/base/hash.h"
#include "dynakv/base/result.h"
#include "dynakv/base/types.h"
#include "dynakv/domain/object/context.h"
#include "dynakv/domain/object/expired_values.h"
#include "dynakv/domain/object/key_ref.h"
#include "dynakv/domain/object/object.h"
#include "dynakv/domain/object/object_format.h"
#include "dynakv/protocol/config/options.h"
#include "dynakv/protocol/storage/actor_table.h"
#include "dynakv/protocol/storage/bucket_census.h"
#include "dynakv/protocol/storage/change_journals.h"
#include "dynakv/protocol/storage/incomplete_slots.h"
#include "dynakv/protocol/storage/index_table.h"
#include "dynakv/protocol/storage/merkle_trees.h"
#include "dynakv/protocol/storage/recent_objects.h"
#include "dynakv/protocol/storage/recent_writes.h"
#include "dynakv/protocol/storage/store.h"
#include "dynakv/protocol/storage/tombstone_slots.h"
#include "dynakv/protocol/storage/version_map.h"

namespace dynakv {

class ObjectTable {
 public:
  struct Needs {
    Store& store;
    ActorTable& actors;
    IncompleteSlots& incomplete;
    MerkleTrees& trees;
    TombstoneSlots& tombstones;
    const ObjectTableOptions& options;
    const SummaryOptions& summaries;
    /// Needed only for layouts with indexes.
    JsonParser parse_json = nullptr;
  };
  explicit ObjectTable(const Needs& needs);

  /// The object in its byte form; empty when the key was never written.
  /// Errors: corruption, storage.
  Result<Bytes> load_encoded(const KeyRef& key);
  /// digest_of_object() it. Errors: as load_encoded().
  Result<Hash128> digest(const KeyRef& key);

  /// Stores an object, which is also given in its byte form, with the current step.
  void save(const KeyRef& key, const ObjectOutline& object, BytesView encoded) {
    Place place = find(key);
    save(place, object, encoded);
  }

  // To change an object: find() it, view() and perhaps decode() it, and save() it in its place.

  /// Where a key's object is. Valid until another key is looked for, or this one is saved.
  struct Place {
    const KeyRef& key;
    BytesView store_key;
    /// Null when the object is not in memory.
    RecentObject* recent = nullptr;
    /// What view() has read from the store.
    Bytes read;
  };
  Place find(const KeyRef& key);
  Place find(const KeyRef&&) = delete;
  /// As load_encoded(), but without a copy. Valid as long as the place.
  Result<BytesView> view(Place& place);
  /// The object that view() has returned; one without context and siblings when the key was never
  /// written, or when its copy is damaged. Only then is it certain to be of `kind`.
  /// Errors: storage.
  Result<Object> decode(const KeyRef& key, ObjectKind kind, const Result<BytesView>& stored);
  void save(Place& place, const ObjectOutline& object, BytesView encoded) {
    save(place, {object, encoded, Demand::soon});
  }

  bool has_version_of(const KeyRef& key) const { return versions_.contains(key); }
  /// The object without its value, if only that is in memory. It can stand for what view() would
  /// read where a write replaces the value, unless an index needs the old one.
  std::optional<SimpleObject> version_of(const KeyRef& key) const;
  /// Whether the version alone shows that an incoming object takes the stored one's place.
  bool replaces_version(const KeyRef& key, const ObjectOutline& incoming) const;

  /// Forgets the key with the current step, as if it had never been written. REQUIRES: nothing that
  /// its object kept away can come back (Reaper).
  void erase(const KeyRef& key);

  /// The same where the stored object has just been read: it need not be read again.
  void erase(const KeyRef& key, BytesView stored);

  /// The same of a copy that cannot be read, and may have been newer than what its key may forget:
  /// the slot is incomplete from now on.
  void erase_damaged(const KeyRef& key) {
    lose(key.slot());
    erase(key);
  }

  /// Joins an encoded object that another node sent into this node's copy, with the current step:
  /// replica puts, hints that come home, repairs and recovered objects all go through here. Returns
  /// the context of the copy afterwards.
  /// `kind` is the bucket's (domain/object/object_kinds.h). Errors: corruption, storage, disk_full.
  Result<Context> merge(const KeyRef& key, ObjectKind kind, BytesView encoded) {
    return merge(key, kind, encoded, Demand::soon);
  }
  /// The same for one of many objects that nobody has asked for: it takes no room in memory.
  Result<Context> merge_cold(const KeyRef& key, ObjectKind kind, BytesView encoded) {
    return merge(key, kind, encoded, Demand::rare);
  }

  /// A merge that meets a stub makes stubs by this rule.
  void set_stub_rule(const FreeingRule& rule) { stub_rule_ = rule; }
  /// See ObjectOutline::needs_new_format(); in this run.
  bool needs_new_format() const { return needs_new_format_; }

  /// Whether the disk has space for merging this object (space_rule.h). Errors: disk_full.
  Status check_space(const KeyRef& key, ObjectKind kind, BytesView encoded);

  /// Receives what is merged into strong buckets, whose records have rules of their own.
  using StrongMerge = std::function<Status(const KeyRef& key, BytesView encoded)>;
  void set_strong_merge(StrongMerge merge) { strong_merge_ = std::move(merge); }

  /// Receives the key of each object that is stored, by any route. Erasures are not reported: they
  /// remove only what no reader sees here. Nor is a strong tombstone that replaces nothing.
  using SaveObserver = std::function<void(const KeyRef& key)>;
  void set_save_observer(SaveObserver observer) { save_observer_ = std::move(observer); }
  /// The same changes go into these journals; null while no bucket has a feed.
  void set_journals(ChangeJournals* journals) { journals_ = journals; }
  ChangeJournals* journals() const { return journals_; }
  /// For a change that no reader sees.
  void save_unobserved(const KeyRef& key, const ObjectOutline& object, BytesView encoded) {
    SaveObserver observer = std::exchange(save_observer_, nullptr);
    Place place = find(key);
    save_unjournaled(place, object, encoded);
    save_observer_ = std::move(observer);
  }
  /// For a change that leaves the value as it is.
  void save_unjournaled(Place& place, const ObjectOutline& object, BytesView encoded) {
    ChangeJournals* journals = std::exchange(journals_, nullptr);
    save(place, object, encoded);
    journals_ = journals;
  }

  /// The object, if it is in memory: null says nothing. Valid until another one is read or saved.
  /// For ReadNeed::version, only the result's context and digest may be used.
  RecentObject* recent(const KeyRef& key, ReadNeed need = ReadNeed::values) {
    RecentObject* object = recent_.find(key);
    return object != nullptr || need == ReadNeed::values ? object : recent_version(key);
  }
  /// The same, and if the store need not wait for the disk, it is read into memory first.
  RecentObject* at_hand(const KeyRef& key, ReadNeed need = ReadNeed::values) {
    return look_for(key, need).recent;
  }
  /// The same, with the reason where there is none.
  Whereabouts look_for(const KeyRef& key, ReadNeed need);
  /// A request is answered from this result of recent().
  void note_hit(RecentObject& object) {
    object.note_use();
    hit_count_ += object.take_prefetch() ? 0 : 1;
  }
  /// Caches an object for the get that follows a scan. REQUIRES: the store has just returned it.
  void note_scanned(const KeyRef& key, BytesView encoded);
  std::uint64_t hit_count() const { return hit_count_; }
  /// Absent keys do not count, since no cache holds them.
  std::uint64_t miss_count() const { return miss_count_; }
  /// These will soon be read. Lookups that are made together wait for memory together.
  void expect(std::span<const KeyRef> keys);
  /// An object of the slot will soon be saved.
  void expect_change(Slot slot) const {
    actors_.expect(slot);
    trees_.expect(slot);
    census_.expect(slot);
  }
  /// Whether merge() of this object would wait for the disk.
  bool merge_needs_disk(const KeyRef& key, BytesView encoded);

  /// A scan met something in the slot that it cannot read.
  void note_damage(Slot slot);
  /// An object of the slot is damaged, and other owners may have it: Recovery fetches it again.
  void lose(Slot slot);
  /// This object cannot be read, and was not fetched either: no other owner had it.
  bool is_given_up(const KeyRef& key);
  /// The slot is complete again. What a scan still cannot read there is an old version of an object
  /// in a damaged file, or nobody else had it: scans begin no recovery any more, only lose() does.
  void note_recovered(Slot slot);

  /// The store shows no object of these buckets any more: discards what is in memory.
  void forget(const std::set<Bytes, std::less<>>& buckets);

  const Store& store() const { return store_; }

  BucketCensus& census() { return census_; }
  IndexTable& indexes() { return indexes_; }
  /// merge() notes the writes of other coordinators there. It is emptied whenever data is lost
  /// here, so that no retry takes a lost write for a replaced one.
  RecentWrites& recent_writes() { return recent_writes_; }

 private:
  enum class Demand : std::uint8_t { soon, rare };

  struct NewObject {
    const ObjectOutline& outline;
    BytesView encoded;
    Demand demand = Demand::soon;
  };

  RecentObject* recent_version(const KeyRef& key);
  /// A read has met damage.
  void meet_damage(const KeyRef& key, BytesView store_key);
  [[gnu::noinline]] Result<BytesView> read(Place& place);
  void save(Place& place, const NewObject& object);
  /// Keeps the object in memory, or else its version; never both.
  void remember(Place& place, BytesView encoded, const Hash128& digest);
  Result<Context> merge(const KeyRef& key, ObjectKind kind, BytesView encoded, Demand demand);
  /// `last` is the object's last sibling.
  void note_writes(const NewObject& incoming, const SiblingView& last, BytesView stored);
  /// The rest of merge(), where the incoming object cannot simply take the stored one's place.
  Result<Context> join(Place& place, ObjectKind kind, const Result<BytesView>& stored,
                       const NewObject& incoming);
  bool can_be_scanned(Slot slot);
  /// Tells the indexes of an object that is about to be stored, or erased (empty).
  [[gnu::noinline]] void index_change(const Place& place, BytesView encoded);
  /// Tells the census of an object that is about to be stored, or erased (empty).
  void count_change(const Place& place, BytesView encoded);
  /// Errors: corruption, storage.
  Result<ObjectShape> stored_shape(const Place& place);
  /// Whether this is a strong tombstone in an empty place, as a read of an absent key stores.
  bool is_mere_barrier(const Place& place, const ObjectOutline& object);
  /// Tells the trees of an object that is about to be stored, or erased (empty). Returns its
  /// digest, or zero when the trees do not follow it.
  Hash128 note_change(const Place& place, BytesView encoded);
  /// The same where the trees follow it, and the old object is not in memory.
  [[gnu::noinline]] Hash128 note_change_of_stored(const Place& place, BytesView encoded);

  Store& store_;
  ActorTable& actors_;
  IncompleteSlots& incomplete_;
  MerkleTrees& trees_;
  TombstoneSlots& tombstones_;
  RecentObjects recent_;
  VersionMap versions_;
  BucketCensus census_;
  IndexTable indexes_;
  RecentWrites recent_writes_;
  StrongMerge strong_merge_;
  SaveObserver save_observer_;
  ChangeJournals* journals_ = nullptr;
  Bytes store_key_;
  /// Slots that a scan made incomplete, and those that it could not read after a recovery either.
  SlotSet damaged_;
  SlotSet given_up_;
  /// Objects that cannot be read, by store key. True: the recovery that the first read of them
  /// began has ended without them.
  std::map<Bytes, bool, std::less<>> unreadable_;
  /// What was last read from the store and is not in memory, because it is absent or too large.
  Bytes last_read_key_;
  Hash128 last_digest_;
  ObjectShape last_shape_;
  FreeingRule stub_rule_;
  bool needs_new_format_ = false;
  std::uint64_t hit_count_ = 0;
  std::uint64_t miss_count_ = 0;
};

}  // namespace dynakv
