// Lists the keys and items that a bucket had before a cursor began, in an order that can be resumed
// after each of them.
#pragma once

#include <deque>
#include <vector>

#include "dynakv/protocol/client/client_operations.h"
#include "dynakv/protocol/client/feed/feed_cursor.h"
#include "dynakv/protocol/machine/outbox.h"

namespace dynakv {

class FeedScan {
 public:
  struct Found {
    enum class Kind : std::uint8_t {
      key,
      item,
      /// The items of a strong collection from `key` on. Only a range read finds them all.
      collection,
      /// Only moves the position.
      mark,
    };
    Kind kind = Kind::mark;
    Bytes key;
    /// The position once it is delivered.
    ScanPosition after;
  };

  FeedScan(BytesView bucket, const BucketProperties& properties, const ScanPosition& from);

  /// The requests that are needed before found() begins with a key or a mark.
  std::vector<AnyOperation> requests(const OperationOptions& options) const;
  /// Takes the outcomes of requests(). Errors: the first that they have; it can be asked again.
  Status take(std::span<Reply> replies);

  /// The caller removes from the front what it has delivered.
  std::deque<Found>& found() { return found_; }

 private:
  void take_page(ScanReply& page);
  /// What replaces a collection.
  std::vector<Found> items_of(const Found& collection, const ItemRangeReply& page) const;

  Bytes bucket_;
  bool is_strong_;
  bool has_collections_;
  /// Where the next page of the scan begins.
  ScanPosition next_;
  std::deque<Found> found_;
};

}  // namespace dynakv
