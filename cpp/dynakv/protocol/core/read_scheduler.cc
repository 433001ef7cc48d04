#include "dynakv/protocol/core/read_scheduler.h"

#include <utility>

#include "dynakv/base/check.h"
#include "dynakv/protocol/config/sometimes.h"
#include "dynakv/protocol/machine/effect_queue.h"
#include "dynakv/protocol/messages/any_message.h"
#include "dynakv/protocol/messages/client/get_request.h"
#include "dynakv/protocol/messages/client/multi_get_messages.h"
#include "dynakv/protocol/messages/replication/multi_put_messages.h"
#include "dynakv/protocol/requests/reads/pending_read.h"
#include "dynakv/protocol/storage/store_keys.h"

namespace dynakv {
namespace {

/// Locates the objects of one multi-get. Probing the store costs half as much as a read, so once
/// the first objects are found on disk, all other uncached ones are assumed to be there too.
class ObjectSearch {
 public:
  ObjectSearch(ReadPrefetcher& prefetcher, ReadNeed need) : prefetcher_(prefetcher), need_(need) {}

  Whereabouts look_for(const KeyRef& key) {
    if (lead_ >= kLeadEnough && !prefetcher_.has_in_memory(key, need_)) return {.is_on_disk = true};
    const Whereabouts found = prefetcher_.look_for(key, need_);
    lead_ += found.is_on_disk ? 1 : -1;
    return found;
  }

 private:
  static constexpr int kLeadEnough = 2;

  ReadPrefetcher& prefetcher_;
  ReadNeed need_;
  /// Objects found on disk, minus those found elsewhere.
  int lead_ = 0;
};

}  // namespace

std::vector<Bytes> ReadScheduler::slow_objects_of(const Message& message) {
  if (!store_.is_on_disk() || fetching_object_count_ >= kFetchCountMax) return {};
  if (const auto* many = get_if<ReplicaMultiGet>(&message.body)) return slow_objects_of(*many);
  if (!prefetcher_.needs_object(message, object_key_) || !store_.is_slow(object_key_)) return {};
  return {object_key_};
}

std::vector<Bytes> ReadScheduler::slow_objects_of(const ReplicaMultiGet& request) {
  // Wait only if most objects are on disk. Otherwise the sender requests those again, and the
  // cached ones are not delayed. The first few keys are enough to decide.
  constexpr std::size_t kLeadMax = 2;
  std::vector<Bytes> slow;
  std::size_t others = 0;
  ObjectSearch search(prefetcher_, ReadNeed::version);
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

void ReadScheduler::wait_for(std::vector<Bytes> keys, const NodeId& from, Message&& message) {
  const std::size_t bytes = message_bytes(message.body);
  fetching_bytes_ += bytes;
  fetching_object_count_ += keys.size();
  fetching_.emplace(++fetch_count_, WaitingMessage{from, std::move(message), bytes, keys.size()});
  unfetched_.push_back({fetch_count_, std::move(keys)});
}

void ReadScheduler::end_wait(const WaitingMessage& waiting) {
  fetching_bytes_ -= waiting.bytes;
  fetching_object_count_ -= waiting.object_count;
}

std::optional<ReadScheduler::Fetch> ReadScheduler::take_fetch() {
  if (unfetched_.empty()) return std::nullopt;
  Fetch next = std::move(unfetched_.front());
  unfetched_.pop_front();
  return next;
}

void ReadScheduler::end_fetch(const Step& step, std::uint64_t id) {
  core_.sync_times().end_read();
  const auto ended = fetching_.extract(id);
  if (ended.empty()) return;
  WaitingMessage& waiting = ended.mapped();
  end_wait(waiting);
  if (auto* gets = get_if<MultiGet>(&waiting.message.body)) {
    // Large objects may have evicted each other from the store's cache.
    return split_gets(step, waiting.from, std::move(*gets), ColdGets::alone);
  }
  deliver(step, waiting.from, std::move(waiting.message));
}

void ReadScheduler::split_gets(const Step& step, const NodeId& from, MultiGet&& request,
                               ColdGets cold_gets) {
  std::vector<Message> singles;
  std::vector<SingleGet> cold;
  std::vector<Bytes> keys;
  const auto let_cold_wait = [&] {
    sometimes(Sometimes::multi_get_waited_for_disk);
    wait_for(std::exchange(keys, {}), from, {{}, MultiGet{request.terms, std::exchange(cold, {})}});
  };
  prefetcher_.prefetch(request);
  ObjectSearch search(prefetcher_, need_of(request.terms));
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
  for (Message& single : singles) submit(step, from, std::move(single));
  if (!request.gets.empty()) deliver(step, from, {{}, std::move(request)});
}

void ReadScheduler::submit(const Step& step, const NodeId& from, Message&& message) {
  if (auto* gets = get_if<MultiGet>(&message.body); gets && store_.is_on_disk()) {
    return split_gets(step, from, std::move(*gets), ColdGets::together);
  }
  if (holds_alternative<ReplicaMultiPut>(message.body)) {
    deliver(step, from, std::move(message));
    for (Message& single : core_.take_deferred()) submit(step, from, std::move(single));
    return;
  }
  if (std::vector<Bytes> slow = slow_objects_of(message); !slow.empty()) {
    return wait_for(std::move(slow), from, std::move(message));
  }
  auto reads = prefetcher_.reads_of(step.now, from, message);
  if (reads && store_.read_ahead(std::move(*reads))) {
    unread_.emplace_back(from, std::move(message));
    return;
  }
  deliver(step, from, std::move(message));
}

bool ReadScheduler::begin_reads() {
  // A waiting message's data may already have been read together with an earlier request.
  if (reading_count_ || (unread_.empty() && !store_.has_reads())) return false;
  reading_count_ = unread_.size();
  return true;
}

void ReadScheduler::end_reads(const Step& step) {
  DYNAKV_CHECK(reading_count_.has_value());
  for (std::size_t left = std::exchange(reading_count_, std::nullopt).value_or(0); left > 0;
       --left) {
    auto [from, message] = std::move(unread_.front());
    unread_.pop_front();
    // Skip disconnected senders, or they would appear alive.
    if (!from.is_nil()) deliver(step, from, std::move(message));
  }
}

void ReadScheduler::deliver(const Step& step, const NodeId& from, Message&& message) {
  step.is_open = true;
  core_.note_waiting_bytes(step.other_bytes + step.out.bytes() + fetching_bytes_);
  core_.handle_message(step.now, from, std::move(message), step.out);
}

void ReadScheduler::drop_messages_from(const NodeId& peer) {
  for (auto& [from, message] : unread_) {
    if (from == peer) from = {};
  }
  std::erase_if(fetching_, [&](const auto& each) {
    const bool has_gone = each.second.from == peer;
    if (has_gone) end_wait(each.second);
    return has_gone;
  });
}

}  // namespace dynakv
