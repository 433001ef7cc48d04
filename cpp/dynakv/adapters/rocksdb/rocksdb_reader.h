// What RocksDbStore wrote, read without changing anything: no lock, no log of its own, no repair.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "dynakv/protocol/storage/store.h"

namespace dynakv {

class RocksDbReader {
 public:
  /// Shows the directory as it is now; a node that runs in it goes on, and is not followed.
  /// Errors: invalid_argument (no store was ever there), corruption (also if the WAL or the
  /// manifest is cut short), storage, version_mismatch.
  static Result<std::unique_ptr<RocksDbReader>> open(const std::string& directory);
  /// Earlier releases wrote checkpoints without a RocksDbMark, which RocksDbStore refuses. Checks
  /// such a directory and adds the mark; leaves any other directory unchanged. Errors: as for open.
  static Status adopt_checkpoint(const std::string& directory);
  ~RocksDbReader();

  /// Errors: corruption, storage.
  Result<std::optional<Bytes>> get(Space space, BytesView key);
  /// Up to `count_max` records from `first` on, in the order of their keys. The record that
  /// reaches `bytes_max` is the last. Errors: as for get.
  Result<std::vector<std::pair<Bytes, Bytes>>> scan(Space space, BytesView first,
                                                    std::size_t count_max, std::size_t bytes_max);

 private:
  struct Parts;
  explicit RocksDbReader(std::unique_ptr<Parts> parts);

  std::unique_ptr<Parts> parts_;
};

}  // namespace dynakv
