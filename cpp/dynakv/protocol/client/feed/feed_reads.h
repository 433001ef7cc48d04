// The gets of one round of a feed: which keys they read, and what they have found.
//
// Invariant: an entry is resolved only by a get that began after the entry was received, or by an
// earlier one that found the entry's own object.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "dynakv/protocol/client/feed/feed_memory.h"
#include "dynakv/protocol/client/feed/feed_scan.h"
#include "dynakv/protocol/client/feed/followed_member.h"
#include "dynakv/protocol/messages/client/get_reply.h"

namespace dynakv {

struct FeedChange {
  bool is_item = false;
  /// Of an item, its item_key().
  Bytes key;
  GetReply reply;
};

class FeedReads {
 public:
  using Members = std::map<NodeId, FollowedMember>;

  FeedReads(std::size_t count_max, std::size_t remembered_count)
      : count_max_(count_max), memory_(remembered_count) {}

  /// Chooses the keys, and marks the entries that they resolve. Returns, for each of the first
  /// things that the scan has found, how many reads resolve it.
  std::vector<std::size_t> choose(Members& members, const std::deque<FeedScan::Found>& scanned);
  /// The next of the gets that have not succeeded yet.
  std::vector<AnyOperation> requests(BytesView bucket, const OperationOptions& options) const;
  /// Takes the outcomes of requests(). If the objects are larger than their entries have said, the
  /// round may lose its remaining reads. Errors: the gravest that they have.
  Status take(std::span<Reply> replies);

  std::size_t size() const { return reads_.size(); }
  /// Nothing if the consumer has this state already. REQUIRES: requests() is empty, and each index
  /// is taken once.
  std::optional<FeedChange> take_change(std::size_t index);

 private:
  struct Read {
    Hash128 name;
    FeedChange change;
    bool is_done = false;
  };

  bool is_full(std::size_t count_max) const;
  /// Returns how many reads resolve the key.
  std::size_t add(const Hash128& name, bool is_item, BytesView key, std::uint64_t kibibytes);
  /// False if the entry needs a read of its own.
  bool resolve_without_read(FollowedMember::Entry& entry) const;

  std::size_t count_max_;
  FeedMemory memory_;
  std::vector<Read> reads_;
  /// For each of them, how many reads end with it.
  std::map<Hash128, std::size_t> counts_;
  std::uint64_t kibibytes_ = 0;
  std::uint64_t received_bytes_ = 0;
  /// The most gets at a time. It grows while the objects are small.
  std::size_t step_size_ = 4;
};

}  // namespace dynakv
