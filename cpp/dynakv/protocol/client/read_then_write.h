// The read that precedes an overwrite or a delete, and the further rounds of a delete.
//
// A request can end before its deadline: it is cancelled, or its connection breaks and a second
// attempt succeeds. No deadline stops the first attempt then, but a context cannot cover a later
// write. So in a bucket that writes by context, the client reads the context to replace.
//
//   write --begin_read()--> get --end_read()--> write --try_next_round()--> write that reads again
//
// Invariant: while is_reading(), the operation's step is the get, and the write waits here.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "dynakv/protocol/client/client_operations.h"
#include "dynakv/protocol/machine/outbox.h"
#include "dynakv/protocol/messages/client/write_reply.h"

namespace dynakv {

/// How often a delete reads and removes the values that others write meanwhile.
inline constexpr std::uint8_t kDeleteRoundsMax = 16;

class ReadThenWrite {
 public:
  /// What the read has found.
  struct Found {
    Context context;
    /// Only owners were counted.
    bool is_strict = false;
  };

  bool is_reading() const { return write_ != nullptr; }
  /// Null unless is_reading().
  const WriteOperation* waiting_write() const { return write_.get(); }

  /// The write goes on without the first read, should that fail.
  void make_optional() { write_deadline_.emplace(); }
  bool is_optional() const { return write_deadline_.has_value(); }
  /// The deadline of the first step. An optional read has half of the time.
  Instant first_deadline(Instant now, Duration timeout) {
    if (!is_optional()) return now + timeout;
    write_deadline_ = now + timeout;
    return now + timeout / 2;
  }

  /// Replaces the step with a get of the context. REQUIRES: it is an overwrite of that bucket.
  void begin_read(AnyOperation& step, const BucketProperties& bucket);
  /// Replaces that get with the write. Returns the write's deadline, if the read had its own.
  std::optional<Instant> end_read(AnyOperation& step, const Found& found, std::uint64_t scope);
  /// False if the last read counted fallbacks, or was skipped.
  bool has_read_strictly() const { return is_strict_; }

  /// Makes a delete that has read first read again, if a healthy cluster reports survivors. A
  /// conditional write between the read and the delete would otherwise undo it (I44).
  bool try_next_round(WriteOperation& write, const WriteReply& reply);
  bool has_finished_round() const { return last_round_ != nullptr; }
  /// Turns the outcome of the last round into that of the delete.
  void conclude(const AnyOperation& step, Reply::Outcome& outcome);

 private:
  std::unique_ptr<WriteOperation> write_;
  std::optional<Instant> write_deadline_;
  /// The reply to a delete that has begun another round. It stands if that round fails.
  std::unique_ptr<WriteReply> last_round_;
  /// How many reads have preceded this delete.
  std::uint8_t delete_round_ = 0;
  bool is_strict_ = true;
};

}  // namespace dynakv
