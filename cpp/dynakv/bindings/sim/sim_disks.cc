#include "dynakv/bindings/sim/sim_disks.h"

#include <utility>

#include "dynakv/bindings/common/bind_errors.h"
#include "dynakv/bindings/common/results.h"
#include "dynakv/domain/strong/partition_name.h"
#include "dynakv/protocol/storage/hint_table.h"
#include "dynakv/protocol/storage/store_keys.h"

namespace dynakv {
namespace {

namespace py = pybind11;

/// Null if the node has none.
const Bytes* stored_object(const SimNode& node, const KeyRef& key) {
  const MemoryStore::Records& objects = node.disk().written().written(Space::objects);
  const auto found = objects.find(object_key(key));
  return found != objects.end() ? &found->second : nullptr;
}

}  // namespace

py::list stored_replicas(SimHandle& handle, const Bytes& keyspace, const Bytes& key) {
  Simulation& simulation = handle.simulation();
  const BucketProperties bucket = handle.layout()->layout().properties_of(keyspace);
  strong::Location location{{keyspace, key}, {}};
  if (bucket.kind == ObjectKind::strong) location = strong::locate(bucket, keyspace, key, false);
  const Bytes stored_key = location.partition.key + location.name;
  py::list replicas;
  for (const int host : simulation.node_hosts()) {
    const Bytes* stored =
        stored_object(simulation.node(host), {location.partition.keyspace, stored_key});
    if (stored == nullptr) {
      replicas.append(py::none());
      continue;
    }
    replicas.append(got_of_stored(bucket.kind, *stored, context_scope(keyspace, key),
                                  simulation.wall_of(host)));
  }
  return replicas;
}

py::list stored_hints(SimHandle& handle) {
  Simulation& simulation = handle.simulation();
  py::list hints;
  for (const int host : simulation.node_hosts()) {
    const SimNode& node = simulation.node(host);
    for (const auto& [store_key, hint] : node.disk().written().written(Space::hints)) {
      const auto name = parse_hint_key(store_key);
      if (!name) continue;
      Bytes object(unwrap(object_of_hint(hint)));
      // A marker stands for the holder's own replica.
      const Bytes* own = stored_object(node, {name->bucket, name->key});
      if (object.empty() && own != nullptr) object = *own;
      hints.append(py::make_tuple(node.name(),
                                  simulation.node(simulation.host_of(name->owner)).name(),
                                  py::bytes(name->bucket), py::bytes(name->key),
                                  Got(std::move(object), context_scope(name->bucket, name->key),
                                      simulation.wall_of(host))));
    }
  }
  return hints;
}

}  // namespace dynakv
