// Drives the owners of one strong partition through an exact schedule.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "dynakv/adapters/system/system_fiber.h"
#include "dynakv/domain/layout/bucket_copies.h"
#include "dynakv/domain/strong/partition_name.h"
#include "dynakv/domain/strong/transaction.h"
#include "dynakv/protocol/containers/key_table.h"
#include "dynakv/protocol/messages/admin/status_messages.h"
#include "dynakv/protocol/messages/client/write_reply.h"
#include "dynakv/protocol/messages/client/write_request.h"
#include "dynakv/protocol/messages/repair/recovery_messages.h"
#include "dynakv/protocol/messages/replication/replica_messages.h"
#include "dynakv/protocol/messages/replication/strong_messages.h"
#include "dynakv/protocol/storage/store_keys.h"
#include "dynakv/sim/workloads/strong_caller.h"
#include "tests/cpp/support/core_cluster.h"
#include "tests/cpp/support/layout_changes.h"

namespace dynakv::testing {

enum class PartitionKind : std::uint8_t { single_key, collection, database };

/// Its program is the name of a key, which it reads after a suspension.
class SlowReader final : public Interpreter {
  Result<OperationResult> run(BytesView, Partition&, const OperationTerms&) const override {
    return fail(ErrorCode::version_mismatch, "only programs are run");
  }
  Result<OperationResult> run_program(BytesView key, strong::KeyTable& keys,
                                      const OperationTerms&) const override {
    keys.records().suspend();
    return OperationResult{keys.find(key, {}).value_or(Element{"absent"}).value};
  }
  std::unique_ptr<Fiber> make_fiber() const override { return make_system_fiber(); }
};

/// The owners of one partition, numbered in the order of the ring.
class StrongOwners {
 public:
  using Rule = std::function<bool(int from, int to, const Body& body)>;

  explicit StrongOwners(PartitionKind kind, int n = 3, int spare_count = 0,
                        const StrongOptions& strong = {})
      : kind_(kind),
        cluster_(n + spare_count, {}, {{"s", properties(n)}}, options(strong), &reader_) {
    const Ring ring = Ring::build(cluster_.layout);
    for (const std::uint16_t owner :
         ring.owners(locate("a").partition.head().slot(), n + spare_count)) {
      ids_.push_back(ring.node(owner));
      nodes_.push_back(cluster_.index_of(ids_.back()));
    }
    cluster_.filter = [this](const NodeId& from, const NodeId& to, const Message& message) {
      return passes({from, to, message});
    };
  }

  /// Messages between owners that match are held back.
  Rule holds;
  /// Ordinary recovery brings nothing, as if it had ended before the write was decided.
  bool empties_recovery = false;
  /// Writes leave receipts, so the head that has them is not replaced by a tidier one.
  bool keeps_receipts = false;

