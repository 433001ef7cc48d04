#include "dynakv/node/http/databases_page.h"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "dynakv/node/http/json_page.h"
#include "dynakv/node/observe/activity_report.h"
#include "dynakv/node/support/json_text.h"
#include "dynakv/protocol/strong/catch_up/database_replicas.h"

namespace dynakv {
namespace {

/// By bucket and node.
using ReportedReplicas = std::map<std::pair<Bytes, Bytes>, DatabaseReplica>;

PageJson describe_database(const NodeCore& core, const Bytes& bucket,
                           const ReportedReplicas& replicas) {
  PageJson row{{"name", as_ascii(bucket)},
               {"proposer", nullptr},
               {"keys", nullptr},
               {"owners", PageJson::array()},
               {"lagging", PageJson::array()}};
  const DatabaseReplica* best = nullptr;
  for (const NodeId& owner : core.owners_of({bucket, {}})) {
    const Bytes& name = core.layout()->find(owner)->name;
    const auto found = replicas.find({bucket, name});
    row["owners"].push_back(as_ascii(name));
    if (found == replicas.end() || found->second.is_lagging)
      row["lagging"].push_back(as_ascii(name));
    if (found == replicas.end() || (best != nullptr && found->second.rank() <= best->rank()))
      continue;
    best = &found->second;
    row["keys"] = best->key_count;
    if (!best->is_lagging) row["proposer"] = as_ascii(name);
  }
  return row;
}

}  // namespace

Task<HttpAnswer> databases_page(DataService& service, const NodeCore& core, ClientProof proof) {
  PageJson page = PageJson::array();
  if (core.layout() == nullptr || strong::reported_databases(*core.layout()).empty()) {
    co_return json_page(page);
  }
  std::vector<Bytes> answers = co_await service.peers().ask_all(kReplicasCall);
  answers.push_back(encode_replicas(core));
  ReportedReplicas replicas;
  for (const Bytes& answer : answers) {
    const NamedReplicas named = decode_replicas(answer);
    for (const DatabaseReplica& each : named.replicas) replicas[{each.bucket, named.node}] = each;
  }
  for (const Bytes& bucket : strong::reported_databases(*core.layout())) {
    if (!check_right(core.layout(), proof, NeededRight{Right::read, bucket})) continue;
    page.push_back(describe_database(core, bucket, replicas));
  }
  co_return json_page(page);
}

}  // namespace dynakv
