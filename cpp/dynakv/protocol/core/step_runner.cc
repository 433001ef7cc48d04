#include "dynakv/protocol/core/step_runner.h"

#include <utility>

#include "dynakv/base/check.h"
#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/config/sometimes.h"
#include "dynakv/protocol/messages/any_message.h"
#include "dynakv/protocol/messages/client/write_reply.h"
#include "dynakv/protocol/strong/canary.h"

namespace dynakv {

StepRunner::StepRunner(NodeCoreOptions options, DurableStore& store, Random random)
    : store_(store),
      effects_wait_for_sync_(options.effects_wait_for_sync),
      core_(std::move(options), store, random) {}

Status StepRunner::start(Now now, const StartEvidence& evidence) {
  step_is_open_ = true;
  return core_.start(now, evidence, out_);
}

std::size_t StepRunner::in_flight_bytes() {
  core_.note_waiting_bytes(driver_bytes_ + queue_.bytes() + out_.bytes() + reads_.bytes());
  return core_.in_flight_bytes();
}

void StepRunner::handle_peer_up(Now now, const Hello& hello) {
  step_is_open_ = true;
  core_.handle_peer_up(now, hello, out_);
}

void StepRunner::handle_peer_down(Now now, const NodeId& peer) {
  step_is_open_ = true;
  reads_.drop_messages_from(peer);
  core_.handle_peer_down(now, peer, out_);
}

void StepRunner::handle_client_closed(const NodeId& client, bool is_connected) {
  step_is_open_ = true;
  core_.handle_client_closed(client, is_connected, out_);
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
  core_.sync_times().note_reads(now.steady, reads_.has_fetches());
  core_.end_input(now, out_);
  const bool needs_sync = core_.end_step() || batch_is_held_;
  const bool has_batch = store_.has_pending();
  Status written = store_.write_step();
  const bool must_sync =
      out_.take_sync() && (needs_sync || !canary(strong::StrongCanary::applying_hides_vote));
  if (written && must_sync && !effects_wait_for_sync_) written = store_.sync();
  const bool is_held = !written && written.error().code == ErrorCode::disk_full;
  if (!written && !is_held) return written;
  sometimes(Sometimes::waiting_step_written, batch_is_held_ && !is_held);
  batch_is_held_ = is_held;
  if (has_batch) ++counters_.batches;
  has_uncounted_batch_ = has_uncounted_batch_ || has_batch;
  if (!is_held && (must_sync || (has_batch && needs_sync)) &&
      std::exchange(has_uncounted_batch_, false)) {
    ++written_;
    if (effects_wait_for_sync_ && !sync_is_held_) core_.sync_times().begin(now.steady);
  }
  if (is_held) wait_for_room(now);
  // The batch that waits for room becomes one with those of the next steps.
  const bool waits_for_room = is_held && !canary(Canary::effects_before_room);
  const std::size_t bytes = out_.bytes();
  std::vector<Effect> effects = out_.take();
  if (may_send_early()) release_early(effects);
  if (const auto timer = core_.early_timer()) {
    const auto sets_it = [&timer](const Effect& effect) {
      const auto* set = std::get_if<SetTimer>(&effect);
      return set != nullptr && set->timer == *timer;
    };
    if (std::erase_if(effects, sets_it) != 0) {
      timers_.set(*timer, now.steady);
      early_.emplace_back(SetTimer{*timer, now.steady});
    }
  }
  queue_.push({.effects = std::move(effects),
               .waiters = std::exchange(waiters_, {}),
               .batch = written_ + (waits_for_room ? 1 : 0),
               .progress = core_.progress(),
               .stamp = core_.stamp(),
               .bytes = bytes});
  return {};
}

bool StepRunner::may_send_early() const {
  // A crash must not take back the layout, reap epoch or incarnation that a message names.
  return !batch_is_held_ && durable() < written_ && core_.stamp() == durable_stamp_ &&
         core_.progress().is_of_run(durable_progress_);
}

void StepRunner::release_early(std::vector<Effect>& effects) {
  const auto is_early = [this](const Effect& effect) {
    const auto* send = std::get_if<Send>(&effect);
    if (send == nullptr) {
      const auto* set = std::get_if<SetTimer>(&effect);
      return set != nullptr && set->timer.kind == TimerKind::health_check;
    }
    return send->needed_step <= durable_progress_.step ||
           (canary(Canary::own_copy_counts_unsynced) &&
            holds_alternative<WriteReply>(send->message.body));
  };
  for (Effect& effect : effects) {
    if (!is_early(effect)) continue;
    if (const auto* set = std::get_if<SetTimer>(&effect)) {
      timers_.set(set->timer, set->at);
      early_.emplace_back(*set);
      continue;
    }
    sometimes(Sometimes::write_was_sent_early);
    Body& body = std::get<Send>(early_.emplace_back(std::move(effect))).message.body;
    // A peer that knew of this step would take its loss in a power failure for a rollback.
    Progress* progress = progress_of(body);
    if (progress != nullptr && !canary(Canary::early_write_names_its_step)) {
      *progress = durable_progress_;
    }
  }
  std::erase_if(effects, is_early);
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

Status StepRunner::end_sync(Now now, const Status& result, Duration took) {
  DYNAKV_CHECK(syncing_.has_value());
  const std::uint64_t covered = *std::exchange(syncing_, std::nullopt);
  if (effects_wait_for_sync_) {
    core_.sync_times().end(now.steady, took);
    if (result && covered < written_) core_.sync_times().begin(now.steady);
  }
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
  if (!step && has_early_effects()) return WaitingStep{.effects = std::exchange(early_, {})};
  if (!step) return step;
  durable_progress_ = step->progress;
  durable_stamp_ = step->stamp;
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
  // The front ends read the time without an input to the core.
  if (core_.has_clock_jumped(now) && !core_.clock_status().is_being_checked) {
    step_is_open_ = true;
    core_.check_clock(now, out_);
  }
  while (const auto timer = timers_.take_due(now.steady)) handle_timer(now, *timer);
  if (now.steady >= retry_at_) retry();
}

Status StepRunner::stop(Now now) {
  syncing_.reset();
  core_.stop(now, out_);
  if (const Status ended = end_step(now); !ended) return ended;
  if (batch_is_held_) {
    return fail(ErrorCode::disk_full, "the disk is full; the last batch could not be written");
  }
  if (Status synced = store_.sync(); !synced) return synced;
  synced_ = written_;
  return {};
}

void StepRunner::abandon(const Status& why) {
  queue_.fail_all(why);
  early_.clear();
  for (const Waiter& waiter : std::exchange(waiters_, {})) waiter(why);
}

Hello StepRunner::hello_for(const NodeId& peer) const {
  Hello hello = core_.hello_for(peer);
  hello.progress = durable_progress_;
  return hello;
}

}  // namespace dynakv
