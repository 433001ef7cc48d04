// The step contract (DESIGN §3): what is released, and when.
#include "dynakv/protocol/core/step_runner.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <vector>

#include "dynakv/adapters/memory/memory_store.h"
#include "dynakv/protocol/messages/client/error_reply.h"
#include "dynakv/protocol/messages/client/get_reply.h"
#include "dynakv/protocol/messages/client/get_request.h"
#include "dynakv/protocol/messages/client/multi_get_messages.h"
#include "dynakv/protocol/messages/client/write_reply.h"
#include "dynakv/protocol/messages/client/write_request.h"
#include "dynakv/protocol/messages/repair/reap_messages.h"
#include "dynakv/protocol/messages/repair/recovery_messages.h"
#include "dynakv/protocol/messages/replication/replica_messages.h"
#include "dynakv/protocol/storage/store_keys.h"

namespace dynakv {
namespace {

/// A store in memory that finds no room, or fails, when it is told to.
class ScriptedStore final : public DurableStore {
 public:
  Result<std::optional<Bytes>> get(Space space, BytesView key) override {
    return memory_.get(space, key);
  }
  void put(Space space, BytesView key, BytesView value) override { memory_.put(space, key, value); }
  void erase(Space space, BytesView key) override { memory_.erase(space, key); }
  Result<ScanResult> scan(Space space, BytesView first, BytesView last, ScanLimit limit) override {
    return memory_.scan(space, first, last, limit);
  }
  bool read_ahead(ReadAhead) override {
    has_reads_ = has_slow_scans;
    return has_slow_scans;
  }
  bool has_reads() const override { return has_reads_; }
  void finish_reads() override { has_reads_ = false; }
  bool is_on_disk() const override { return true; }
  bool is_slow(BytesView) override {
    ++slow_questions;
    return has_slow_objects;
  }
  StoreCondition condition() const override { return StoreCondition::healthy; }
  bool has_pending() const override { return memory_.has_pending(); }
  Status write_step() override { return write_error ? fail(*write_error) : memory_.write_step(); }
  Status sync() override { return sync_error ? Status(fail(*sync_error)) : Status{}; }

  std::optional<Error> write_error;
  std::optional<Error> sync_error;
  /// Whether scans are worth a wait.
  bool has_slow_scans = false;
  bool has_slow_objects = false;
  int slow_questions = 0;

 private:
  MemoryStore memory_;
  bool has_reads_ = false;
};

const Error kNoRoom{ErrorCode::disk_full, "no room"};
const Error kBroken{ErrorCode::storage, "broken"};
const NodeId kClient{7, 7};

/// A node that is its own whole cluster: every write of it is acknowledged after its own step.
class StepRunnerTest : public ::testing::Test {
 protected:
  using Ids = std::vector<std::uint64_t>;

  void begin(bool effects_wait_for_sync = true) {
    NodeCoreOptions options;
    options.name = "n0";
    options.address = "n0:1";
    options.effects_wait_for_sync = effects_wait_for_sync;
    runner_.emplace(options, store_, Random(1));
    ASSERT_TRUE(runner_->start(now_, {"boot", "place"}));
    FirstCluster first;
    first.members = {{.name = "n0", .address = "n0:1"}};
    first.defaults = defaults_;
    first.defaults.n = 1;
    first.defaults.r = first.defaults.w = QuorumSize::count(1);
    runner_->form_cluster(now_, first,
                          [this](const Status& status) { formed_.push_back(status.has_value()); });
    ASSERT_TRUE(runner_->end_step(now_));
  }

  RequestHead head_of(const std::string& key) {
    return {"bucket", key, runner_->core().layout()->version, seconds(5), false};
  }
  void get(const std::string& key) {
    runner_->handle_message(now_, kClient,
                            {static_cast<RequestId>(++requests_), GetRequest{head_of(key)}});
  }