  void deliver_first_held() {
    cluster_.queue.push_back(held_.at(0));
    holds = nullptr;
    cluster_.run();
  }
  /// The head that the first held message proposes arrives as a repair instead.
  void deliver_first_held_as_repair() {
    turn_into_repair(held_.at(0).message.body);
    deliver_first_held();
  }
  /// The held messages that match arrive together, and heads among them as repairs.
  void deliver_held(const Rule& rule) {
    for (CoreCluster::Envelope& each : std::exchange(held_, {})) {
      if (!rule(owner_of(each.from), owner_of(each.to), each.message.body)) continue;
      turn_into_repair(each.message.body);
      cluster_.queue.push_back(std::move(each));
    }
    cluster_.run();
  }
  Bytes record_of(int owner, BytesView item) {
    return store_of(owner).get(Space::objects, key_of(item))->value_or("");
  }
  /// Another owner repairs the item, before any message that is on its way.
  void begin_repair(int owner, BytesView item, const Bytes& record) {
    const auto [partition, name] = locate(item);
    cluster_.queue.push_front(
        {ids_.at(owner == 0 ? 1 : 0),
         ids_.at(static_cast<std::size_t>(owner)),
         {RequestId{},
          ReplicaPut{{partition.keyspace, partition.key + name, core(owner).stamp()}, record}}});
  }
  /// The owner will find the item corrupt while it is repaired, and forget its applied stamp.
  void begin_to_corrupt(int owner, BytesView item, const Bytes& repair) {
    store_of(owner).put(Space::objects, key_of(item), "corrupt");
    begin_repair(owner, item, repair);
  }
  void corrupt(int owner, BytesView item) {
    begin_to_corrupt(owner, item, record_of(owner, item));
    cluster_.run();
  }
  /// The held messages that match arrive as they are; the others stay.
  void release(const Rule& rule) {
    std::erase_if(held_, [&](const CoreCluster::Envelope& each) {
      if (!rule(owner_of(each.from), owner_of(each.to), each.message.body)) return false;
      cluster_.queue.push_back(each);
      return true;
    });
    while (!cluster_.queue.empty()) cluster_.deliver_next();
  }
  void wait(Duration span) {
    for (const Instant end = cluster_.now.steady + span; cluster_.now.steady < end;) {
      cluster_.advance(milliseconds(50));
    }
  }
  void fill_disk(int owner, SpareSpace spare) {
    store_of(owner).set_condition(StoreCondition::disk_full, spare);
  }
  void free_disk(int owner) { store_of(owner).set_condition(StoreCondition::healthy); }
  /// Restarts the owner on a copy of its data in this store.
  void move_to(int owner, const std::shared_ptr<MemoryStore>& store) {
    crash(owner);
    *store = store_of(owner);
    cluster_.node(node(owner)).store = store;
    start(owner);
  }
  void shift_wall(Duration span) { cluster_.now.wall.milliseconds += span.milliseconds(); }
  void crash(int owner) { cluster_.crash(node(owner)); }
  void begin_stop(int owner) {
    Outbox out;
    cluster_.core(node(owner)).begin_stop();
    cluster_.end_step(node(owner), out);
    cluster_.run();
  }
  void start(int owner) {
    cluster_.start(node(owner), ++request_count_);
    cluster_.connect(node(owner));
    cluster_.run();
  }
  const NodeCore& core(int owner) { return cluster_.core(node(owner)); }
  /// As a client does whose request waits at the first owner.
  void report_first_as_late(int to) {
    send(to, StatusRequest{.is_probe = true, .probe = {.suspect = ids_.front()}});
  }
  void wipe(int owner) {
    testing::wipe(cluster_, node(owner), {node(0)});
    wait(seconds(10));
  }
  void begin_to_set_n(int n) {
    const Layout present = *cluster_.core(node(0)).layout();
    begin_change(cluster_, node(0), with_copies(present, "s", properties(n)).value());
  }
  void begin_to_add_bucket() {
    const Layout present = *cluster_.core(node(0)).layout();
    begin_change(cluster_, node(0), with_bucket(present, "other", {}).value());
  }
  void set_n(int n) {
    begin_to_set_n(n);
    wait(seconds(30));
    ASSERT_EQ(cluster_.core(node(0)).layout()->properties_of("s").n, n);
  }

