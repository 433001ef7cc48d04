// A program that keeps a copy of a bucket by its feed. The copy and the saved cursor survive a
// crash; the reader does not.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "dynakv/protocol/client/feed/feed_reader.h"
#include "dynakv/sim/plan/plan.h"

namespace dynakv {

/// What an application sees of an encoded object, as sorted text.
std::string shown_state_of(BytesView object, WallTime wall);

class FeedConsumer {
 public:
  using Continuation = std::function<void(const Body& outcome)>;
  struct Setup {
    int client = 0;
    FeedTerms terms;
    /// Zero: it polls instead of waiting for notices.
    WatchId watch{};
    std::function<void(int client, AnyOperation operation, Continuation then)> start;
  };

  /// It must outlive the simulation's last step.
  FeedConsumer(Simulation& simulation, Setup setup)
      : simulation_(simulation), setup_(std::move(setup)) {}

  /// Starts a reader at the saved cursor.
  void resume();
  void kill();
  /// Ends its wait for a notice.
  void wake();

  const Setup& setup() const { return setup_; }
  /// By the last batch of the present reader.
  bool is_caught_up() const { return is_caught_up_; }
  /// Only a notice ends its present wait.
  bool awaits_notice() const { return awaits_notice_; }
  const std::optional<FeedCursor>& saved_cursor() const { return saved_; }
  /// The encoded objects.
  const std::map<SimKey, Bytes>& copy() const { return copy_; }
  int reset_count() const { return reset_count_; }
  /// A key that has gone back in time since the last reset.
  const std::optional<SimKey>& went_back() const { return went_back_; }
  /// Why the last reader failed or waits.
  const std::string& trouble() const { return trouble_; }

  /// Called after a batch is applied. It may kill the consumer before the cursor is saved.
  std::function<void(const FeedBatch& batch)> on_applied;
  /// Called before the reader's gets start.
  std::function<void()> on_gets;

 private:
  void advance();
  void advance_after(Duration delay);
  void run(std::vector<AnyOperation> requests);
  void apply(const FeedBatch& batch);
  void check_order(const SimKey& key, BytesView before, BytesView after);
  Instant steady() { return simulation_.now_at(simulation_.host_of_client(setup_.client)).steady; }

  Simulation& simulation_;
  Setup setup_;
  std::unique_ptr<FeedReader> reader_;
  /// Changes with each kill, so that the events of an earlier reader are ignored.
  std::uint64_t run_ = 0;
  std::vector<Reply> replies_;
  std::size_t awaited_count_ = 0;
  bool is_waiting_ = false;
  bool awaits_notice_ = false;
  bool is_caught_up_ = false;
  std::optional<FeedCursor> saved_;
  std::map<SimKey, Bytes> copy_;
  /// The permanent values that a delivered state has replaced.
  std::map<SimKey, std::set<Dot>> replaced_;
  std::optional<SimKey> went_back_;
  int reset_count_ = 0;
  std::string trouble_;
};

}  // namespace dynakv
