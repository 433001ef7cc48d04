// A store in memory whose damage a test chooses.
#pragma once

#include <utility>
#include <vector>

#include "dynakv/adapters/memory/memory_store.h"

namespace dynakv {

/// Cannot scan over a record whose value is "damaged".
class DamagedStore final : public MemoryStore {
 public:
  DamagedStore() = default;
  explicit DamagedStore(const MemoryStore& sound) : MemoryStore(sound) {}

  Result<ScanResult> scan(Space space, BytesView first, BytesView last, ScanLimit limit) override {
    if (++scan_count == failing_scan) return fail(ErrorCode::storage, "only this time");
    auto records = MemoryStore::scan(space, first, last, limit);
    for (const auto& [key, value] : *records) {
      if (value == "damaged") return fail(ErrorCode::corruption, "damaged");
    }
    return records;
  }

  int scan_count = 0;
  /// The scan with this number fails, whatever it meets. The first one is 1.
  int failing_scan = 0;
};

}  // namespace dynakv
