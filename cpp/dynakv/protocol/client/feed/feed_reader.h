// Keeps a consumer in step with a bucket (docs/internals/feeds.md). It names its next requests and
// takes their outcomes; Python, HTTP and the simulator drive it.
//
// A round asks the members for pages of their journals, adds a page of the scan, and gets the keys.
//
// Invariant 1: a batch's cursor has passed only entries that it or an earlier batch has resolved.
// Invariant 2: a key has one get at a time, and its results are delivered in their order.
#pragma once

#include <deque>
#include <optional>
#include <variant>
#include <vector>

#include "dynakv/protocol/client/feed/feed_reads.h"

namespace dynakv {

inline constexpr std::size_t kFeedBatchBytesMax = std::size_t{32} << 20U;
inline constexpr std::uint32_t kFeedLimitMax = 10'000;

struct FeedTerms {
  Bytes bucket;
  /// A new cursor also delivers the keys that the bucket has.
  bool existing = true;
  /// Otherwise the reader ends once it has caught up, and fails after `timeout` without progress.
  bool follows = true;
  /// An expired cursor is replaced by a new one.
  bool restarts = false;
  /// The most changes in a batch, and the most gets in a round.
  std::uint32_t limit = 256;
  std::uint32_t round_keys = 1024;
  std::size_t remembered_keys = kFeedMemoryKeys;
  Duration timeout = seconds(5);
  /// The most requests in one step.
  std::size_t window = SIZE_MAX;
};

struct FeedBatch {
  /// The consumer's copy begins anew. Such a batch has no changes.
  bool is_reset = false;
  std::vector<FeedChange> changes;
  /// encode_cursor()
  Bytes cursor;
  bool is_caught_up = false;
  std::vector<NodeId> missing;
  std::vector<NodeId> gaps;
};

/// The driver waits for a notice of the journals (WatchWait::is_feed), or for this time.
struct FeedPause {
  /// Zero: no limit.
  Duration time;
  /// What the reader waits out.
  std::optional<Error> outage;
};

struct FeedEnd {};

using FeedStep = std::variant<std::vector<AnyOperation>, FeedBatch, FeedPause, FeedEnd>;

class FeedReader {
 public:
  FeedReader(FeedTerms terms, std::optional<FeedCursor> cursor);

  const FeedTerms& terms() const { return terms_; }
  /// For the batches of later rounds.
  void set_limit(std::uint32_t limit) { terms_.limit = limit; }
  /// After a step with requests, call take() first. After an error, the last batch's cursor stays
  /// valid. Errors: cursor_expired; invalid_argument without a feed; those of the requests.
  Result<FeedStep> next(Instant now, const Layout& layout);
  /// The outcomes, in the order of the requests. Of gets, the first few are enough.
  void take(Instant now, std::vector<Reply> replies);

 private:
  enum class Phase : std::uint8_t { before_pages, pages, before_gets, gets };

  /// Errors: cursor_expired, invalid_argument.
  Status follow(Instant now, const Layout& layout);
  void begin(Instant now, const Layout& layout);
  void ask_for_pages(Instant now);
  /// Removes the requests of one step from the front.
  std::vector<AnyOperation> window_of(std::vector<AnyOperation>& requests) const;
  void take_pages(Instant now, std::vector<Reply> replies);
  Status take_page(Instant now, const NodeId& id, Reply& reply);
  /// Ends the round of a new cursor that takes the ends of the journals.
  void end_start(Instant now);
  /// Makes the batches of a round whose gets have succeeded.
  void end_round(Instant now);
  void count_pass();
  void add_batch(std::vector<FeedChange> changes, bool is_caught_up);
  bool is_read(const NodeId& id, const FollowedMember& member) const;
  std::size_t missing_count() const;
  OperationOptions read_options() const;
  /// The reader cannot get on for this reason.
  void note_outage(Instant now, Error error);

  FeedTerms terms_;
  std::optional<FeedCursor> cursor_;
  BucketProperties properties_;
  FeedReads::Members members_;
  std::optional<FeedScan> scan_;
  FeedReads reads_;
  /// FeedReads::choose()
  std::vector<std::size_t> scan_counts_;
  Phase phase_ = Phase::before_pages;
  /// The members whose pages are awaited. The requests of the scan follow theirs.
  std::vector<NodeId> asked_;
  /// Those of these requests that no step has had yet, and the outcomes of the others.
  std::vector<AnyOperation> unsent_;
  std::vector<Reply> pages_;
  /// A new cursor waits for slow members until then.
  std::optional<Instant> starts_by_;
  /// The passes in a row that have read every member to its end.
  int pass_count_ = 0;
  /// A member has a later layout than the client.
  bool is_behind_ = false;
  bool was_idle_ = true;
  std::optional<Instant> outage_since_;
  std::optional<Error> failure_;
  /// The batches and the pause that come before the next round.
  std::deque<FeedStep> ready_;
  /// Of the last batch.
  std::optional<std::pair<Bytes, bool>> reported_;
};

}  // namespace dynakv
