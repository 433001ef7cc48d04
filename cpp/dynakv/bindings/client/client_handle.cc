#include "dynakv/bindings/client/client_handle.h"

#include <pybind11/stl.h>

#include <limits>
#include <optional>
#include <utility>

#include "dynakv/bindings/client/bind_client.h"
#include "dynakv/bindings/common/bind_errors.h"
#include "dynakv/bindings/common/results.h"
#include "dynakv/node/observe/health_findings.h"
#include "dynakv/protocol/messages/admin/peer_state.h"
#include "dynakv/protocol/messages/admin/status_messages.h"
#include "dynakv/protocol/messages/client/item_range_messages.h"
#include "dynakv/protocol/messages/client/scan_messages.h"
#include "dynakv/protocol/messages/membership/layout_messages.h"

namespace dynakv {

namespace py = pybind11;

namespace {

const char* name_of(CopyState state) {
  switch (state) {
    case CopyState::none:
      return "none";
    case CopyState::tombstone:
      return "tombstone";
    case CopyState::value:
      return "value";
    case CopyState::damaged:
      return "damaged";
  }
  return "";
}

}  // namespace

py::dict status_fields(bool ready, LayoutVersion version, std::uint64_t incarnation,
                       const std::vector<PeerStatus>& peers, const Layout* layout) {
  py::list connected;
  py::list known;
  for (const PeerStatus& peer : peers) {
    const std::string name = peer.name.empty() ? name_in(layout, peer.node) : peer.name;
    if (peer.connected) connected.append(py::str(name));
    py::dict row;
    row["id"] = to_string(peer.node);
    row["name"] = name;
    row["address"] = peer.address;
    row["state"] = name_of(peer.state);
    row["incarnation"] = peer.incarnation;
    row["in_layout"] = peer.in_layout;
    row["zone"] = peer.zone;
    row["capacity"] = peer.capacity_percent / 100.0;
    row["connected"] = peer.connected;
    row["equal_ago"] = py::none();
    if (peer.was_equal) row["equal_ago"] = seconds_of(peer.equal_ago);
    row["silent_for"] = seconds_of(peer.silent_for);
    row["lag"] = seconds_of(peer.lag);
    row["symptom"] = name_of(peer.symptom);
    row["disk_full"] = peer.disk_full;
    row["disk_total_bytes"] = peer.disk.total_bytes;
    row["disk_free_bytes"] = peer.disk.free_bytes;
    known.append(std::move(row));
  }
  py::dict fields;
  fields["ready"] = ready;
  fields["layout_version"] = to_number(version);
  fields["incarnation"] = incarnation;
  fields["connected"] = connected;
  fields["peers"] = known;
  return fields;
}

namespace {

// Handing over few operations takes less time than getting the interpreter lock back.
constexpr std::size_t kSubmitWithLockMax = 16;

class RealBatch final : public BatchHandle {
 public:
  RealBatch(std::shared_ptr<RealClient> client, std::shared_ptr<Batch> batch, Requested requested)
      : BatchHandle(std::move(requested)), client_(std::move(client)), batch_(std::move(batch)) {}

  void wait() override {
    const Batch& batch = *batch_;
    while (true) {
      {
        const WithoutGil section;
        if (batch.wait_for(kSignalSlice)) return;
      }
      if (PyErr_CheckSignals() != 0) {
        batch_->cancel();
        throw py::error_already_set();
      }
    }
  }
  const Batch* report_to(const std::shared_ptr<CompletionQueue>& queue) override {
    batch_->report_to(queue);
    return &*batch_;
  }
  std::vector<ClientEvent> take_events() override { return client_->take_events(); }
  void cancel() override { batch_->cancel(); }
  bool is_done() const override { return batch_->done(); }

 private:
  std::vector<Reply> take_replies() override { return batch_->take_results(); }
  std::shared_ptr<const Layout> layout() const override { return client_->newest_layout(); }
  WallTime cluster_time() const override { return client_->cluster_time(); }

