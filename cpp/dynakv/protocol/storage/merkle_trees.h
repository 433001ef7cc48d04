// The Merkle trees over this node's objects: one for each slot and N, changed in the same step as
// the objects (DESIGN §7).
//
// Buckets may differ in N, so two nodes may share only some of a slot's objects: those of buckets
// with an N that makes both of them owners. Trees are kept apart by N for that.
//
// The trees live in memory. A start loads those that a SlotJournal has saved, and reads the others
// from the objects, a few at a time. A tree that has become too small for its slot stays in use
// while a larger one is read beside it; loaded trees are verified in the same way, slowly.
//
// Invariant 1: once a slot has been read, its digests equal those of the stored objects, the
// pending batch in view. Invariant 2: a key whose context and siblings are equal on two nodes has
// equal digests there, whatever time it is (B20).
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>

#include "dynakv/base/flat_map.h"
#include "dynakv/base/result.h"
#include "dynakv/domain/object/key_ref.h"
#include "dynakv/domain/object/merkle_tree.h"
#include "dynakv/protocol/routing/cluster_view.h"
#include "dynakv/protocol/storage/incomplete_slots.h"
#include "dynakv/protocol/storage/slot_journal.h"
#include "dynakv/protocol/storage/store.h"
#include "dynakv/protocol/storage/store_keys.h"

namespace dynakv {

/// Which objects two nodes both own.
class SharedObjects {
 public:
  /// REQUIRES: `view` has a layout, and outlives this.
  SharedObjects(const ClusterView& view, const NodeId& one, const NodeId& other);

  /// Those of buckets with at least this N; more than any N when the slot is not shared.
  int n_min(Slot slot) const;
  /// The nodes have nothing in common.
  bool is_empty() const;

 private:
  const Ring& ring_;
  std::optional<std::uint16_t> one_;
  std::optional<std::uint16_t> other_;
};

class MerkleTrees final : private SlotJournal::Summaries {
 public:
  MerkleTrees(Store& store, const ClusterView& view, const SummaryOptions& options)
      : store_(store), view_(view), journal_({store, kTreesPrefix, options}, *this) {}

  /// See SlotJournal::load(). If any tree was saved, this takes the place of begin_reading().
  Status load(std::uint64_t previous_run, std::uint64_t run);
  SlotJournal& journal() { return journal_; }

  /// Begins to read all objects. Before the first call, no trees are kept; later ones do nothing.
  /// REQUIRES: the view has a layout.
  void begin_reading();
  /// Buckets are held by other numbers of owners than before, so their objects belong to others of
  /// the trees.
  void read_all_anew();
  /// All slots have been read; only then may trees be compared.
  bool is_complete() const { return is_read() && to_be_remade_.empty(); }
  /// All slots have been read once, but some are to be read anew.
  bool is_read() const { return has_begun_ && !reading_; }
  /// Reads on, up to the limit. Returns the slot in which it met damage, if any.
  std::optional<Slot> read_some(ScanLimit limit);
  /// The slot's trees may be wrong: an object changed of which they are not told how it was.
  void read_anew(Slot slot) {
    if (!has_begun_) return;
    doubt(slot);
    to_be_remade_.insert(slot);
    growth_.reset();
  }
  /// Some trees have too few leaves. They are right, but a difference costs more to find.
  bool can_grow() const { return is_complete() && crowded_.any(); }
  /// Some loaded trees have not been compared with the objects yet.
  bool can_verify() const { return is_complete() && unverified_.any(); }
  /// Reads on for new trees of a crowded or else an unverified slot, up to the limit. Returns the
  /// slot if its old trees turned out wrong. REQUIRES: can_grow() or can_verify().
  std::optional<Slot> grow_some(ScanLimit limit);
  /// Something in the slot cannot be read, although the trees may still count it.
  void doubt(Slot slot) {
    doubtful_.insert(slot);
    journal_.invalidate(slot);
  }

  /// Whether note_change() wants to hear of this object.
  bool follows(Slot slot, BytesView store_key) const;
  /// A change in the slot will soon be noted; the processor fetches its trees meanwhile.
  void expect(Slot slot) const;
  /// An object was stored or erased: its digests (digest_of_object()) before and after.
  void note_change(const KeyRef& key, const Hash128& before, const Hash128& after);

