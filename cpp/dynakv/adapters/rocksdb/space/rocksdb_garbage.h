// Estimates how much of a column family is garbage: replaced values and deletion markers.
//
// RocksDB's own estimates count records or whole levels, so they miss a large value under a small
// tombstone. The node knows the size of its live records, and every byte that was written and did
// not add to them is garbage until a compaction drops it. All sizes here are uncompressed.
//
// Threads: one.
#pragma once

#include <cstdint>
#include <optional>

namespace dynakv {

class RocksDbGarbage {
 public:
  /// Both are of one instant.
  struct Sample {
    std::uint64_t live_bytes = 0;
    /// Since the store was opened.
    std::uint64_t written_bytes = 0;
  };
  struct Circumstances {
    /// Little has changed in the last seconds.
    bool is_settled = false;
    bool is_short_of_space = false;
    /// The garbage that RocksDB's own compactions leave in the upper levels under load.
    std::uint64_t usual_bytes = 0;
    /// Unless 0: the reserve is running out, and this amount of garbage is worth a pass.
    std::uint64_t urgent_bytes = 0;
    /// Of the tables that snapshots share. A pass would rewrite them without freeing them.
    std::uint64_t shared_bytes = 0;
  };

  /// `stored_bytes`: of all tables and memtables. Returns by how much the live bytes changed.
  std::uint64_t note(const std::optional<Sample>& sample, std::uint64_t stored_bytes);
  /// A compaction of everything begins, and has succeeded. An error in the node's count of live
  /// bytes therefore causes at most one.
  void note_pass_begun() { bytes_since_pass_ = 0; }
  void note_pass_ended();

  std::uint64_t bytes() const { return static_cast<std::uint64_t>(bytes_); }
  /// Of the last sample.
  std::optional<std::uint64_t> live_bytes() const {
    return last_ ? std::optional(last_->live_bytes) : std::nullopt;
  }
  bool is_worth_a_pass(const Circumstances& circumstances) const;

 private:
  std::optional<Sample> last_;
  std::int64_t bytes_ = 0;
  std::int64_t bytes_since_pass_ = 0;
};

}  // namespace dynakv
