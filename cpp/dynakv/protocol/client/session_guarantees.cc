#include "dynakv/protocol/client/session_guarantees.h"

#include <utility>

#include <algorithm>
#include <set>
#include "dynakv/domain/layout/bucket_clears.h"
#include "dynakv/domain/object/object_kinds.h"
#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/config/sometimes.h"
#include "dynakv/protocol/messages/client/get_reply.h"
#include "dynakv/protocol/messages/client/write_reply.h"

namespace dynakv {
namespace {

/// REQUIRES: the operation is a get or a write.
std::uint64_t scope_of(const AnyOperation& operation) {
  if (const auto* get = std::get_if<GetOperation>(&operation)) {
    return context_scope(get->bucket, get->key);
  }
  const auto& write = std::get<WriteOperation>(operation);
  return context_scope(write.bucket, write.key);
}

void note_seen_before(const SeenVersion* seen, const SeenVersion& read, GetReply& reply) {
  reply.is_first_read = seen == nullptr;
  if (seen != nullptr && seen->context != read.context) {
    reply.seen_before = std::make_shared<const Context>(seen->context);
  }
}

}  // namespace

FlowId SessionGuarantees::flow_of(const AnyOperation& operation) {
  if (const auto* get = std::get_if<GetOperation>(&operation)) return get->options.flow;
  if (const auto* write = std::get_if<WriteOperation>(&operation)) return write->options.flow;
  return {};
}

const SeenVersion* SessionGuarantees::bind_key(const KeyRef& key, FlowId flow,
                                               PendingOperation& pending) {
  view_.expect(key.slot());
  pending.hashes = key.hashes();
  pending.scope = context_scope(key);
  return flow == FlowId{} ? nullptr : memory_.find(flow, pending.scope);
}

void SessionGuarantees::begin_get(const GetOperation& get, PendingOperation& pending) {
  const SeenVersion* seen = bind_key({get.bucket, get.key}, get.options.flow, pending);
  if (seen != nullptr) pending.seen_before = *seen;
}

void SessionGuarantees::begin_write(WriteOperation& write, PendingOperation& pending) {
  const FlowId flow = write.has_context ? FlowId{} : write.options.flow;
  const SeenVersion* seen = bind_key({write.bucket, write.key}, flow, pending);
  if (write.kind == WriteKind::remove && write.precondition == Precondition::overwrite) {
    write.order = WriteOrder::first_owner;
  }
  if (write.has_context) return;
  write.context_scope = pending.scope;
  if (seen != nullptr && write.precondition == Precondition::none) {
    write.context = seen->context;
    if (write.empties_key && (seen->is_written || seen->live.empty()) &&
        traits_of(view_.layout().properties_of(write.bucket).kind).writes_by_context) {
      write.precondition = Precondition::overwrite;
      if (!seen->live.empty()) pending.prior_read.make_optional();
    }
  } else if (write.kind == WriteKind::remove) {
    write.precondition = Precondition::overwrite;
  }
}

bool SessionGuarantees::is_tracked(const PendingOperation& pending, FlowId flow) const {
  const BytesView bucket = pending.key().bucket;
  return flow != FlowId{} && traits_of(view_.layout().properties_of(bucket).kind).has_sessions;
}

void SessionGuarantees::follow_clears() {
  if (!view_.has_layout()) return;
  const LayoutVersion known = std::exchange(followed_, view_.version());
  if (known < view_.layout().clears.pruned_until) return memory_.forget_all();
  std::set<std::uint64_t> hashes;
  for (const Bytes& bucket : cleared_after(view_.layout(), known)) {
    hashes.insert({hash64(bucket), hash64(item_keyspace_of(bucket))});
  }
  if (!hashes.empty()) memory_.forget_buckets(hashes);
}

bool SessionGuarantees::is_outdated(const ReadOrigin& origin) const {
  if (origin.layout == view_.version()) return false;
  const BucketClears& clears = view_.layout().clears;
  return origin.layout < clears.pruned_until ||
         std::ranges::any_of(clears.versions, [&](const auto& clear) {
           return clear.second > origin.layout &&
                  (hash64(clear.first) == origin.bucket_hash ||
                   hash64(item_keyspace_of(clear.first)) == origin.bucket_hash);
         });
}

Result<SessionGuarantees::ReadVerdict> SessionGuarantees::check_read(PendingOperation& pending,
                                                                     GetReply& reply) {
  const GetOperation& get = std::get<GetOperation>(pending.what);
  const FlowId flow = get.options.flow;
  reply.origin = {pending.hashes.bucket_hash, pending.attempt.layout};
  if (is_outdated(reply.origin)) return ReadVerdict::overtaken;
  if (!is_tracked(pending, flow)) {
    return pending.try_confirm_absence(reply) ? ReadVerdict::unconfirmed : ReadVerdict::accepted;
  }
  auto read = SeenVersion::of_object(reply.object);
  if (!read) return fail(read.error());
  const SeenVersion* seen = memory_.find(flow, pending.scope);
  const ReadOrder order = seen == nullptr || canary(Canary::session_goes_back)
                              ? ReadOrder::current
                              : order_of(*read, *seen, reply.forgotten);
  // With strict quorums, an acknowledged write that all owners lack is lost. With sloppy quorums
  // it may still be in a hint.
  const bool is_all_there_is = reply.all_answered && get.options.mode != QuorumMode::sloppy &&
                               view_.layout().properties_of(get.bucket).mode == QuorumMode::strict;
  const bool goes_back = order != ReadOrder::current;
  if (goes_back && order_of(*read, pending.seen_before, reply.forgotten) == ReadOrder::current) {
    sometimes(Sometimes::read_was_overtaken);
    pending.seen_before = *seen;
    return ReadVerdict::overtaken;
  }
  if (order == ReadOrder::misses_removal && reply.all_answered && !is_all_there_is) {
    // Only hints hold the removal, or the value has expired by another node's clock. The session
    // knows the right answer, which is not that of the owners.
    Bytes corrected = without_removed(reply.object, *seen, reply.forgotten);
    reply.is_strict = reply.is_strict && corrected == reply.object;
    reply.object = std::move(corrected);
    read = SeenVersion::of_object(reply.object);
  } else if (goes_back && !is_all_there_is) {
    return ReadVerdict::stale;
  }
  if (pending.try_confirm_absence(reply)) return ReadVerdict::unconfirmed;
  if (get.options.is_provisional) note_seen_before(seen, *read, reply);
  if (!get.options.is_provisional) {
    if (seen == nullptr || *seen != *read) {
      memory_.set(flow, pending.scope, std::move(*read), pending.hashes.bucket_hash);
    }
  } else if (seen != nullptr && (goes_back || !read->context.descends(seen->context.events()))) {
    // remember() only adds, but a value that this read lacks no longer exists.
    memory_.set(flow, pending.scope, {});
  }
  return ReadVerdict::accepted;
}

void SessionGuarantees::note_write(const PendingOperation& pending, const WriteReply& reply) {
  const auto& write = std::get<WriteOperation>(pending.what);
  const FlowId flow = write.options.flow;
  if (is_tracked(pending, flow) &&
      !is_outdated({pending.hashes.bucket_hash, pending.attempt.layout})) {
    const SeenVersion* seen = memory_.find(flow, pending.scope);
    // The write has replaced everything else that its reply covers.
    SeenVersion known{.context = reply.context, .is_written = true};
    if (reply.dot.counter != 0) known.live.push_back(reply.dot);
    const bool has_seen_more = seen != nullptr && seen->context != write.context;
    sometimes(Sometimes::flow_wrote_concurrently, has_seen_more);
    // Keep what the session has seen since the write started.
    if (has_seen_more) known.join(*seen);
    memory_.set(flow, pending.scope, std::move(known), pending.hashes.bucket_hash);
  }
}

void SessionGuarantees::note_failed(const PendingOperation& pending) {
  const auto* write = std::get_if<WriteOperation>(&pending.what);
  const SeenVersion* seen =
      write != nullptr ? memory_.find(write->options.flow, pending.scope) : nullptr;
  if (seen == nullptr || seen->is_written) return;
  SeenVersion known = *seen;
  known.is_written = true;
  memory_.set(write->options.flow, pending.scope, std::move(known), pending.hashes.bucket_hash);
}

void SessionGuarantees::discard(const GetOperation& get) {
  if (get.options.is_provisional) return;
  memory_.set(get.options.flow, context_scope(get.bucket, get.key), {});
}

void SessionGuarantees::remember(FlowId flow, std::span<const SeenKey> keys) {
  for (const auto& [scope, version, origin] : keys) {
    if (is_outdated(origin)) continue;
    const SeenVersion* seen = memory_.find(flow, scope);
    if (seen != nullptr && *seen == version) continue;
    // The session may have read or written the key since.
    SeenVersion known = version;
    if (seen != nullptr) known.join(*seen);
    memory_.set(flow, scope, std::move(known), origin.bucket_hash);
  }
}

void SessionGuarantees::prefetch(std::span<const AnyOperation* const> operations) const {
  if (!memory_.is_worth_expecting(operations.size())) return;
  std::vector<SessionMemory::Name> names;
  names.reserve(operations.size());
  for (const AnyOperation* operation : operations) {
    const FlowId flow = flow_of(*operation);
    if (flow != FlowId{}) names.push_back({flow, scope_of(*operation)});
  }
  memory_.expect(names);
}

}  // namespace dynakv
