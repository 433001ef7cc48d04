#include "dynakv/sim/workloads/feed_consumer.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "dynakv/domain/object/object_format.h"
#include "dynakv/domain/object/object_kinds.h"
#include "dynakv/domain/object/reader_view.h"
#include "dynakv/domain/object/typed_value.h"
#include "dynakv/domain/strong/record.h"

namespace dynakv {
namespace {

constexpr Duration kConsumerPollInterval = seconds(1);
constexpr Duration kConsumerRestartDelay = seconds(2);

}  // namespace

std::string shown_state_of(BytesView encoded, WallTime wall) {
  if (encoded.empty()) return {};
  const Object object = decode_object(encoded).value();
  std::set<Bytes> values;
  if (traits_of(object.kind()).has_entries) {
    const TypedValue typed = read_typed(object, wall);
    for (const auto& [name, cell] : typed.cells) values.insert(Bytes(name) + "=" + cell.text());
  } else {
    for (const ShownSibling& each : shown_siblings(object, wall)) {
      values.insert(each.sibling->payload.value);
    }
  }
  std::string text;
  for (const Bytes& value : values) text.append(value).append(";");
  return text;
}

void FeedConsumer::resume() {
  kill();
  reader_ = std::make_unique<FeedReader>(setup_.terms, saved_);
  advance_after({});
}

void FeedConsumer::kill() {
  ++run_;
  reader_.reset();
  is_waiting_ = awaits_notice_ = is_caught_up_ = false;
  if (setup_.watch != WatchId{}) simulation_.end_watch(setup_.client, setup_.watch);
}

void FeedConsumer::wake() {
  awaits_notice_ = false;
  if (std::exchange(is_waiting_, false)) advance();
}

void FeedConsumer::advance_after(Duration delay) {
  simulation_.at(simulation_.now() + delay, [this, run = run_] {
    if (run == run_) advance();
  });
}

void FeedConsumer::advance() {
  const Layout* layout = simulation_.session(setup_.client).layout();
  if (layout == nullptr) return advance_after(kConsumerPollInterval);
  Result<FeedStep> step = reader_->next(steady(), *layout);
  if (!step) {
    trouble_ = step.error().message;
    reader_ = std::make_unique<FeedReader>(setup_.terms, saved_);
    is_caught_up_ = false;
    return advance_after(kConsumerRestartDelay);
  }
  if (auto* requests = std::get_if<std::vector<AnyOperation>>(&*step)) {
    return run(std::move(*requests));
  }
  if (const auto* batch = std::get_if<FeedBatch>(&*step)) return apply(*batch);
  const auto& pause = std::get<FeedPause>(*step);
  if (pause.outage) trouble_ = pause.outage->message;
  if (setup_.watch == WatchId{}) {
    return advance_after(pause.time == Duration{} ? kConsumerPollInterval : pause.time);
  }
  is_waiting_ = true;
  awaits_notice_ = pause.time == Duration{};
  simulation_.await_change(setup_.client, {.watch = setup_.watch,
                                           .bucket = setup_.terms.bucket,
                                           .interval = kConsumerPollInterval,
                                           .timeout = pause.time,
                                           .is_feed = true});
}

void FeedConsumer::run(std::vector<AnyOperation> requests) {
  if (on_gets && std::holds_alternative<GetOperation>(requests.front())) on_gets();
  replies_.assign(awaited_count_ = requests.size(), {});
  for (std::size_t i = 0; i < requests.size(); ++i) {
    setup_.start(setup_.client, std::move(requests[i]), [this, i, run = run_](const Body& outcome) {
      if (run != run_) return;
      replies_[i].outcome = outcome;
      if (--awaited_count_ > 0) return;
      reader_->take(steady(), std::move(replies_));
      advance_after({});
    });
  }
}

void FeedConsumer::apply(const FeedBatch& batch) {
  if (batch.is_reset) {
    copy_.clear();
    replaced_.clear();
    went_back_.reset();
    ++reset_count_;
  }
  const Bytes& bucket = setup_.terms.bucket;
  for (const FeedChange& change : batch.changes) {
    const SimKey key{change.key, change.is_item ? item_keyspace_of(bucket) : bucket};
    check_order(key, copy_[key], change.reply.object);
    copy_[key] = change.reply.object;
  }
  const std::uint64_t run = run_;
  if (on_applied) on_applied(batch);
  if (run != run_) return;
  saved_ = decode_cursor(batch.cursor, bucket).value();
  is_caught_up_ = batch.is_caught_up;
  advance_after({});
}

void FeedConsumer::check_order(const SimKey& key, BytesView before, BytesView after) {
  const Object earlier = before.empty() ? Object() : decode_object(before).value();
  const Object later = after.empty() ? Object() : decode_object(after).value();
  if (earlier.kind() == ObjectKind::strong && later.kind() == ObjectKind::strong) {
    const std::uint64_t version = strong::version_in(later.context());
    if (version != 0 && version < strong::version_in(earlier.context())) went_back_ = key;
  }
  if (traits_of(earlier.kind()).has_entries || traits_of(later.kind()).has_entries) return;
  std::set<Dot>& replaced = replaced_[key];
  for (const Sibling& each : later.siblings()) {
    if (replaced.contains(each.dot)) went_back_ = key;
  }
  for (const Sibling& each : earlier.siblings()) {
    const bool is_gone = std::ranges::count(later.siblings(), each.dot, &Sibling::dot) == 0;
    if (is_gone && each.payload.expires_at_ms == 0) replaced.insert(each.dot);
  }
}

}  // namespace dynakv
