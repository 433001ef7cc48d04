// What a reader knows of one member's journal, beyond the position in its cursor.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>

#include "dynakv/base/hash.h"
#include "dynakv/base/time.h"
#include "dynakv/protocol/client/feed/feed_cursor.h"
#include "dynakv/protocol/messages/client/feed_messages.h"

namespace dynakv {

/// The hash by which a reader tells keys apart.
Hash128 name_in_feed(bool is_item, BytesView key);

class FollowedMember {
 public:
  struct Entry {
    static constexpr std::size_t kOpen = SIZE_MAX;

    Hash128 name;
    Bytes key;
    std::uint64_t digest = 0;
    std::uint64_t kibibytes = 0;
    /// The offset after it.
    std::uint64_t end = 0;
    /// It is resolved once this number of the present reads are delivered.
    std::size_t resolved_by = kOpen;
    bool is_item = false;
  };

  /// Whether a page is to be requested now.
  bool is_due(Instant now) const { return entries.empty() && now >= retry_at_; }
  /// A slow member gets more time only while the reader has nothing else to do.
  Duration patience(bool is_idle) const;
  bool is_missing() const { return is_missing_; }
  /// Its last request has failed although it was connected.
  bool is_slow() const { return is_missing_ && patience_ >= kPatience; }
  bool is_recovering() const { return is_recovering_; }

  /// REQUIRES: `entries` is empty, and `position` is in the page's journal.
  /// Errors: cursor_expired; protocol for a malformed page.
  Status take(const FeedPage& page, FeedPosition& position);
  void note_failure(Instant now, ErrorCode code);
  /// The round has ended after this number of reads.
  void reopen_after(std::size_t read_count);
  /// Moves the position past the entries that these many reads resolve.
  void advance(std::size_t delivered, FeedPosition& position);

  /// Whether the position is at the end of its last page.
  bool is_read(const FeedPosition& position) const { return end_ && position.offset >= *end_; }
  /// The same for a page of this pass at which it was not recovering.
  bool has_passed(const FeedPosition& position) const {
    return passes_at_ && position.offset >= *passes_at_;
  }
  void begin_pass() { passes_at_.reset(); }
  /// Its next page must show what it has under a new layout.
  void forget_page() {
    end_.reset();
    owns_nothing_ = false;
    retry_at_ = {};
  }
  std::uint64_t bytes_after(const Entry& entry) const {
    return end_.value_or(entry.end) - entry.end;
  }

  /// Those that were received and that the position has not passed.
  std::deque<Entry> entries;

 private:
  static constexpr Duration kPatience = milliseconds(500);

  std::optional<std::uint64_t> end_;
  std::optional<std::uint64_t> passes_at_;
  Instant retry_at_;
  Duration patience_ = kPatience;
  bool is_missing_ = false;
  bool is_recovering_ = false;
  bool owns_nothing_ = false;
};

}  // namespace dynakv