  /// The range, or the leaf that it is in.
  TokenRange no_finer_than_leaves(TokenRange range, const SharedObjects& shared) const;
  /// REQUIRES: the range is no_finer_than_leaves().
  Hash128 digest_of(TokenRange range, const SharedObjects& shared) const;
  /// Whether every object that the slot's trees count is there and can be read, by all that is
  /// known.
  bool is_sure(Slot slot) const;
  SlotSet sure_slots() const;
  /// The digest of a slot, if it is sure.
  std::optional<std::uint64_t> sure_digest_of(Slot slot, const SharedObjects& shared) const;
  /// By N, of all objects of the slot: of those Ns that have any, and only if the slot is sure.
  std::map<int, Hash128> sure_digests_of(Slot slot) const;
  /// The slot's leaves in the smallest of the shared trees, as a power of two.
  int leaf_bits(Slot slot, const SharedObjects& shared) const;

  struct Visited {
    BytesView bucket;
    BytesView key;
    BytesView object;
    ObjectMark mark;
    BytesView store_key;
  };
  /// Visits the shared objects of a range, which is a slot or a part of one, in the order of their
  /// store keys, until the visitor returns false. `part` restricts the store keys.
  /// Errors: corruption, storage.
  Status visit(TokenRange range, const SharedObjects& shared,
               const std::function<bool(const Visited&)>& visitor, const LeafPart& part = {}) const;

  std::uint64_t object_count() const;

 private:
  /// Slots are kept in pages, so that few objects take little memory and many take few bytes each.
  static constexpr std::size_t kSlotsPerPage = 16;
  using Page = std::array<SlotTree, kSlotsPerPage>;
  /// Null where there was no object yet. Each write looks for its tree here, so it is no map.
  using Pages = std::array<std::unique_ptr<Page>, kSlotCount / kSlotsPerPage>;

  /// The slots that are being read.
  struct Reading {
    /// The first store key that was not read yet.
    Bytes next;
    std::uint32_t end = 0;
    /// By N: the tree that got the last object.
    std::map<int, const SlotTree*> last;
  };
  /// The larger trees of a crowded slot, by N. They count the objects before `next`.
  struct Growth {
    Slot slot{};
    Bytes next;
    std::map<int, SlotTree> trees;
  };

  // summary := (n:u8 tree)*
  // change  := n:u8 token_high:u32 count_change:u8 (1 added, 2 removed) difference:2*u64
  bool is_known(Slot slot) const override { return is_sure(slot); }
  void write_summary(Slot slot, ByteWriter& out) const override;
  void read_summary(Slot slot, ByteReader& in) override;
  void replay(Slot slot, ByteReader& change) override;
  void append_change(int n, Token token, const Hash128& before, const Hash128& after);

  /// Begins to read the first run of consecutive slots in to_be_remade_.
  void begin_remaking();
  /// Puts the trees of growth_ into use. Returns whether the old ones were right.
  bool finish_growth();
  SlotTree& tree_of(int n, Slot slot);
  [[gnu::noinline]] static void make(std::unique_ptr<Page>& page);
  const SlotTree* find(const Pages& pages, Slot slot) const;
  void add(const ObjectKeyParts& parts, BytesView object);
  /// By N: empty trees, with leaves for as many objects as the slot has.
  std::map<int, SlotTree> new_trees_for(Slot slot) const;
  void replace_trees(Slot slot, std::map<int, SlotTree> trees);

  Store& store_;
  const ClusterView& view_;
  bool has_begun_ = false;
  /// By N.
  FlatMap<int, Pages> pages_;
  std::optional<Reading> reading_;
  /// Slots whose trees should be made anew.
  std::set<Slot> to_be_remade_;
  SlotSet crowded_;
  /// Goes round the slots, so that each crowded one has its turn.
  std::size_t grow_at_ = 0;
  std::optional<Growth> growth_;
  /// Slots whose trees may not fit what can be read.
  std::set<Slot> doubtful_;
  SlotSet unverified_;
  SlotJournal journal_;
};

}  // namespace dynakv
