#include "dynakv/protocol/messages/replication/write_batch.h"

#include <utility>

#include "dynakv/protocol/messages/replication/replica_messages.h"

namespace dynakv {
namespace {

/// Room for the writes of a usual step under load.
constexpr std::size_t kBatchCapacity = 32;

void append_put(ReplicaMultiPut& batch, RequestId id, ReplicaPut&& put) {
  batch.puts.push_back({id, put.actor, std::move(put.envelope.bucket), std::move(put.envelope.key),
                        std::move(put.object), std::move(put.premise)});
}

}  // namespace

bool fits_batch(const Body& batch, const ReplicaPut& put, std::size_t count_max) {
  if (const auto* many = get_if<ReplicaMultiPut>(&batch)) {
    return many->puts.size() < count_max && many->layout == put.envelope.layout &&
           many->progress == put.progress;
  }
  const auto& first = get_as<ReplicaPut>(batch);
  return count_max > 1 && first.envelope.layout == put.envelope.layout &&
         first.progress == put.progress;
}

void add_to_batch(Message& batch, RequestId id, ReplicaPut&& put) {
  if (auto* first = get_if<ReplicaPut>(&batch.body)) {
    ReplicaMultiPut many{first->envelope.layout, first->progress, {}};
    many.puts.reserve(kBatchCapacity);
    append_put(many, batch.id, std::move(*first));
    batch.body = std::move(many);
  }
  append_put(get_as<ReplicaMultiPut>(batch.body), id, std::move(put));
}

Message alone(const ReplicaMultiPut& of, BatchedPut put) {
  return {put.id, ReplicaPut{{std::move(put.bucket), std::move(put.key), of.layout},
                             std::move(put.object),
                             put.actor,
                             of.progress,
                             std::move(put.premise)}};
}

std::vector<Message> split_batch(const ReplicaMultiPut& batch) {
  std::vector<Message> singles;
  singles.reserve(batch.puts.size());
  for (const BatchedPut& put : batch.puts) singles.push_back(alone(batch, put));
  return singles;
}

}  // namespace dynakv