  /// A step with one put.
  Status put(const std::string& key, const Bytes& value = "value") {
    WriteRequest request;
    request.head = head_of(key);
    request.value = value;
    runner_->handle_message(now_, kClient, {static_cast<RequestId>(++requests_), request});
    return runner_->end_step(now_);
  }

  void sync() {
    ASSERT_TRUE(runner_->begin_sync());
    ASSERT_TRUE(runner_->end_sync(now_, store_.sync()));
  }

  /// The requests that the steps which may be released acknowledge.
  std::vector<std::uint64_t> take_acknowledged() {
    std::vector<std::uint64_t> ids;
    while (auto step = runner_->take_released()) {
      for (const Effect& effect : step->effects) {
        const auto* send = std::get_if<Send>(&effect);
        const bool is_reply = send != nullptr && holds_alternative<WriteReply>(send->message.body);
        if (is_reply) ids.push_back(to_number(send->message.id));
      }
      step->tell_waiters({});
    }
    return ids;
  }

  /// Another node fetches what it should have.
  void ask_for_page(std::uint64_t id, const NodeId& from) {
    RecoveryRequest request{{runner_->core().layout()->version}, {}, {{0, kSlotCount}}};
    runner_->handle_message(now_, from, {static_cast<RequestId>(id), request});
  }
  /// The requests for pages that have an answer: here a refusal, since nobody else is a member.
  Ids take_answered() {
    EXPECT_TRUE(!runner_->has_open_step() || runner_->end_step(now_));
    Ids ids;
    while (const auto step = runner_->take_released()) {
      for (const Effect& effect : step->effects) {
        const auto* send = std::get_if<Send>(&effect);
        const bool is_answer =
            send != nullptr && holds_alternative<ReplicaError>(send->message.body);
        if (is_answer) ids.push_back(to_number(send->message.id));
      }
    }
    return ids;
  }
  void end_reads() {
    store_.finish_reads();
    runner_->end_reads(now_);
  }

  /// How many requests are told that the node is overloaded.
  int take_refused() {
    int count = 0;
    while (const auto step = runner_->take_released()) {
      for (const Effect& effect : step->effects) {
        const auto* send = std::get_if<Send>(&effect);
        if (send == nullptr) continue;
        const auto* error = get_if<ErrorReply>(&send->message.body);
        if (error != nullptr && error->error.code == ErrorCode::overloaded) ++count;
      }
    }
    return count;
  }

