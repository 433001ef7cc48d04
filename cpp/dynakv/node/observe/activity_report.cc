#include "dynakv/node/observe/activity_report.h"

#include <utility>

#include "dynakv/base/byte_io.h"

namespace dynakv {

StatusReply activity_reply(const NodeCore& core, NodeActivity activity, const ClientProof& proof) {
  StatusReply reply{.node = core.id(), .name = core.name(), .has_activity = true};
  const Layout* layout = core.layout();
  if (layout == nullptr) return reply;
  reply.layout = layout->version;
  reply.activity = std::move(activity);
  reply.activity.databases = core.database_replicas();
  reply.activity.journals = core.journals();
  reply.activity.indexes = core.indexes();
  const auto is_hidden = [&](const auto& each) {
    return !check_right(layout, proof, NeededRight{Right::read, each.bucket});
  };
  std::erase_if(reply.activity.databases, is_hidden);
  std::erase_if(reply.activity.journals, is_hidden);
  std::erase_if(reply.activity.indexes, is_hidden);
  std::erase_if(reply.activity.hot_keys, is_hidden);
  std::erase_if(reply.activity.large_keys, is_hidden);
  return reply;
}

Bytes encode_replicas(const NodeCore& core) {
  Bytes encoded;
  ByteWriter out(encoded);
  out.string(core.name());
  for (const DatabaseReplica& replica : core.database_replicas()) {
    out.string(replica.bucket);
    out.varint(replica.stamp);
    out.varint(replica.key_count);
    out.varint(replica.is_proposer ? 1 : 0);
    out.varint(replica.is_lagging ? 1 : 0);
  }
  return encoded;
}

NamedReplicas decode_replicas(BytesView encoded) {
  ByteReader in(encoded);
  NamedReplicas decoded{Bytes(in.string())};
  while (in.ok() && !in.at_end()) {
    decoded.replicas.push_back(
        {Bytes(in.string()), in.varint(), in.varint(), in.varint() != 0, in.varint() != 0});
  }
  return decoded;
}

}  // namespace dynakv
