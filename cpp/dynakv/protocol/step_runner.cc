#include "dynakv/protocol/step_runner.h"

#include <utility>

#include "dynakv/base/check.h"
#include "dynakv/protocol/canary.h"
#include "dynakv/protocol/sometimes.h"
#include "dynakv/protocol/store_keys.h"

namespace dynakv {
namespace {

/// Looks for the objects of one message. To ask the store whether it would wait for the disk costs
/// half as much as the read. So where the first ones are on the disk, the others that are not in
/// memory are taken to be there too.
class ObjectSearch {
 public:
  explicit ObjectSearch(NodeCore& core) : core_(core) {}

  Whereabouts look_for(const KeyRef& key) {
    if (lead_ >= kLeadEnough && !core_.has_in_memory(key)) return {.is_on_disk = true};
    const Whereabouts found = core_.look_for(key);
    lead_ += found.is_on_disk ? 1 : -1;
    return found;
  }

 private:
  static constexpr int kLeadEnough = 2;

  NodeCore& core_;
  /// So many more were found on the disk than elsewhere.
  int lead_ = 0;
};

}  // namespace

StepRunner::StepRunner(NodeCoreOptions options, DurableStore& store, Random random)
    : store_(store),
      effects_wait_for_sync_(options.effects_wait_for_sync),
      core_(std::move(options), store, random) {}

Status StepRunner::start(Now now, const StartEvidence& evidence) {
  step_is_open_ = true;
  return core_.start(now, evidence, out_);
}

std::vector<Bytes> StepRunner::slow_objects_of(const Message& message) {
  if (!store_.is_on_disk() || fetching_object_count_ >= kFetchCountMax) return {};
  if (const auto* many = std::get_if<ReplicaMultiGet>(&message.body)) return slow_objects_of(*many);
  if (!core_.needs_object(message, object_key_) || !store_.is_slow(object_key_)) return {};
  return {object_key_};
}

std::vector<Bytes> StepRunner::slow_objects_of(const ReplicaMultiGet& request) {
  // It waits only where most of its objects are on the disk. Else its sender asks again for those,
  // and the others are not held up. A few at its beginning are enough to tell that.
  constexpr std::size_t kLeadMax = 2;
  std::vector<Bytes> slow;
  std::size_t others = 0;
  ObjectSearch search(core_);
  for (const AskedKey& each : request.keys) {
    const KeyRef key(request.bucket, each.name);
    if (search.look_for(key).is_on_disk) {
      slow.push_back(object_key(key));
    } else if (++others > slow.size() + kLeadMax) {
      break;
    }
  }
  if (slow.size() <= others) slow.clear();
  return slow;
}

void StepRunner::wait_for(std::vector<Bytes> keys, const NodeId& from, Message&& message) {
  const std::size_t bytes = message_bytes(message.body);
  fetching_bytes_ += bytes;
  fetching_object_count_ += keys.size();
  fetching_.emplace(++fetch_count_, Unread{from, std::move(message), bytes, keys.size()});
  unfetched_.push_back({fetch_count_, std::move(keys)});
}

void StepRunner::end_wait(const Unread& unread) {
  fetching_bytes_ -= unread.bytes;
  fetching_object_count_ -= unread.object_count;
}

std::optional<StepRunner::Fetch> StepRunner::take_fetch() {
  if (unfetched_.empty()) return std::nullopt;
  Fetch next = std::move(unfetched_.front());
  unfetched_.pop_front();
  return next;
}

void StepRunner::end_fetch(Now now, std::uint64_t id) {
  const auto ended = fetching_.extract(id);
  if (ended.empty()) return;
  Unread& unread = ended.mapped();
  end_wait(unread);
  if (auto* gets = std::get_if<MultiGet>(&unread.message.body)) {
    // Large objects may have pushed each other out of the store's memory again.
    return handle_gets(now, unread.from, std::move(*gets), ColdGets::alone);
  }
  hand_in(now, unread.from, std::move(unread.message));
}

void StepRunner::handle_gets(Now now, const NodeId& from, MultiGet&& request, ColdGets cold_gets) {
  std::vector<Message> singles;
  std::vector<SingleGet> cold;
  std::vector<Bytes> keys;
  const auto let_cold_wait = [&] {
    sometimes(Sometimes::multi_get_waited_for_disk);
    wait_for(std::exchange(keys, {}), from, {{}, MultiGet{request.terms, std::exchange(cold, {})}});
  };
  core_.expect(request);
  ObjectSearch search(core_);
  std::erase_if(request.gets, [&](SingleGet& get) {
    const KeyRef key(request.terms.head.bucket, get.key);
    const Whereabouts object = search.look_for(key);
    if (object.recent != nullptr) return false;
    if (object.is_on_disk && cold_gets == ColdGets::together &&
        fetching_object_count_ < kFetchCountMax) {
      keys.push_back(object_key(key));
      cold.push_back(std::move(get));
      if (cold.size() == kFetchTogetherMax) let_cold_wait();
    } else {
      singles.push_back(alone(request, std::move(get)));
    }
    return true;
  });
  if (!cold.empty()) let_cold_wait();
  for (Message& single : singles) handle_message(now, from, std::move(single));
  if (!request.gets.empty()) hand_in(now, from, {{}, std::move(request)});
}

void StepRunner::handle_message(Now now, const NodeId& from, Message&& message) {
  if (auto* gets = std::get_if<MultiGet>(&message.body); gets && store_.is_on_disk()) {
    return handle_gets(now, from, std::move(*gets), ColdGets::together);
  }
  if (std::vector<Bytes> slow = slow_objects_of(message); !slow.empty()) {
    return wait_for(std::move(slow), from, std::move(message));
  }
  auto reads = core_.reads_of(now, from, message);
  if (reads && store_.read_ahead(std::move(*reads))) {
    unread_.emplace_back(from, std::move(message));
    return;
  }
  hand_in(now, from, std::move(message));
}

bool StepRunner::begin_reads() {
  // What a message waits for may have been read with what was asked for before it.
  if (reading_count_ || (unread_.empty() && !store_.has_reads())) return false;
  reading_count_ = unread_.size();
  return true;
}

void StepRunner::end_reads(Now now) {
  DYNAKV_CHECK(reading_count_.has_value());
  for (std::size_t left = *std::exchange(reading_count_, std::nullopt); left > 0; --left) {
    auto [from, message] = std::move(unread_.front());
    unread_.pop_front();
    // Whoever has gone would seem to be there.
    if (!from.is_nil()) hand_in(now, from, std::move(message));
  }
}

void StepRunner::hand_in(Now now, const NodeId& from, Message&& message) {
  step_is_open_ = true;
  core_.note_waiting_bytes(waiting_bytes());
  core_.handle_message(now, from, std::move(message), out_);
}

std::size_t StepRunner::waiting_bytes() {
  return driver_bytes_ + queue_.bytes() + out_.bytes() + fetching_bytes_;
}

std::size_t StepRunner::in_flight_bytes() {
  core_.note_waiting_bytes(waiting_bytes());
  return core_.in_flight_bytes();
}

void StepRunner::handle_peer_up(Now now, const Hello& hello) {
  step_is_open_ = true;
  core_.handle_peer_up(now, hello, out_);
}

void StepRunner::handle_peer_down(Now now, const NodeId& peer) {
  step_is_open_ = true;
  for (auto& [from, message] : unread_) {
    if (from == peer) from = {};
  }
  std::erase_if(fetching_, [&](const auto& each) {
    const bool has_gone = each.second.from == peer;
    if (has_gone) end_wait(each.second);
    return has_gone;
  });
  core_.handle_peer_down(now, peer, out_);
}

void StepRunner::handle_refusal(Now now, const Refusal& refusal) {
  step_is_open_ = true;
  core_.handle_refusal(now, refusal, out_);
}

void StepRunner::handle_timer(Now now, TimerId timer) {
  step_is_open_ = true;
  core_.handle_timer(now, timer, out_);
}

void StepRunner::adopt_layout(Now now, const Layout& layout, Waiter waiter) {
  step_is_open_ = true;
  note_outcome(core_.adopt_layout(now, layout, out_), std::move(waiter));
}

void StepRunner::form_cluster(Now now, const FirstCluster& first, Waiter waiter) {
  step_is_open_ = true;
  note_outcome(core_.form_cluster(now, first, out_), std::move(waiter));
}

void StepRunner::note_outcome(const Status& status, Waiter waiter) {
  if (!waiter) return;
  if (!status) return waiter(status);
  waiters_.push_back(std::move(waiter));
}

Status StepRunner::end_step(Now now) {
  step_is_open_ = false;
  ++counters_.steps;
  if (const auto& failure = core_.failure()) return fail(*failure);
  core_.end_step();
  const bool has_batch = store_.has_pending();
  Status written = store_.write_step();
  const bool must_sync = out_.take_sync() && !effects_wait_for_sync_;
  if (written && must_sync) written = store_.sync();
  const bool is_held = !written && written.error().code == ErrorCode::disk_full;
  if (!written && !is_held) return written;
  sometimes(Sometimes::waiting_step_written, batch_is_held_ && !is_held);
  batch_is_held_ = is_held;
  if (has_batch) ++counters_.batches;
  if (has_batch && !is_held) ++written_;
  if (is_held) wait_for_room(now);
  // The batch that waits for room becomes one with those of the next steps.
  const bool waits_for_room = is_held && !canary(Canary::effects_before_room);
  const std::size_t bytes = out_.bytes();
  queue_.push({.effects = out_.take(),
               .waiters = std::exchange(waiters_, {}),
               .batch = written_ + (waits_for_room ? 1 : 0),
               .progress = core_.progress(),
               .bytes = bytes});
  return {};
}

void StepRunner::wait_for_room(Now now) {
  sometimes(Sometimes::step_waited_for_room);
  if (retry_at_ == Instant::far_future()) retry_at_ = now.steady + kRoomRetryPause;
}

bool StepRunner::begin_sync() {
  if (syncing_ || sync_is_held_ || synced_ == written_) return false;
  syncing_ = written_;
  return true;
}

Status StepRunner::end_sync(Now now, const Status& result) {
  DYNAKV_CHECK(syncing_.has_value());
  const std::uint64_t covered = *std::exchange(syncing_, std::nullopt);
  if (result) {
    synced_ = covered;
    return {};
  }
  if (result.error().code != ErrorCode::disk_full) return result;
  sync_is_held_ = true;
  wait_for_room(now);
  return {};
}

std::uint64_t StepRunner::durable() const {
  const bool needs_sync = effects_wait_for_sync_ && !canary(Canary::effects_before_durable);
  return needs_sync ? synced_ : written_;
}

std::optional<WaitingStep> StepRunner::take_released() {
  auto step = queue_.take(durable());
  if (!step) return step;
  durable_progress_ = step->progress;
  for (const Effect& effect : step->effects) {
    if (const auto* timer = std::get_if<SetTimer>(&effect)) timers_.set(timer->timer, timer->at);
    if (const auto* timer = std::get_if<CancelTimer>(&effect)) timers_.cancel(timer->timer);
  }
  return step;
}

void StepRunner::retry() {
  ++counters_.disk_full_retries;
  retry_at_ = Instant::far_future();
  sync_is_held_ = false;
  step_is_open_ = step_is_open_ || batch_is_held_;
}

void StepRunner::wake(Now now) {
  while (const auto timer = timers_.take_due(now.steady)) handle_timer(now, *timer);
  if (now.steady >= retry_at_) retry();
}

Status StepRunner::stop(Now now) {
  syncing_.reset();
  core_.stop(now, out_);
  if (const Status ended = end_step(now); !ended) return ended;
  if (batch_is_held_) {
    return fail(ErrorCode::disk_full, "the last step found no room on the disk");
  }
  if (Status synced = store_.sync(); !synced) return synced;
  synced_ = written_;
  return {};
}

void StepRunner::abandon(const Status& why) {
  queue_.fail_all(why);
  for (const Waiter& waiter : std::exchange(waiters_, {})) waiter(why);
}

Hello StepRunner::hello_for(const NodeId& peer) const {
  Hello hello = core_.hello_for(peer);
  hello.progress = durable_progress_;
  return hello;
}

}  // namespace dynakv