  Now now_{Instant{} + seconds(100), {}};
  BucketProperties defaults_;
  ScriptedStore store_;
  std::optional<StepRunner> runner_;
  std::vector<bool> formed_;
  std::uint64_t requests_ = 0;
};

TEST_F(StepRunnerTest, EffectsWaitForTheSyncOfTheirBatchAndOfAllEarlierOnes) {
  begin();
  ASSERT_TRUE(put("a"));
  ASSERT_TRUE(runner_->begin_sync());
  ASSERT_TRUE(put("b"));
  EXPECT_EQ(take_acknowledged(), Ids{});
  EXPECT_TRUE(formed_.empty());
  // The sync began before the second put was written.
  ASSERT_TRUE(runner_->end_sync(now_, {}));
  EXPECT_EQ(take_acknowledged(), Ids{1});
  EXPECT_EQ(formed_, std::vector<bool>{true});
  sync();
  EXPECT_EQ(take_acknowledged(), Ids{2});
  EXPECT_FALSE(runner_->begin_sync());
}

TEST_F(StepRunnerTest, WithoutSyncsEffectsWaitForTheWriteOnly) {
  begin(/*effects_wait_for_sync=*/false);
  ASSERT_TRUE(put("a"));
  EXPECT_EQ(take_acknowledged(), Ids{1});
}

TEST_F(StepRunnerTest, OneSyncIsUnderWayAtATime) {
  begin();
  ASSERT_TRUE(runner_->begin_sync());
  ASSERT_TRUE(put("a"));
  EXPECT_FALSE(runner_->begin_sync());
}

TEST_F(StepRunnerTest, AppliedEffectsAreSyncedOnlyWhenAReapRoundReliesOnThem) {
  defaults_ = apply_properties({}, {{"conflict", "strong"}, {"single_partition", "true"}}).value();
  begin();
  runner_->handle_message(
      now_, kClient,
      {RequestId{1}, WriteRequest{.head = head_of("a"), .value = "1", .is_strong = true}});
  for (const char* vote : {"the promise", "the accept"}) {
    ASSERT_TRUE(runner_->end_step(now_));
    sync();
    ASSERT_EQ(take_acknowledged(), Ids{}) << vote;
    runner_->wake(now_);
  }
  const std::uint64_t batches = runner_->counters().batches;
  ASSERT_TRUE(runner_->end_step(now_));
  ASSERT_EQ(runner_->counters().batches, batches + 1) << "the effects";
  ASSERT_FALSE(runner_->begin_sync());
  ASSERT_EQ(take_acknowledged(), Ids{1});

  runner_->handle_message(now_, runner_->own_id(),
                          {{}, ReapRequest{runner_->core().stamp(), 1, ReapStage::seal, {}}});
  ASSERT_TRUE(runner_->end_step(now_));
  ASSERT_EQ(runner_->counters().batches, batches + 1);
  EXPECT_FALSE(runner_->take_released().has_value());
  EXPECT_TRUE(runner_->begin_sync());
}

TEST_F(StepRunnerTest, EffectsOfABatchWithoutRoomWaitForItAndAreNotLost) {  // I22
  begin();
  sync();
  (void)take_acknowledged();
  store_.write_error = kNoRoom;
  ASSERT_TRUE(put("a"));
  EXPECT_TRUE(runner_->has_held_batch());
  EXPECT_EQ(runner_->retry_at(), now_.steady + kRoomRetryPause);
  EXPECT_FALSE(runner_->begin_sync());
  EXPECT_EQ(take_acknowledged(), Ids{});

  // Too early: nothing to do. In time: a step is there that tries it again.
  runner_->wake(now_);
  EXPECT_FALSE(runner_->has_open_step());
  now_.steady = runner_->retry_at();
  runner_->wake(now_);
  ASSERT_TRUE(runner_->has_open_step());
  ASSERT_TRUE(runner_->end_step(now_));
  EXPECT_TRUE(runner_->has_held_batch());

  store_.write_error.reset();
  ASSERT_TRUE(put("b"));
  EXPECT_FALSE(runner_->has_held_batch());
  sync();
  EXPECT_EQ(take_acknowledged(), (Ids{1, 2}));
}

TEST_F(StepRunnerTest, WhatIsWrittenIsSyncedWhileALaterBatchWaitsForRoom) {
  begin();
  ASSERT_TRUE(put("a"));
  store_.write_error = kNoRoom;
  ASSERT_TRUE(put("b"));
  sync();
  EXPECT_EQ(take_acknowledged(), Ids{1});
}

TEST_F(StepRunnerTest, ASyncWithoutRoomIsTriedAgainAfterThePause) {
  begin();
  ASSERT_TRUE(put("a"));
  store_.sync_error = kNoRoom;
  sync();
  EXPECT_EQ(take_acknowledged(), Ids{});
  EXPECT_FALSE(runner_->begin_sync());
  store_.sync_error.reset();
  now_.steady = runner_->next_wake();
  while (runner_->retry_at() != Instant::far_future()) {
    now_.steady = runner_->next_wake();
    runner_->wake(now_);
  }
  sync();
  EXPECT_EQ(take_acknowledged(), Ids{1});
}

TEST_F(StepRunnerTest, AFailedWriteOrSyncEndsTheProcess) {  // I21
  begin();
  store_.write_error = kBroken;
  const Status written = put("a");
  ASSERT_FALSE(written);
  EXPECT_EQ(written.error().code, ErrorCode::storage);
  store_.write_error.reset();
  ASSERT_TRUE(runner_->begin_sync());
  const Status synced = runner_->end_sync(now_, fail(kBroken));
  ASSERT_FALSE(synced);
  EXPECT_EQ(synced.error().code, ErrorCode::storage);
  EXPECT_EQ(take_acknowledged(), Ids{});
}

TEST_F(StepRunnerTest, AHelloSpeaksOnlyOfReleasedSteps) {  // I4, B6
  begin();
  ASSERT_TRUE(put("a"));
  EXPECT_EQ(runner_->hello_for(kClient).progress, Progress{});
  sync();
  (void)take_acknowledged();
  const Progress released = runner_->hello_for(kClient).progress;
  EXPECT_EQ(released, runner_->core().progress());
  ASSERT_TRUE(put("b"));
  EXPECT_EQ(runner_->hello_for(kClient).progress, released);
  EXPECT_NE(runner_->core().progress(), released);
}

TEST_F(StepRunnerTest, ATimerIsSetWhenItsStepIsReleased) {
  begin();
  const TimerId round{TimerKind::gossip_round, 0};
  EXPECT_EQ(runner_->timer_at(round), std::nullopt);
  sync();
  (void)take_acknowledged();
  const auto at = runner_->timer_at(round);
  ASSERT_TRUE(at.has_value());
  now_.steady = *at;
  runner_->wake(now_);
  EXPECT_TRUE(runner_->has_open_step());
  EXPECT_EQ(runner_->timer_at(round), std::nullopt);
}

// I23: what the step itself has read counts too, or one burst of reads could take any memory.
TEST_F(StepRunnerTest, RequestsBeyondTheBytesInFlightAreRefused) {
  begin(/*effects_wait_for_sync=*/false);
  ASSERT_TRUE(put("k", Bytes(1u << 20, 'x')));
  EXPECT_EQ(take_acknowledged(), Ids{1});
  const std::size_t bytes_max = AdmissionOptions{}.in_flight_bytes_max;
  runner_->note_driver_bytes(bytes_max - (10u << 20));
  for (int i = 0; i < 50; ++i) get("k");
  EXPECT_LT(runner_->in_flight_bytes(), bytes_max + (2u << 20));
  ASSERT_TRUE(runner_->end_step(now_));
  EXPECT_EQ(take_refused(), 40);
  runner_->note_driver_bytes(bytes_max);
  ASSERT_TRUE(put("k"));
  EXPECT_EQ(take_refused(), 1);
  runner_->note_driver_bytes(0);
  ASSERT_TRUE(put("k"));
  EXPECT_EQ(take_refused(), 0);
  EXPECT_EQ(runner_->in_flight_bytes(), 0u);
}

TEST_F(StepRunnerTest, AMessageWaitsUntilWhatItReadsIsThere) {
  begin(/*effects_wait_for_sync=*/false);
  ask_for_page(1, kClient);
  EXPECT_EQ(take_answered(), Ids{1});
  EXPECT_FALSE(runner_->begin_reads());

  store_.has_slow_scans = true;
  ask_for_page(2, kClient);
  ASSERT_TRUE(runner_->begin_reads());
  ask_for_page(3, kClient);
  EXPECT_FALSE(runner_->begin_reads());
  EXPECT_EQ(take_answered(), Ids{});
  end_reads();
  EXPECT_EQ(take_answered(), Ids{2});
  // The third came too late for these reads, or they took it in: nobody can tell.
  EXPECT_FALSE(store_.has_reads());
  ASSERT_TRUE(runner_->begin_reads());
  end_reads();
  EXPECT_EQ(take_answered(), Ids{3});
  EXPECT_FALSE(runner_->begin_reads());
}

TEST_F(StepRunnerTest, AMessageThatWaitsIsDroppedWhenItsSenderGoes) {
  begin(/*effects_wait_for_sync=*/false);
  store_.has_slow_scans = true;
  const NodeId other{8, 8};
  ask_for_page(1, kClient);
  ask_for_page(2, other);
  ASSERT_TRUE(runner_->begin_reads());
  runner_->handle_peer_down(now_, kClient);
  end_reads();
  EXPECT_EQ(take_answered(), Ids{2});
}

// DESIGN §3: a step never waits for the disk to read.
TEST_F(StepRunnerTest, AMessageWaitsForItsObjectAndOthersGoPastIt) {
  begin(/*effects_wait_for_sync=*/false);
  ASSERT_TRUE(put("in memory"));
  EXPECT_EQ(take_acknowledged(), Ids{1});
  EXPECT_FALSE(runner_->take_fetch().has_value());

  store_.has_slow_objects = true;
  ASSERT_TRUE(put("on the disk", Bytes(1000, 'x')));
  EXPECT_GE(runner_->in_flight_bytes(), 1000u);
  EXPECT_FALSE(runner_->is_settled());
  ASSERT_TRUE(put("in memory"));
  EXPECT_EQ(take_acknowledged(), Ids{3});

  const auto fetch = runner_->take_fetch();
  ASSERT_TRUE(fetch.has_value());
  EXPECT_EQ(fetch->keys, std::vector{object_key({"bucket", "on the disk"})});
  EXPECT_FALSE(runner_->take_fetch().has_value());
  runner_->end_fetch(now_, fetch->id);
  ASSERT_TRUE(runner_->end_step(now_));
  EXPECT_EQ(take_acknowledged(), Ids{2});
  EXPECT_EQ(runner_->in_flight_bytes(), 0u);
  EXPECT_TRUE(runner_->is_settled());
}

TEST_F(StepRunnerTest, AMessageThatWaitsForItsObjectIsDroppedWhenItsSenderGoes) {
  begin(/*effects_wait_for_sync=*/false);
  store_.has_slow_objects = true;
  ASSERT_TRUE(put("k"));
  const auto fetch = runner_->take_fetch();
  ASSERT_TRUE(fetch.has_value());
  runner_->handle_peer_down(now_, kClient);
  runner_->end_fetch(now_, fetch->id);
  ASSERT_TRUE(runner_->end_step(now_));
  EXPECT_EQ(take_acknowledged(), Ids{});
  EXPECT_EQ(runner_->in_flight_bytes(), 0u);
}

// I23
TEST_F(StepRunnerTest, OnlySoManyMessagesWaitForObjects) {
  begin(/*effects_wait_for_sync=*/false);
  store_.has_slow_objects = true;
  for (std::size_t i = 0; i < kFetchCountMax + 3; ++i) ASSERT_TRUE(put(std::to_string(i)));
  EXPECT_EQ(take_acknowledged(), (Ids{kFetchCountMax + 1, kFetchCountMax + 2, kFetchCountMax + 3}));
}

/// "hot" is in memory, and the keys "0" to "19" are on the disk.
class ColdGetsTest : public StepRunnerTest {
 protected:
  using Sizes = std::vector<std::size_t>;
  static constexpr std::size_t kCold = kFetchTogetherMax + 4;