  /// An empty value deletes. The write may remain in flight.
  void write(int proposer, BytesView item, const Bytes& value, Duration ttl = {}) {
    send(proposer,
         WriteRequest{.head = head(proposer, item),
                      .kind = value.empty() ? WriteKind::remove : WriteKind::put,
                      .precondition = Precondition::overwrite,
                      .value = value,
                      .ttl = ttl,
                      .is_strong = true,
                      .ticket = keeps_receipts ? strong::Ticket{1, request_count_, 0, 600'000}
                                               : strong::Ticket{}});
  }
  /// One transaction gives all items the value.
  void write_all(int proposer, const std::vector<Bytes>& items, const Bytes& value) {
    strong::Transaction transaction;
    for (const Bytes& item : items) transaction.writes.push_back({.key = item, .value = value});
    send(proposer, WriteRequest{.head = head(proposer, {}),
                                .kind = WriteKind::transact,
                                .value = strong::encode_transaction(transaction).value(),
                                .is_strong = true});
  }
  /// Runs a SlowReader until it is suspended.
  void begin_slow_read(int proposer, const Bytes& key) {
    enqueue(proposer, WriteRequest{.head = head(proposer, {}),
                                   .kind = WriteKind::program,
                                   .value = key,
                                   .is_strong = true,
                                   .is_read_only = true});
    cluster_.deliver_next();
  }
  Bytes result() const {
    return is_write_acknowledged() ? get_as<WriteReply>(reply_).result : "unavailable";
  }
  bool is_write_acknowledged() const { return holds_alternative<WriteReply>(reply_); }
  bool is_in_doubt() const {
    const auto* error = get_if<ErrorReply>(&reply_);
    return error != nullptr && error->in_doubt;
  }
  bool is_refused_for_space() const {
    const auto* error = get_if<ErrorReply>(&reply_);
    return error != nullptr && error->error.code == ErrorCode::disk_full && !error->in_doubt;
  }
  /// The value, "absent" or "unavailable".
  Bytes read(int proposer, BytesView item) {
    send(proposer, GetRequest{head(proposer, item)});
    for (int turn = 0; turn < 60 && !holds_alternative<GetReply>(reply_); ++turn) {
      cluster_.advance(milliseconds(50));
    }
    const auto* got = get_if<GetReply>(&reply_);
    if (got == nullptr) return "unavailable";
    return got->object.empty() ? "absent" : strong_value_of(got->object).first;
  }

 private:
  static constexpr NodeId kCaller{7, 7};

  static void turn_into_repair(Body& body) {
    const auto* request = get_if<StrongRequest>(&body);
    if (request == nullptr || request->asks.at(0).kind != AskKind::accept) return;
    const StrongAsk& ask = request->asks.at(0);
    ReplicaPut put{{ask.keyspace, ask.key, request->layout}, ask.record, {}, request->progress};
    body = std::move(put);
  }
  BucketProperties properties(int n) const {
    BucketProperties bucket{.n = n,
                            .r = QuorumSize::majority(),
                            .w = QuorumSize::majority(),
                            .kind = ObjectKind::strong,
                            .mode = QuorumMode::strict};
    bucket.is_single_partition = kind_ == PartitionKind::database;
    return bucket;
  }
  static ProtocolOptions options(const StrongOptions& strong) {
    ProtocolOptions options{.strong = strong};
    options.anti_entropy.is_on = false;
    options.objects.cache_bytes = 0;
    options.strong.page_record_count = 2;
    // Time stands still in most schedules.
    if (strong.announce_after == StrongOptions{}.announce_after) options.strong.announce_after = {};
    return options;
  }
  int node(int owner) const { return nodes_.at(static_cast<std::size_t>(owner)); }
  MemoryStore& store_of(int owner) { return *cluster_.node(node(owner)).store; }
  /// The keyspace and key by which a client names the item.
  std::pair<Bytes, Bytes> name_of(BytesView item) const {
    if (kind_ == PartitionKind::collection) return {item_keyspace_of("s"), item_key("p", item)};
    return {"s", Bytes(kind_ == PartitionKind::database ? item : "p")};
  }
  strong::Location locate(BytesView item) const {
    const auto [keyspace, key] = name_of(item);
    return strong::locate(properties(1), keyspace, key, false);
  }
  Bytes key_of(BytesView item) const {
    const auto [partition, name] = locate(item);
    return object_key({partition.keyspace, partition.key + name});
  }
  int owner_of(const NodeId& id) const {
    return static_cast<int>(std::ranges::find(ids_, id) - ids_.begin());
  }
  RequestHead head(int proposer, BytesView item) {
    return {.bucket = name_of(item).first,
            .key = name_of(item).second,
            .layout = cluster_.core(node(proposer)).layout()->version,
            .time_left = seconds(2),
            .forwarded = true,
            .is_delegated = true};
  }
  void send(int proposer, Body request) {
    enqueue(proposer, std::move(request));
    cluster_.run();
  }
  void enqueue(int proposer, Body request) {
    reply_ = {};
    const auto id = static_cast<RequestId>(++request_count_);
    cluster_.queue.push_back({kCaller, cluster_.id(node(proposer)), {id, std::move(request)}});
  }
  bool passes(CoreCluster::Envelope envelope) {
    Body& body = envelope.message.body;
    if (envelope.to == kCaller && to_number(envelope.message.id) == request_count_) reply_ = body;
    auto* page = get_if<RecoveryPage>(&body);
    if (empties_recovery && page != nullptr && !page->records.empty()) {
      page->records.clear();
      cluster_.queue.push_front(std::move(envelope));
      return false;
    }
    if (!holds || !holds(owner_of(envelope.from), owner_of(envelope.to), body)) return true;
    held_.push_back(std::move(envelope));
    return false;
  }

  PartitionKind kind_;
  SlowReader reader_;
  CoreCluster cluster_;
  std::vector<NodeId> ids_;
  std::vector<int> nodes_;
  std::vector<CoreCluster::Envelope> held_;
  std::uint64_t request_count_ = 0;
  Body reply_;
};

}  // namespace dynakv::testing
