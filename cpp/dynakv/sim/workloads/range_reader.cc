#include "dynakv/sim/workloads/range_reader.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "dynakv/protocol/messages/client/item_range_messages.h"

namespace dynakv {
namespace {

/// Keeps runs with hundreds of items and tiny pages cheap.
constexpr int kRangePagesMax = 8;
/// A healed cluster may still lose messages.
constexpr int kFinalRangeAttempts = 10;
constexpr Duration kFinalRangeTimeout = seconds(2);
constexpr Duration kFinalRangeTimeMax = seconds(600);

/// Attempts are a second apart. A read may also be the first to meet a corrupt item, and then waits
/// for that owner's recovery, which pauses between its passes.
int final_range_attempts(const Plan& plan) {
  constexpr std::int64_t kPassCount = 3;
  const Duration pauses = plan.simulation.protocol.recovery.retry_pause * kPassCount;
  return kFinalRangeAttempts + static_cast<int>(pauses.milliseconds() / 1000);
}

SimKey collection_of(const SimKey& item) {
  return {item_key(split_item_key(item.name).partition_key, {}), item.bucket};
}

}  // namespace

void RangeReader::schedule() {
  if (plan_.collection_count == 0) return;
  for (int number = 0; number < plan_.key_count; ++number) {
    const SimKey key = key_of(plan_, number);
    if (!is_item_keyspace(key.bucket)) continue;
    collections_[collection_of(key)].emplace(split_item_key(key.name).sort_key);
  }
  for (const PlannedRange& planned : plan_.ranges) {
    simulation_.at(planned.at, [this, &planned] { begin(planned); });
  }
}

void RangeReader::begin(const PlannedRange& planned) {
  const SimKey key = key_of(plan_, planned.key);
  if (!is_item_keyspace(key.bucket) || !collections_.contains(collection_of(key))) return;
  RangeOperation operation{key.bucket,
                           collection_of(key).name,
                           {.is_reversed = planned.is_reversed, .count_max = planned.page_size},
                           {.quorum = planned.quorum}};
  if (planned.starts_at_key) operation.range.continue_at(split_item_key(key.name).sort_key);
  ask({.client = planned.client, .operation = std::move(operation), .pages_left = kRangePagesMax});
}

void RangeReader::ask(Read read) {
  read.asked_at = simulation_.now();
  const int client = read.client;
  RangeOperation operation = read.operation;
  // The operation may end at once, so it is known before it starts.
  pending_.emplace(simulation_.next_operation(), std::move(read));
  simulation_.start(client, std::move(operation));
}

void RangeReader::ask_after(Duration pause, Read read) {
  ++waiting_count_;
  simulation_.at(simulation_.now() + pause, [this, next = std::move(read)] {
    --waiting_count_;
    ask(next);
  });
}

bool RangeReader::take(const Reply& reply) {
  auto asked = pending_.extract(reply.operation);
  if (asked.empty()) return false;
  Read& read = asked.mapped();
  if (const auto* page = get_if<ItemRangeReply>(&reply.outcome)) {
    check_page(read, *page);
    if (page->next.empty() || --read.pages_left == 0) return true;
    read.operation.range.continue_at(page->next);
    if (read.attempts_left > 0) read.attempts_left = final_range_attempts(plan_);
    ask_after({}, std::move(read));
  } else if (read.attempts_left > 1) {
    --read.attempts_left;
    ask_after(seconds(1), std::move(read));
  } else if (read.attempts_left == 1) {
    const Error& error = get_as<ErrorReply>(reply.outcome).error;
    // An impatient client's own retries can fill nodes that admit only a few requests. Requests
    // that never end are I23's to report.
    const bool admits_few = std::cmp_less(plan_.simulation.protocol.admission.in_flight_max,
                                          plan_.simulation.client.attempts_max);
    if ((error.code == ErrorCode::overloaded && admits_few) || meets_lost_item(read)) return true;
    oracle_.report("range", "a healed cluster does not serve a range read: " + error.message);
  }
  return true;
}

bool RangeReader::meets_lost_item(const Read& read) const {
  const SimKey name{read.operation.key, read.operation.bucket};
  return std::ranges::any_of(collections_.at(name), [&](const Bytes& sort_key) {
    return oracle_.is_only_copy_corrupt({name.name + sort_key, name.bucket});
  });
}

void RangeReader::check_page(const Read& read, const ItemRangeReply& page) {
  const auto& [keyspace, collection, range, options] = read.operation;
  // What the page covers is the range without the part that follows its cursor.
  ItemRange covered = range;
  if (!page.next.empty()) (range.is_reversed ? covered.start : covered.stop) = page.next;
  const auto is_covered = [&](BytesView key) {
    return key >= covered.start && (covered.stop.empty() || key < covered.stop);
  };
  if (!covered.stop.empty() && !page.next.empty() && covered.start >= covered.stop) {
    oracle_.report("range", "a page made no progress");
  }
  const std::set<Bytes>& sort_keys = collections_.at({collection, keyspace});
  std::map<BytesView, BytesView> listed;
  BytesView previous;
  for (const auto& [sort_key, object] : page.items) {
    if (!sort_keys.contains(sort_key) || !is_covered(sort_key) ||
        listed.size() == range.count_max ||
        (!previous.empty() && !range.is_before(previous, sort_key))) {
      oracle_.report("range", "a page lists " + printable(sort_key) + " where it does not belong");
    }
    listed.emplace(sort_key, object);
    previous = sort_key;
  }
  for (const Bytes& sort_key : sort_keys) {
    if (!is_covered(sort_key)) continue;
    const auto item = listed.find(sort_key);
    const Oracle::Started started{.planned = {.client = read.client, .quorum = options.quorum},
                                  .key = {collection + sort_key, keyspace},
                                  .at = read.asked_at};
    oracle_.range_covered(started, {.object = item == listed.end() ? Bytes() : Bytes(item->second),
                                    .answered = page.answered,
                                    .all_answered = page.all_answered,
                                    .is_strict = true});
  }
}

void RangeReader::check_end() {
  if (oracle_.has_lasting_damage() || plan_.exceeds_loss_budget) return;
  bool is_reversed = false;
  for (const auto& [collection, sort_keys] : collections_) {
    is_reversed = !is_reversed;
    ask({.operation = {collection.bucket,
                       collection.name,
                       {.is_reversed = is_reversed, .count_max = 100},
                       {.timeout = kFinalRangeTimeout, .read_repair = ReadRepair::off}},
         .pages_left = std::numeric_limits<int>::max(),
         .attempts_left = final_range_attempts(plan_)});
    simulation_.run_until([this] { return pending_.empty() && waiting_count_ == 0; },
                          kFinalRangeTimeMax);
  }
}

}  // namespace dynakv
