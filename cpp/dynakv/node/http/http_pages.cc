#include "dynakv/node/http/http_pages.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "dynakv/adapters/openssl/openssl_digest.h"
#include "dynakv/domain/object/object_kinds.h"
#include "dynakv/domain/strong/partition_name.h"
#include "dynakv/node/http/json_page.h"
#include "dynakv/node/http/live_page.h"
#include "dynakv/node/observe/health_findings.h"
#include "dynakv/node/observe/metrics.h"
#include "dynakv/node/support/json_text.h"
#include "dynakv/node/support/percent_encoding.h"
#include "dynakv/protocol/messages/admin/peer_state.h"
#include "dynakv/protocol/messages/rights.h"

namespace dynakv {
namespace {

constexpr char kIndex[] =
    "/               live cluster dashboard\n"
    "/metrics        Prometheus metrics\n"
    "/health/live    200 while the node runs\n"
    "/health/ready   200 when it accepts writes; with ?allow=full, also on a full disk\n"
    "/health/redis   200 when it also serves every Redis database\n"
    "/status         JSON: node status, peers, buckets and counters\n"
    "/databases      JSON: the proposer, size and lagging owners of each strong database\n"
    "/owners/BUCKET/KEY     JSON: the owners of a key\n"
    "/versions/BUCKET/KEY   JSON: a key's siblings and context, with a trace of the read\n";

std::size_t slots_of(const NodeStatus& status, const NodeId& node) {
  const auto at = status.slots.find(node);
  return at == status.slots.end() ? 0 : at->second;
}

/// The node's largest buckets, and some that have properties of their own. The size of those is
/// null if it is unknown.
void add_buckets(const NodeStatus& status, const Layout& layout, PageJson& page) {
  const auto stored = status.counters.find("buckets");
  const bool has_all_sizes =
      status.buckets.size() < kTopBucketCount ||
      (stored != status.counters.end() && stored->second <= status.buckets.size());
  page["more_buckets"] = !has_all_sizes;
  std::map<BytesView, std::optional<BucketCounts>> shown;
  for (const auto& [name, counts] : status.buckets) shown[name] = counts;
  for (const auto& [name, properties] : layout.buckets) {
    if (name == kOtherBuckets || shown.contains(name)) continue;
    if (shown.size() >= 2 * kTopBucketCount) {
      page["more_buckets"] = true;
      break;
    }
    shown[name] = has_all_sizes ? std::optional(BucketCounts{}) : std::nullopt;
  }
  for (const auto& [name, counts] : shown) {
    const BucketProperties& properties = layout.properties_of(name);
    page["buckets"].push_back({{"name", as_ascii(name)},
                               {"conflict", traits_of(properties.kind).name},
                               {"n", properties.n},
                               {"r", properties.r.text()},
                               {"w", properties.w.text()},
                               {"keys", counts ? PageJson(counts->keys) : PageJson()},
                               {"bytes", counts ? PageJson(counts->bytes) : PageJson()}});
  }
}

PageJson health_json(const NodeStatus& status) {
  const std::vector<HealthFinding> findings = health_findings(status);
  const auto level = findings.empty() ? 0U : static_cast<std::size_t>(findings.front().level);
  PageJson health{
      {"level", level}, {"verdict", kVerdicts.at(level)}, {"findings", PageJson::array()}};
  for (const HealthFinding& each : findings) health["findings"].push_back(as_ascii(each.text));
  return health;
}

PageJson status_json(const NodeStatus& status, const Layout* layout) {
  PageJson page{{"name", as_ascii(status.name)},
                {"id", to_string(status.id)},
                {"address", as_ascii(status.address)},
                {"ready", accepts_writes(status)},
                {"health", health_json(status)},
                {"disk_full", is_disk_full(status)},
                {"symptom", name_of(status.symptom)},
                {"recovering", status.recovering},
                {"moving", layout != nullptr && layout->move.stage != MoveStage::settled},
                {"layout_version", to_number(status.layout)},
                {"slots", slots_of(status, status.id)},
                {"peers", PageJson::array()},
                {"more_buckets", false},
                {"buckets", PageJson::array()},
                {"counters", status.counters}};
  for (const PeerStatus& peer : status.peers) {
    page["peers"].push_back({{"name", as_ascii(peer.name)},
                             {"id", to_string(peer.node)},
                             {"address", as_ascii(peer.address)},
                             {"state", name_of(peer.state)},
                             {"connected", peer.connected},
                             {"symptom", name_of(peer.symptom)},
                             {"in_layout", peer.in_layout},
                             {"slots", slots_of(status, peer.node)}});
  }
  if (layout != nullptr) add_buckets(status, *layout, page);
  return page;
}

HttpAnswer readiness(const NodeStatus& status, bool allows_full) {
  if (is_disk_full(status) && !allows_full) {
    return {503, "not ready: the disk is full; puts are refused until space is freed\n"};
  }
  if (status.symptom == Symptom::hung_disk) return {503, "not ready: the disk does not respond\n"};
  if (status.ready && status.is_cut_off) {
    return {503, "not ready: the node reaches too few members for the quorums of any bucket\n"};
  }
  if (status.ready && status.catching_up) {
    return {503, "not ready: the node is copying the strong writes that it has missed\n"};
  }
  if (status.ready && status.recovering) return {200, "ready; some replicas are being recovered\n"};
  if (status.ready) return {200, "ready\n"};
  const bool has_layout = to_number(status.layout) != 0;
  return {503, has_layout ? "not ready: the node is verifying its state with the other members\n"
                          : "not ready: the node has not joined a cluster yet\n"};
}

HttpAnswer redis_readiness(const NodeStatus& status, bool allows_full) {
  const auto serving = status.counters.find("node.resp_serving");
  if (serving == status.counters.end()) return {503, "not ready: the node has no Redis port\n"};
  if (!status.ready || serving->second != 0) return readiness(status, allows_full);
  return {503, "not ready: a Redis database has no quorum at this node, or the node is leaving\n"};
}

}  // namespace

ClientProof proof_in(const HttpRequest& request, const ProvenPeer& peer) {
  constexpr std::string_view kScheme = "basic ";
  ClientProof proof{peer.names, {}, {}};
  BytesView given = request.field("authorization").value_or("");
  if (in_lower_case(given.substr(0, kScheme.size())) != kScheme) return proof;
  given.remove_prefix(std::min(given.find_first_not_of(' ', kScheme.size()), given.size()));
  const auto login = decode_base64(given);
  // An empty name would be nobody's.
  const std::size_t colon = login ? login->find(':') : Bytes::npos;
  if (colon == Bytes::npos || colon == 0) return proof;
  proof.user = login->substr(0, colon);
  proof.password_digest = sha256(BytesView(*login).substr(colon + 1));
  return proof;
}

Result<KeyPlace> place_in(const std::string& path) {
  const std::size_t first = path.find('/', 1);
  const BytesView place = BytesView(path).substr(first + 1);
  const std::size_t slash = std::min(place.find('/'), place.size());
  auto bucket = without_percents(place.substr(0, slash));
  auto key = without_percents(place.substr(std::min(slash + 1, place.size())));
  if (!bucket || !key || bucket->empty() || key->empty()) {
    return fail(ErrorCode::invalid_argument, "the path must be " + path.substr(0, first + 1) +
                                                 "BUCKET/KEY, with %25 for a percent sign");
  }
  if (const Status valid = validate_bucket_name(*bucket); !valid) return fail(valid.error());
  return KeyPlace{std::move(*bucket), std::move(*key)};
}

std::optional<HttpAnswer> refuse_look(const HttpRequest& request,
                                      const std::optional<ProvenPeer>& peer, const Layout* layout) {
  if (!peer) return std::nullopt;
  if (!request.path.starts_with(kOwnersPath) && !request.path.starts_with(kVersionsPath)) {
    return std::nullopt;
  }
  const auto place = place_in(request.path);
  if (!place) return std::nullopt;  // its page says what is wrong
  const Status allowed =
      check_right(layout, proof_in(request, *peer), NeededRight{Right::read, place->bucket});
  if (allowed) return std::nullopt;
  return HttpAnswer{403, allowed.error().message + "\n"};
}

HttpAnswer owners_page(const std::string& path, const NodeCore& core) {
  const auto place = place_in(path);
  if (!place) return {400, place.error().message + "\n"};
  const KeyRef wanted(place->bucket, place->key);
  const bool is_database =
      core.layout() != nullptr && core.layout()->properties_of(wanted.bucket).is_single_partition;
  const Slot slot = is_database ? strong::slot_of_database(wanted.bucket) : wanted.slot();
  PageJson page{{"slot", to_number(slot)}, {"owners", PageJson::array()}};
  for (const NodeId& owner : core.owners_of(wanted)) {
    page["owners"].push_back(as_ascii(name_in(core.layout(), owner)));
  }
  return json_page(page);
}

HttpAnswer http_page(const HttpRequest& request, const NodeStatus& status,
                     const RequestMeter& requests, const NodeCore& core) {
  const std::string& path = request.path;
  const bool allows_full = request.query == "allow=full";
  if (path == "/metrics") {
    return {200, metrics_text(status, requests) + database_metrics_text(core),
            "text/plain; version=0.0.4; charset=utf-8"};
  }
  if (path == "/health/live") return {200, "alive\n"};
  if (path == "/health/ready") return readiness(status, allows_full);
  if (path == "/health/redis") return redis_readiness(status, allows_full);
  if (path == "/status") return json_page(status_json(status, core.layout()));
  if (path == "/") return {200, live_page(), "text/html; charset=utf-8"};
  return {404, std::string("page not found; available pages:\n") + kIndex};
}

}  // namespace dynakv