  void SetUp() override {
    begin(/*effects_wait_for_sync=*/false);
    ASSERT_TRUE(put("hot"));
    const Bytes object = **store_.get(Space::objects, object_key({"bucket", "hot"}));
    for (std::size_t i = 0; i < kCold; ++i) {
      store_.put(Space::objects, object_key({"bucket", std::to_string(i)}), object);
    }
    store_.has_slow_objects = true;
  }
  void get_all() {
    MultiGet all{GetRequest{head_of("")}, {}};
    for (std::size_t i = 0; i <= kCold; ++i) {
      all.gets.push_back(
          {static_cast<RequestId>(++requests_), i < kCold ? std::to_string(i) : "hot"});
    }
    runner_->handle_message(now_, kClient, {{}, std::move(all)});
  }
  /// Ends the fetches that are wanted now, and returns how many objects each had.
  Sizes end_fetches() {
    std::vector<StepRunner::Fetch> fetches;
    while (auto fetch = runner_->take_fetch()) fetches.push_back(std::move(*fetch));
    Sizes sizes;
    for (const auto& [id, keys] : fetches) {
      sizes.push_back(keys.size());
      runner_->end_fetch(now_, id);
    }
    return sizes;
  }
  /// How many gets each message answers.
  Sizes take_replies() {
    EXPECT_TRUE(runner_->end_step(now_));
    Sizes sizes;
    while (const auto step = runner_->take_released()) {
      for (const Effect& effect : step->effects) {
        const auto* send = std::get_if<Send>(&effect);
        if (send == nullptr) continue;
        const Body& body = send->message.body;
        if (const auto* many = get_if<MultiGetReply>(&body)) sizes.push_back(many->replies.size());
        if (holds_alternative<GetReply>(body)) sizes.push_back(1);
      }
    }
    return sizes;
  }
};

TEST_F(ColdGetsTest, WaitTogetherAndHoldUpNoneThatIsInMemory) {
  get_all();
  EXPECT_EQ(take_replies(), Sizes{1});
  store_.has_slow_objects = false;
  EXPECT_EQ(end_fetches(), (Sizes{kFetchTogetherMax, 4}));
  EXPECT_EQ(take_replies(), (Sizes{kFetchTogetherMax, 4}));
  EXPECT_EQ(runner_->in_flight_bytes(), 0u);
}

TEST_F(ColdGetsTest, AreTakenToBeOnTheDiskWhereTheFirstOnesAre) {
  store_.slow_questions = 0;
  get_all();
  EXPECT_EQ(store_.slow_questions, 2);
}

TEST_F(ColdGetsTest, EndAlsoWhereTheStoreKeepsNothingThatWasFetched) {
  get_all();
  EXPECT_EQ(end_fetches(), (Sizes{kFetchTogetherMax, 4}));
  EXPECT_EQ(end_fetches(), Sizes(kCold, 1));
  EXPECT_EQ(take_replies(), Sizes(kCold + 1, 1));
  EXPECT_TRUE(runner_->is_settled());
}

TEST_F(ColdGetsTest, I23CountOneByOneAndNoMoreWhenTheirClientHasGone) {
  for (int client = 0; client < 2; ++client) {
    for (std::size_t i = 0; i < kFetchCountMax / kCold; ++i) get_all();
    EXPECT_EQ(take_replies().size(), kFetchCountMax / kCold);
    if (client == 0) runner_->handle_peer_down(now_, kClient);
  }
  get_all();
  EXPECT_GT(take_replies().size(), 1u) << "some were read at once";
}

TEST_F(ColdGetsTest, MakeAnOwnerWaitOnlyWhereTheyAreMostOfWhatItIsAsked) {
  const auto ask = [&](std::vector<AskedKey> keys) {
    const LayoutStamp layout{runner_->core().layout()->version};
    runner_->handle_message(now_, kClient,
                            {{}, ReplicaMultiGet{layout, "bucket", std::move(keys)}});
    return end_fetches();
  };
  EXPECT_EQ(ask({{"hot"}, {"0"}, {"1"}}), Sizes{2});
  EXPECT_EQ(ask({{"0"}, {"hot"}}), Sizes{});
}

TEST_F(StepRunnerTest, ACleanStopReleasesEverything) {
  begin();
  ASSERT_TRUE(put("a"));
  ASSERT_TRUE(runner_->begin_sync());  // its end is not waited for
  ASSERT_TRUE(runner_->stop(now_));
  EXPECT_EQ(take_acknowledged(), Ids{1});
}

TEST_F(StepRunnerTest, ACleanStopWithoutRoomSaysSo) {
  begin();
  store_.write_error = kNoRoom;
  const Status stopped = runner_->stop(now_);
  ASSERT_FALSE(stopped);
  EXPECT_EQ(stopped.error().code, ErrorCode::disk_full);
}

TEST_F(StepRunnerTest, WhatNeverEndsIsSaid) {
  begin();
  runner_->abandon(fail(ErrorCode::closed, "the node was stopped"));
  EXPECT_EQ(formed_, std::vector<bool>{false});
  sync();
  EXPECT_FALSE(runner_->take_released().has_value());
}

}  // namespace
}  // namespace dynakv
