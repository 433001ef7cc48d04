#include "dynakv/node/resp/execution/trial_partition.h"

#include <algorithm>
#include <utility>

#include "dynakv/base/check.h"
#include "dynakv/protocol/routing/write_order.h"

namespace dynakv::resp {

Result<std::int64_t> TrialPartition::apply(BytesView, const TypedStep& step) {
  if (const Status valid = validate_step(step, value_bytes_max_); !valid)
    return fail(valid.error());
  const std::size_t index = step_count_++;
  is_blind_ = is_blind_ && is_blind_step(step, index);
  has_replaced_value_ = has_replaced_value_ || replaces_value(step);
  if (steps_ != nullptr) steps_->add(step);
  return index < results_.size() ? static_cast<std::int64_t>(results_[index]) : 0;
}

void FetchedPartition::add(BytesView key, std::unique_ptr<ObjectSnapshot> snapshot,
                           bool is_fetched) {
  const std::size_t entry_count = snapshot->partition().entry_count();
  keys_.push_back({key, std::move(snapshot), entry_count, is_fetched});
}

bool FetchedPartition::contains(BytesView key) const {
  return std::ranges::find(keys_, key, &Fetched::key) != keys_.end();
}

FetchedPartition::Fetched& FetchedPartition::fetched(BytesView key) {
  DYNAKV_CHECK(contains(key));
  return *std::ranges::find(keys_, key, &Fetched::key);
}

Partition& FetchedPartition::read(BytesView key) {
  Fetched& one = fetched(key);
  if (!one.is_fetched) throw Unfetched{key};
  one.was_read = true;
  return one.snapshot->partition();
}

Result<std::int64_t> FetchedPartition::apply(BytesView key, const TypedStep& step) {
  Fetched& one = fetched(key);
  if (one.steps.operation.steps.empty()) written_.push_back(&one);
  one.steps.add(step);
  return one.snapshot->partition().apply(key, step);
}

}  // namespace dynakv::resp