  std::shared_ptr<RealClient> client_;
  Owned<Batch> batch_;
};

py::dict to_object(const BucketReport& report) {
  py::dict buckets;
  for (const auto& [name, counts] : report.buckets) {
    buckets[py::bytes(name)] =
        py::make_tuple(counts.keys, counts.bytes, counts.tombstones, counts.keys_with_siblings);
  }
  py::dict fields;
  fields["buckets"] = buckets;
  fields["slots_by_position"] = report.slots_by_position;
  fields["slots_missing"] = report.slots_missing;
  fields["slots_to_erase"] = report.slots_to_erase;
  fields["slots_unerasable"] = report.slots_unerasable;
  return fields;
}

py::list to_list(const std::vector<HotKey>& keys) {
  py::list list;
  for (const auto& [bucket, key, rate] : keys) {
    list.append(py::make_tuple(py::bytes(bucket), py::bytes(key), rate));
  }
  return list;
}

py::list to_list(const std::vector<Traffic>& traffic) {
  py::list list;
  for (const auto& [name, requests, received, sent] : traffic) {
    list.append(py::make_tuple(py::bytes(name), requests, received, sent));
  }
  return list;
}

py::list to_list(const std::vector<JournalState>& journals) {
  py::list list;
  for (const auto& [bucket, floor, end, oldest_ms] : journals) {
    list.append(py::make_tuple(py::bytes(bucket), end - floor, oldest_ms));
  }
  return list;
}

py::list to_list(const std::vector<IndexState>& indexes) {
  py::list list;
  for (const auto& [bucket, name, slots_unbuilt, is_corrupt] : indexes) {
    list.append(py::make_tuple(py::bytes(bucket), py::bytes(name), slots_unbuilt, is_corrupt));
  }
  return list;
}

py::tuple to_object(const NodeActivity& activity) {
  py::list databases;
  for (const DatabaseReplica& each : activity.databases) {
    databases.append(
        py::make_tuple(py::bytes(each.bucket), each.rank(), each.key_count, each.is_lagging));
  }
  return py::make_tuple(databases, to_list(activity.hot_keys), to_list(activity.large_keys),
                        to_list(activity.users), to_list(activity.buckets));
}

py::list findings_in(const StatusReply& reply) {
  const NodeStatus status{.name = reply.name,
                          .ready = reply.ready,
                          .recovering = !reply.incomplete_slots.empty(),
                          .symptom = reply.symptom,
                          .peers = reply.peers,
                          .counters = {reply.counters.begin(), reply.counters.end()}};
  py::list findings;
  for (const auto& [level, subject, text] : health_findings(status)) {
    findings.append(py::make_tuple(static_cast<int>(level), subject, py::bytes(text)));
  }
  return findings;
}

py::object to_object(StatusReply& reply, const Layout* layout) {
  py::dict fields =
      status_fields(reply.ready, reply.layout, reply.incarnation, reply.peers, layout);
  py::dict counters;
  for (const auto& [name, value] : reply.counters) counters[py::str(name)] = value;
  fields["counters"] = counters;
  fields["findings"] = findings_in(reply);
  fields["symptom"] = name_of(reply.symptom);
  py::dict settings;
  for (const auto& [name, value] : reply.settings) settings[py::bytes(name)] = py::bytes(value);
  fields["settings"] = settings;
  fields["recovering"] = !reply.incomplete_slots.empty();
  fields["incomplete_slots"] = py::bytes(reply.incomplete_slots);
  py::dict holding;
  holding["copy"] = name_of(reply.holding.copy);
  holding["digest"] = reply.holding.digest;
  py::list hinted;
  for (const NodeId& owner : reply.holding.hinted) hinted.append(py::str(name_in(layout, owner)));
  holding["hinted"] = hinted;
  holding["in_flight"] = reply.holding.is_in_flight;
  py::list objects;
  for (const auto& [object] : reply.holding.objects) objects.append(py::bytes(object));
  holding["objects"] = objects;
  fields["holding"] = holding;
  if (reply.has_report) fields["report"] = to_object(reply.report);
  if (reply.has_activity) {
    fields["activity"] = to_object(reply.activity);
    fields["journals"] = to_list(reply.activity.journals);
    fields["indexes"] = to_list(reply.activity.indexes);
  }
  return fields;
}

py::object to_object(const RangeReply& reply) {
  py::list objects;
  for (const HeldObject& each : reply.objects) {
    objects.append(py::make_tuple(py::bytes(each.bucket), py::bytes(each.key), each.digest));
  }
  py::dict fields;
  fields["digests"] = reply.digests;
  fields["objects"] = objects;
  fields["cut"] = reply.is_cut;
  return fields;
}

/// The page as a list of (sort key, Got), and its cursor.
py::object to_object(ItemRangeReply& page, const std::shared_ptr<const Layout>& layout,
                     WallTime now) {
  const ReadOrigin origin{hash64(page.keyspace), page.asked_under};
  py::list items;
  for (auto& [sort_key, object] : page.items) {
    GetReply reply{.object = std::move(object),
                   .answered = page.answered,
                   .all_answered = page.all_answered,
                   .is_strict = true,
                   .explain = page.explain,
                   .origin = origin,
                   .time_ms = page.time_ms};
    const std::uint64_t scope = context_scope(page.keyspace, page.collection + sort_key);
    items.append(py::make_tuple(py::bytes(sort_key), Got(std::move(reply), scope, layout, now)));
  }
  return py::make_tuple(items, py::bytes(page.next));
}

}  // namespace

py::object reply_to_python(Reply reply, const char* verb, std::uint64_t scope,
                           const std::shared_ptr<const Layout>& layout, WallTime now) {
  if (auto* got = get_if<GetReply>(&reply.outcome)) {
    return py::cast(Got(std::move(*got), scope, layout, now));
  }
  if (auto* wrote = get_if<WriteReply>(&reply.outcome)) {
    return py::cast(Wrote{std::move(*wrote), verb, scope, layout, now});
  }
  if (auto* status = get_if<StatusReply>(&reply.outcome)) {
    return to_object(*status, layout.get());
  }
  if (const auto* range = get_if<RangeReply>(&reply.outcome)) return to_object(*range);
  if (const auto* scanned = get_if<ScanReply>(&reply.outcome)) {
    py::list names;
    for (const auto& [name] : scanned->names) names.append(py::bytes(name));
    return py::make_tuple(names, py::bytes(scanned->next));
  }
  if (auto* page = get_if<ItemRangeReply>(&reply.outcome)) {
    return to_object(*page, layout, now);
  }
  if (const auto* backup = get_if<BackupReply>(&reply.outcome)) {
    return py::bytes(backup->directory);
  }
  if (const auto* chosen = get_if<LayoutReply>(&reply.outcome)) {
    return py::cast(std::make_shared<LayoutView>(
        std::make_shared<const Layout>(unwrap(decode_layout(chosen->layout)))));
  }
  if (auto* error = get_if<ErrorReply>(&reply.outcome)) {
    return to_exception(std::move(*error), {verb, scope, layout, now});
  }
  return to_exception(Error{ErrorCode::protocol, "the node sent an unexpected reply type"});
}

std::vector<Reply> BatchHandle::take() {
  if (!is_done()) raise_error({ErrorCode::internal, "the batch has not finished"});
  return take_replies();
}

py::object BatchHandle::to_result(Reply& reply, const std::shared_ptr<const Layout>& layout) const {
  const auto index = to_number(reply.operation);
  const std::uint64_t scope = index < requested_.scopes.size() ? requested_.scopes[index] : 0;
  return reply_to_python(std::move(reply), requested_.verb, scope, layout, cluster_time());
}

py::list BatchHandle::take_all() {
  std::vector<Reply> replies = take();
  const std::shared_ptr<const Layout> newest = layout();
  py::list results(replies.size());
  for (std::size_t i = 0; i < replies.size(); ++i) results[i] = to_result(replies[i], newest);
  return results;
}

py::object BatchHandle::take_one() {
  std::vector<Reply> replies = take();
  py::object result = to_result(replies.at(0), layout());
  if (PyExceptionInstance_Check(result.ptr())) {
    PyErr_SetObject(py::type::handle_of(result).ptr(), result.ptr());
    throw py::error_already_set();
  }
  return result;
}

Client& RealClient::own() const {
  return client_.own([this](const Client& inherited) {
    if (is_closed_) raise_error({ErrorCode::closed, "the client is closed; connect again"});
    return unwrap(inherited.reopen(newest_layout_.get()));
  });
}

std::shared_ptr<const Layout> RealClient::newest_layout() {
  if (!client_.is_foreign()) newest_layout_ = client_->layout();
  return newest_layout_;
}

std::vector<ClientEvent> RealClient::take_events() {
  return client_.is_foreign() ? std::vector<ClientEvent>() : client_->take_events();
}

SharedBatch RealClient::submit(std::vector<Operation> operations, Requested requested) {
  Client& client = own();
  if (is_closed_) raise_error({ErrorCode::closed, "the client is closed; connect again"});
  if (!kinds_.empty() && !has_layout()) {
    for (Operation& operation : operations) {
      const auto kind = kinds_.find(bucket_of_keyspace(keyspace_of(operation)));
      if (kind == kinds_.end()) continue;
      std::visit([&](auto& its) { its.options.expected_kind = kind->second; }, operation);
    }
  }
  std::optional<WithoutGil> section;
  if (operations.size() > kSubmitWithLockMax) section.emplace();
  const std::uint64_t tag = requested.tag;
  std::shared_ptr<Batch> batch =
      tag == 0 ? client.submit(std::move(operations)) : client.submit(std::move(operations), tag);
  section.reset();
  return std::make_shared<RealBatch>(shared_from_this(), std::move(batch), std::move(requested));
}

SharedBatch RealClient::await_change(WatchWait wait, std::uint64_t tag) {
  Client& client = own();
  if (is_closed_) raise_error({ErrorCode::closed, "the client is closed; connect again"});
  return std::make_shared<RealBatch>(
      shared_from_this(), client.await_change(std::move(wait), tag),
      Requested{"watch", {}, std::numeric_limits<double>::infinity(), tag});
}

void RealClient::end_watch(WatchId watch) {
  if (!client_.is_foreign() && !is_closed_) client_->end_watch(watch);
}

std::shared_ptr<LayoutView> RealClient::layout() {
  std::shared_ptr<const Layout> newest = newest_layout();
  if (newest == nullptr) {
    raise_error({ErrorCode::no_nodes_available,
                 "the client has not reached the cluster yet, so it has no layout"});
  }
  if (!view_ || view_->shared() != newest) {
    view_ = std::make_shared<LayoutView>(std::move(newest));
  }
  return view_;
}

void RealClient::close() {
  is_closed_ = true;
  if (client_.is_foreign()) return;  // the parent closes it
  Client& open = *client_;
  const WithoutGil section(WithoutGil::Purpose::closing);
  open.close();
}

void RealClient::forget_flow(FlowId flow) {
  if (client_.is_foreign() || is_closed_) return;
  client_->forget_flow(flow);
}

void RealClient::remember(FlowId flow, std::vector<SeenKey> keys) {
  if (!is_closed_) own().remember(flow, std::move(keys));
}

std::vector<std::uint64_t> RealClient::drain() {
  std::vector<std::uint64_t> tags;
  for (const std::shared_ptr<Batch>& batch : own().drain()) tags.push_back(batch->tag());
  return tags;
}

}  // namespace dynakv
