#include "dynakv/adapters/rocksdb/memtable/rocksdb_memtable.h"

#include <cstddef>
#include <utility>

#include "dynakv/adapters/rocksdb/memtable/rocksdb_entry_index.h"
#include "dynakv/adapters/rocksdb/memtable/rocksdb_slot_lists.h"

namespace dynakv {
namespace {

thread_local std::span<const BytesView> announced_keys;

/// RocksDB ends an iterator with `delete`, or only calls its destructor where it has offered an
/// arena. Its public headers have no way to allocate there. So an iterator owns its memory.
class SlotCursor : public rocksdb::MemTableRep::Iterator {
 public:
  /// `memory` is where it lives; null when that is somebody else's.
  SlotCursor(const SlotLists& lists, std::byte* memory) : lists_(lists), memory_(memory) {}
  ~SlotCursor() override {
    // It is in use until this returns, so it goes with the thread's next iterator, or the thread.
    thread_local std::unique_ptr<std::byte[]> last_ended;
    last_ended = std::move(memory_);
  }
  static void operator delete(void*) {}

  bool Valid() const override { return entry_ != nullptr; }
  const char* key() const override { return entry_; }
  void Next() override { entry_ = lists_.after(entry_); }
  void Prev() override { entry_ = lists_.last_before(EntryKey::of_entry(entry_)); }
  void Seek(const rocksdb::Slice& tagged, const char* entry) override {
    entry_ = lists_.first_not_before(key_of(tagged, entry));
  }
  void SeekForPrev(const rocksdb::Slice& tagged, const char* entry) override {
    const EntryKey wanted = key_of(tagged, entry);
    entry_ = lists_.first_not_before(wanted);
    if (!Valid() || wanted < EntryKey::of_entry(entry_)) entry_ = lists_.last_before(wanted);
  }
  void SeekToFirst() override { entry_ = lists_.first(); }
  void SeekToLast() override { entry_ = lists_.last(); }

 protected:
  static EntryKey key_of(const rocksdb::Slice& tagged, const char* entry) {
    return entry != nullptr ? EntryKey::of_entry(entry)
                            : EntryKey::of_tagged({tagged.data(), tagged.size()});
  }

  const SlotLists& lists_;
  std::unique_ptr<std::byte[]> memory_;
  const char* entry_ = nullptr;
};

/// Of a get, which wants no entry of another key, and mostly only one.
class KeyCursor final : public SlotCursor {
 public:
  KeyCursor(const SlotLists& lists, const EntryIndex& index)
      : SlotCursor(lists, nullptr), index_(index) {}

  void Seek(const rocksdb::Slice& tagged, const char* entry) override {
    const EntryKey wanted = key_of(tagged, entry);
    const std::optional<const char*> found = index_.find(wanted);
    entry_ = found ? *found : lists_.first_not_before(wanted);
  }
  /// What the index found may not be linked yet.
  void Next() override {
    entry_ = lists_.after(lists_.first_not_before(EntryKey::of_entry(entry_)));
  }

 private:
  const EntryIndex& index_;
};

class SlotMemtable final : public rocksdb::MemTableRep {
 public:
  SlotMemtable(rocksdb::Allocator* allocator, std::size_t bytes)
      : MemTableRep(allocator), index_(bytes / kUsualEntryBytes) {}

  rocksdb::KeyHandle Allocate(std::size_t bytes, char** entry) override {
    const std::size_t height = lists_.draw_height();
    char* memory = nullptr;
    MemTableRep::Allocate(SlotLists::overhead_of(height) + bytes, &memory);
    return *entry = SlotLists::place_in(memory, height);
  }
  void Insert(rocksdb::KeyHandle entry) override {
    if (announced_keys.size() > 1) index_.expect_inserts(std::exchange(announced_keys, {}));
    lists_.insert(static_cast<const char*>(entry));
    index_.insert(static_cast<const char*>(entry));
  }

  bool Contains(const char* entry) const override {
    const EntryKey wanted = EntryKey::of_entry(entry);
    const char* found = lists_.first_not_before(wanted);
    return found != nullptr && !(wanted < EntryKey::of_entry(found));
  }

  /// Only RocksDB's own Get() can read a LookupKey. It asks for an iterator, which it never ends:
  /// that one lives on this stack.
  void Get(const rocksdb::LookupKey& key, void* state, bool (*visit)(void*, const char*)) override {
    alignas(KeyCursor) std::byte room[sizeof(KeyCursor)];
    room_for_get_ = room;
    MemTableRep::Get(key, state, visit);
    room_for_get_ = nullptr;
  }
  Iterator* GetIterator(rocksdb::Arena*) override {
    if (std::byte* room = std::exchange(room_for_get_, nullptr)) {
      return ::new (room) KeyCursor(lists_, index_);
    }
    auto* memory = new std::byte[sizeof(SlotCursor)];
    return ::new (memory) SlotCursor(lists_, memory);
  }

  /// The index, and the heads and queues of the lists, do not count: they would fill a small
  /// memtable. One of 64 MiB has up to 7 MiB of them.
  std::size_t ApproximateMemoryUsage() override { return 0; }

 private:
  static inline thread_local std::byte* room_for_get_ = nullptr;
  SlotLists lists_;
  EntryIndex index_;
};

class SlotMemtableFactory final : public rocksdb::MemTableRepFactory {
 public:
  explicit SlotMemtableFactory(std::size_t bytes) : bytes_(bytes) {}

  const char* Name() const override { return "SlotMemtableFactory"; }

  using MemTableRepFactory::CreateMemTableRep;
  rocksdb::MemTableRep* CreateMemTableRep(const rocksdb::MemTableRep::KeyComparator&,
                                          rocksdb::Allocator* allocator,
                                          const rocksdb::SliceTransform*,
                                          rocksdb::Logger*) override {
    return new SlotMemtable(allocator, bytes_);
  }

 private:
  const std::size_t bytes_;
};

}  // namespace

AnnouncedKeys::AnnouncedKeys(std::span<const BytesView> keys) { announced_keys = keys; }

AnnouncedKeys::~AnnouncedKeys() { announced_keys = {}; }

std::shared_ptr<rocksdb::MemTableRepFactory> new_slot_memtable_factory(std::size_t bytes) {
  return std::make_shared<SlotMemtableFactory>(bytes);
}

}  // namespace dynakv
