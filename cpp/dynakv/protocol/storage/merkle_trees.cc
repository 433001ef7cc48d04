#include "dynakv/protocol/storage/merkle_trees.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "dynakv/base/buffered_writer.h"
#include "dynakv/base/prefetch.h"
#include "dynakv/domain/object/object_format.h"
#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/config/sometimes.h"
#include "dynakv/protocol/messages/client/context_scope.h"
#include "dynakv/protocol/storage/store_keys.h"
#include "dynakv/protocol/storage/store_scan.h"

namespace dynakv {
namespace {

/// What one scan of a range returns.
constexpr ScanLimit kVisitChunk{32, 1u << 20};

// The kinds of changes in the journal.
constexpr std::uint8_t kEntryChanged = 0;
constexpr std::uint8_t kEntryAdded = 1;
constexpr std::uint8_t kEntryRemoved = 2;

ObjectMark mark_of(const KeyRef& key, const Hash128& object) {
  return {static_cast<std::uint32_t>(context_scope(key)), object.low};
}

/// Equal objects of two keys must not cancel each other out, so an entry depends on this as well.
std::uint64_t tree_name_of(const KeyRef& key) { return key.key_hash ^ key.bucket_hash; }

/// What an object of this digest adds to its slot's tree; zero for none.
Hash128 entry_of(std::uint64_t name, const Hash128& object) {
  if (object == Hash128{}) return {};
  const std::uint64_t high = hash64_of_pair(name, object.high);
  return {high, object.low + high};
}

/// A tree is made for at most this many entries, or sixteen times what its predecessor was made
/// for.
constexpr std::size_t kFirstTreeEntriesMax = 16'384;
constexpr int kTreeGrowthBits = 4;

/// All items of a collection have one token, so more leaves would not divide them. A crowded tree
/// with an empty leaf has few tokens.
bool needs_more_leaves(const SlotTree& tree, Slot slot) {
  if (!tree.is_crowded()) return false;
  const int bits = tree.leaf_bits();
  for (std::uint32_t i = 0; i < std::uint32_t{1} << bits; ++i) {
    if (tree.digest_of(range_of(slot).part(bits, i)) == Hash128{}) return false;
  }
  return true;
}

void note_crowded(const ClusterView& view, const KeyRef& key, const SlotTree& tree,
                  SlotSet& crowded) {
  const std::size_t slot = to_number(key.slot());
  if (crowded[slot] || view.layout().properties_of(key.bucket).is_single_partition) return;
  crowded[slot] = needs_more_leaves(tree, key.slot());
}

SlotTree successor_of(const SlotTree& tree, Slot slot) {
  const std::size_t made_for = SlotTree::kEntriesPerLeaf << tree.leaf_bits();
  if (tree.is_crowded() && !needs_more_leaves(tree, slot)) return SlotTree::for_entries(made_for);
  return SlotTree::for_entries(
      std::min(tree.count(), std::max(kFirstTreeEntriesMax, made_for << kTreeGrowthBits)));
}

void apply_change(SlotTree& tree, Token token, const Hash128& before, const Hash128& after) {
  if (before == Hash128{}) return tree.add(token, after);
  if (after == Hash128{}) return tree.remove(token, before);
  tree.change(token, before, after);
}

}  // namespace

SharedObjects::SharedObjects(const ClusterView& view, const NodeId& one, const NodeId& other)
    : ring_(view.ring()), one_(ring_.index_of(one)), other_(ring_.index_of(other)) {}

int SharedObjects::n_min(Slot slot) const {
  if (is_empty()) return std::numeric_limits<int>::max();
  return std::max(ring_.place_of(*one_, slot), ring_.place_of(*other_, slot));
}

bool SharedObjects::is_empty() const { return !one_ || !other_; }

void MerkleTrees::begin_reading() {
  if (std::exchange(has_begun_, true)) return;
  reading_ = Reading{begin_of_slot(0), kSlotCount};
}

void MerkleTrees::read_all_anew() {
  if (!has_begun_) return;
  pages_ = {};
  to_be_remade_.clear();
  crowded_.reset();
  growth_.reset();
  doubtful_.clear();
  unverified_.reset();
  journal_.invalidate_all();
  reading_ = Reading{begin_of_slot(0), kSlotCount};
}

Status MerkleTrees::load(std::uint64_t previous_run, std::uint64_t run) {
  if (Status loaded = journal_.load(previous_run, run); !loaded) return loaded;
  has_begun_ = journal_.saved().any();
  if (!has_begun_) {
    pages_ = {};
    return {};
  }
  for (std::size_t number = 0; number < kSlotCount; ++number) {
    const auto slot = static_cast<Slot>(number);
    if (!journal_.saved()[number]) read_anew(slot);
    for (const auto& [n, pages] : pages_) {
      const SlotTree* tree = find(pages, slot);
      if (tree != nullptr && tree->count() > 0) unverified_.set(number);
      if (tree != nullptr && needs_more_leaves(*tree, slot)) crowded_.set(number);
    }
  }
  // A node that restarts often would otherwise always verify the same slots.
  grow_at_ = run % kSlotCount;
  if (!to_be_remade_.empty()) begin_remaking();
  return {};
}

void MerkleTrees::write_summary(Slot slot, ByteWriter& out) const {
  for (const auto& [n, pages] : pages_) {
    const SlotTree* tree = find(pages, slot);
    if (tree == nullptr || tree->count() == 0) continue;
    out.fixed(static_cast<std::uint8_t>(n));
    tree->write(out);
  }
}

void MerkleTrees::read_summary(Slot slot, ByteReader& in) {
  while (!in.at_end()) {
    const int n = in.fixed<std::uint8_t>();
    tree_of(n, slot) = SlotTree::read(in);
  }
}

void MerkleTrees::append_change(int n, Token token, const Hash128& before, const Hash128& after) {
  if (before == after) return;
  Bytes change;
  BufferedWriter out(&change);
  out.fixed(static_cast<std::uint8_t>(n));
  out.fixed(static_cast<std::uint32_t>(to_number(token) >> 32));
  out.fixed(before == Hash128{} ? kEntryAdded : after == Hash128{} ? kEntryRemoved : kEntryChanged);
  out.fixed(before.high ^ after.high);
  out.fixed(before.low ^ after.low);
  out.flush();
  journal_.append(slot_of(token), change);
}

void MerkleTrees::replay(Slot slot, ByteReader& change) {
  SlotTree& tree = tree_of(change.fixed<std::uint8_t>(), slot);
  const auto token = static_cast<Token>(std::uint64_t{change.fixed<std::uint32_t>()} << 32);
  const auto kind = change.fixed<std::uint8_t>();
  const Hash128 difference{change.fixed<std::uint64_t>(), change.fixed<std::uint64_t>()};
  if (kind == kEntryAdded) return tree.add(token, difference);
  if (kind == kEntryRemoved) return tree.remove(token, difference);
  tree.change(token, {}, difference);
}

SlotTree& MerkleTrees::tree_of(int n, Slot slot) {
  const std::uint16_t number = to_number(slot);
  std::unique_ptr<Page>& page = pages_[n][number / kSlotsPerPage];
  if (!page) make(page);
  return (*page)[number % kSlotsPerPage];
}

void MerkleTrees::make(std::unique_ptr<Page>& page) { page = std::make_unique<Page>(); }

const SlotTree* MerkleTrees::find(const Pages& pages, Slot slot) const {
  const std::uint16_t number = to_number(slot);
  const std::unique_ptr<Page>& page = pages[number / kSlotsPerPage];
  return page ? &(*page)[number % kSlotsPerPage] : nullptr;
}

std::map<int, SlotTree> MerkleTrees::new_trees_for(Slot slot) const {
  std::map<int, SlotTree> trees;
  for (const auto& [n, pages] : pages_) {
    if (const SlotTree* tree = find(pages, slot)) trees[n] = successor_of(*tree, slot);
  }
  return trees;
}

void MerkleTrees::replace_trees(Slot slot, std::map<int, SlotTree> trees) {
  crowded_[to_number(slot)] = std::any_of(trees.begin(), trees.end(), [slot](const auto& each) {
    return needs_more_leaves(each.second, slot);
  });
  for (auto& [n, tree] : trees) tree_of(n, slot) = std::move(tree);
  unverified_.reset(to_number(slot));
}

std::optional<Slot> MerkleTrees::grow_some(ScanLimit limit) {
  if (!growth_) {
    const SlotSet& due = crowded_.any() ? crowded_ : unverified_;
    while (!due[grow_at_]) grow_at_ = (grow_at_ + 1) % kSlotCount;
    const auto slot = static_cast<Slot>(grow_at_);
    growth_ = Growth{slot, begin_of_slot(to_number(slot)), new_trees_for(slot)};
  }
  const Slot slot = growth_->slot;
  const Bytes end = begin_of_slot(to_number(slot) + 1u);
  const auto records = store_.scan(Space::objects, growth_->next, end, limit);
  if (!records) {
    read_anew(slot);  // which goes round damage, and reports it
    return std::nullopt;
  }
  for (const auto& [store_key, object] : *records) {
    const auto parts = parse_object_key(store_key);
    if (!parts) continue;
    const KeyRef key(parts->bucket, parts->key);
    SlotTree& tree = growth_->trees[view_.layout().copies_of(key.bucket)];
    tree.add(key.token, entry_of(tree_name_of(key), digest_of_object(object)));
  }
  if (!records->has_more()) return finish_growth() ? std::nullopt : std::optional(slot);
  growth_->next = records->next();
  store_.read_ahead(reads_of_ranges({{growth_->next, end}}, limit));
  return std::nullopt;
}

bool MerkleTrees::finish_growth() {
  const Slot slot = growth_->slot;
  const std::map<int, Hash128> before = sure_digests_of(slot);
  if (crowded_[to_number(slot)]) journal_.offer(slot);
  replace_trees(slot, std::exchange(growth_, std::nullopt)->trees);
  if (sure_digests_of(slot) == before) return true;
  journal_.invalidate(slot);
  journal_.offer(slot);
  return false;
}

void MerkleTrees::begin_remaking() {
  const std::uint32_t first = to_number(*to_be_remade_.begin());
  std::uint32_t end = first;
  for (; end < kSlotCount && to_be_remade_.erase(static_cast<Slot>(end)) != 0; ++end) {
    replace_trees(static_cast<Slot>(end), new_trees_for(static_cast<Slot>(end)));
    doubtful_.erase(static_cast<Slot>(end));
  }
  reading_ = Reading{begin_of_slot(first), end};
}

std::optional<Slot> MerkleTrees::read_some(ScanLimit limit) {
  if (!reading_ && !to_be_remade_.empty()) begin_remaking();
  if (!reading_) return std::nullopt;
  const ScanStart start{.first = reading_->next, .slot_end = reading_->end};
  auto scanned = scan_round_damage(store_, start, limit);
  if (!scanned) return std::nullopt;  // the store serves no more
  for (const auto& [store_key, object] : scanned->records) {
    if (const auto parts = parse_object_key(store_key)) add(*parts, object);
  }
  reading_->next = std::move(scanned->next);
  const std::uint32_t behind = slot_of_place(reading_->next);
  const std::uint32_t finished = scanned->is_last ? reading_->end : std::min(behind, reading_->end);
  for (std::uint32_t slot = slot_of_place(start.first); slot < finished; ++slot) {
    journal_.offer(static_cast<Slot>(slot));
  }
  if (finished == reading_->end) {
    reading_.reset();
  } else {
    store_.read_ahead(reads_of_ranges({{reading_->next, begin_of_slot(reading_->end)}}, limit));
  }
  if (!scanned->has_damage) return std::nullopt;
  const auto damaged = static_cast<Slot>(behind - 1);
  doubt(damaged);
  return damaged;
}

void MerkleTrees::add(const ObjectKeyParts& parts, BytesView object) {
  const KeyRef key(parts.bucket, parts.key);
  const int n = view_.layout().copies_of(parts.bucket);
  SlotTree& tree = tree_of(n, parts.slot);
  // Slots are about equally full. Without this guess, a start would read a large store twice.
  const SlotTree* last = std::exchange(reading_->last[n], &tree);
  if (tree.count() == 0 && last != nullptr && last->count() > SlotTree::kEntriesPerLeafMax) {
    tree = successor_of(*last, parts.slot);
  }
  tree.add(key.token, entry_of(tree_name_of(key), digest_of_object(object)));
  if (tree.is_crowded()) note_crowded(view_, key, tree, crowded_);
}

bool MerkleTrees::follows(Slot slot, BytesView store_key) const {
  if (!has_begun_) return false;
  // What is still to be read is read as it is then.
  const bool is_unread = reading_ && store_key >= reading_->next && to_number(slot) < reading_->end;
  return !is_unread;
}

void MerkleTrees::expect(Slot slot) const {
  for (const auto& [n, pages] : pages_) {
    if (const SlotTree* tree = find(pages, slot)) prefetch(tree, sizeof(SlotTree));
  }
}

void MerkleTrees::note_change(const KeyRef& key, const Hash128& before, const Hash128& after) {
  if (canary(Canary::trees_miss_changes)) return;
  const int n = view_.layout().copies_of(key.bucket);
  SlotTree& tree = tree_of(n, key.slot());
  const std::uint64_t name = tree_name_of(key);
  const Hash128 old_entry = entry_of(name, before);
  const Hash128 new_entry = entry_of(name, after);
  apply_change(tree, key.token, old_entry, new_entry);
  if (tree.is_crowded()) note_crowded(view_, key, tree, crowded_);
  if (journal_.saved()[to_number(key.slot())]) append_change(n, key.token, old_entry, new_entry);
  if (growth_ && growth_->slot == key.slot() && object_key(key) < growth_->next) {
    apply_change(growth_->trees[n], key.token, old_entry, new_entry);
  }
}

Hash128 MerkleTrees::digest_of(TokenRange range, const SharedObjects& shared) const {
  const Slot first = slot_of(range.first());
  const Slot last = slot_of(range.last());
  Hash128 digest;
  for (const auto& [n, pages] : pages_) {
    const std::size_t last_page = to_number(last) / kSlotsPerPage;
    for (std::size_t page = to_number(first) / kSlotsPerPage; page <= last_page; ++page) {
      for (std::size_t i = 0; pages[page] && i < kSlotsPerPage; ++i) {
        const SlotTree& tree = (*pages[page])[i];
        const auto slot = static_cast<Slot>(page * kSlotsPerPage + i);
        if (slot < first || slot > last || tree.count() == 0) continue;
        if (n < shared.n_min(slot)) continue;
        digest ^= range.depth() <= kSlotBits ? tree.digest() : tree.digest_of(range);
      }
    }
  }
  return digest;
}

std::optional<std::uint64_t> MerkleTrees::sure_digest_of(Slot slot,
                                                         const SharedObjects& shared) const {
  if (!is_sure(slot)) return std::nullopt;
  const int n_min = shared.n_min(slot);
  Hash128 digest;
  for (const auto& [n, pages] : pages_) {
    const SlotTree* tree = n >= n_min ? find(pages, slot) : nullptr;
    if (tree != nullptr) digest ^= tree->digest();
  }
  return digest.low;
}

std::map<int, Hash128> MerkleTrees::sure_digests_of(Slot slot) const {
  std::map<int, Hash128> digests;
  if (!is_sure(slot)) return digests;
  for (const auto& [n, pages] : pages_) {
    const SlotTree* tree = find(pages, slot);
    if (tree != nullptr && tree->count() != 0) digests[n] = tree->digest();
  }
  return digests;
}

bool MerkleTrees::is_sure(Slot slot) const {
  const bool is_unread = reading_ && to_number(slot) < reading_->end &&
                         to_number(slot) >= slot_of_place(reading_->next);
  return has_begun_ && !is_unread && !doubtful_.contains(slot);
}

SlotSet MerkleTrees::sure_slots() const {
  if (!has_begun_) return {};
  SlotSet sure;
  sure.set();
  for (const Slot slot : doubtful_) sure.reset(to_number(slot));
  if (!reading_) return sure;
  for (std::uint32_t slot = slot_of_place(reading_->next); slot < reading_->end; ++slot) {
    sure.reset(slot);
  }
  return sure;
}

TokenRange MerkleTrees::no_finer_than_leaves(TokenRange range, const SharedObjects& shared) const {
  const int finer = range.depth() - kSlotBits;
  if (finer <= 0) return range;
  return range.outer(std::max(0, finer - leaf_bits(slot_of(range.first()), shared)));
}

int MerkleTrees::leaf_bits(Slot slot, const SharedObjects& shared) const {
  int bits = kLeafBitsMax;
  bool has_any = false;
  for (const auto& [n, pages] : pages_) {
    const SlotTree* tree = find(pages, slot);
    if (tree == nullptr || tree->count() == 0 || n < shared.n_min(slot)) continue;
    bits = std::min(bits, tree->leaf_bits());
    has_any = true;
  }
  return has_any ? bits : 0;
}

Status MerkleTrees::visit(TokenRange range, const SharedObjects& shared,
                          const std::function<bool(const Visited&)>& visitor,
                          const LeafPart& part) const {
  const Slot slot = slot_of(range.first());
  const int n_min = shared.n_min(slot);
  Bytes end = begin_of_slot(to_number(slot) + 1u);
  if (!part.last.empty()) end = std::min(end, part.last);
  Bytes next = std::max(begin_of_slot(to_number(slot)), part.first);
  while (!next.empty() && next < end) {
    const auto records = store_.scan(Space::objects, next, end, kVisitChunk);
    if (!records) return fail(records.error());
    const bool has_more = records->has_more();
    next = has_more ? records->next() : Bytes{};
    for (const auto& [store_key, object] : *records) {
      const auto parts = parse_object_key(store_key);
      if (!parts) return fail(ErrorCode::corruption, "an object record has a malformed key");
      const KeyRef key(parts->bucket, parts->key);
      if (!range.contains(key.token)) {
        // A bucket's objects lie in the order of their tokens: goes straight to the range, or
        // behind it.
        const Token to = key.token < range.first() ? range.first() : range_of(slot).last();
        Bytes place = object_place(parts->bucket, to);
        if (!has_more || place <= store_key) continue;
        next = std::move(place);
        break;
      }
      if (view_.layout().copies_of(parts->bucket) < n_min) {
        if (!has_more || !is_item_keyspace(parts->bucket)) continue;
        next = end_of_bucket(parts->bucket, slot);  // a collection may have millions of items
        break;
      }
      const ObjectMark mark = mark_of(key, digest_of_object(object));
      if (!visitor({parts->bucket, parts->key, object, mark, store_key})) return {};
    }
  }
  return {};
}

std::uint64_t MerkleTrees::object_count() const {
  std::uint64_t count = 0;
  for (const auto& [n, pages] : pages_) {
    for (const std::unique_ptr<Page>& page : pages) {
      if (!page) continue;
      for (const SlotTree& tree : *page) count += tree.count();
    }
  }
  return count;
}

}  // namespace dynakv
