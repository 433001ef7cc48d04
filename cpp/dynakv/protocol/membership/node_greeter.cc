#include "dynakv/protocol/membership/node_greeter.h"

#include <algorithm>
#include <utility>

#include "dynakv/protocol/messages/membership/hello_padding.h"

namespace dynakv {

Hello NodeGreeter::hello_for(const NodeId& peer) const {
  const auto& [options, identity, view, membership, formation, fence] = known_;
  Hello hello;
  hello.sender = identity.id();
  hello.name = options.name;
  hello.address = options.address;
  hello.zone = options.zone;
  hello.capacity_percent = options.capacity_percent;
  if (view.has_layout()) {
    hello.cluster = view.layout().cluster;
    hello.layout = view.version();
    hello.layout_digest = view.digest();
  }
  hello.progress = identity.progress();
  hello.progress_seen = identity.peers().of(peer);
  hello.directory = identity.directory();
  hello.reap_epoch = fence.epoch();
  hello.reap_sealed = fence.sealed();
  const MemberState* self = membership.find(identity.id());
  const bool has_joined = view.has_member(identity.id()) || (self != nullptr && self->has_left());
  hello.padding = encode_padding({.standing = has_joined ? Standing::joined : Standing::spare});
  return hello;
}

Status NodeGreeter::check(const Hello& hello) const {
  const ClusterView& view = known_.view;
  if (hello.role == Role::client && is_node(hello.sender)) {
    return fail(ErrorCode::auth, "a client is using the ID of a node");
  }
  if (!view.has_layout()) return known_.formation.check(hello);
  if (!hello.cluster.is_nil() && hello.cluster != view.layout().cluster) {
    return fail(ErrorCode::auth, "this node belongs to another cluster; check the address");
  }
  if (hello.role == Role::client) return {};
  if (hello.sender == known_.identity.id()) {
    return fail(ErrorCode::auth, "the sender is using this node's ID");
  }
  if (const Status life = check_life(hello); !life) return life;
  return check_name(hello);
}

bool NodeGreeter::is_node(const NodeId& id) const {
  return id == known_.identity.id() || known_.view.has_member(id) || known_.view.is_up(id) ||
         known_.membership.find(id) != nullptr;
}

bool NodeGreeter::may_stay(const Hello& hello) const {
  const Member* member =
      known_.view.has_layout() ? known_.view.layout().find(hello.sender) : nullptr;
  return member == nullptr || (hello.role == Role::node && member->name == hello.name);
}

bool NodeGreeter::believes(const NodeId& peer) const {
  return !known_.view.has_layout() || peer.is_nil() || known_.view.has_member(peer);
}

bool NodeGreeter::was_removed(const Hello& hello) const {
  const ClusterView& view = known_.view;
  const MemberState* known = known_.membership.find(hello.sender);
  if (known != nullptr && known->has_left()) return true;
  // A spare may have kept a layout that the members gave up when their snapshots were restored.
  if (!view.has_member(known_.identity.id())) return false;
  // Layouts form one chain, and an ID that is missing from a later one never joins again.
  return hello.cluster == view.layout().cluster && hello.layout <= view.version() &&
         !view.has_member(hello.sender) &&
         decode_padding(hello.padding).standing == Standing::joined;
}

Status NodeGreeter::check_life(const Hello& hello) const {
  if (was_removed(hello)) {
    return fail(ErrorCode::auth,
                "'" + printable(hello.name) +
                    "' was removed from this cluster; it needs a new store to join again");
  }
  const MemberState* known = known_.membership.find(hello.sender);
  if (known == nullptr || known->directory.is_nil() || hello.directory.is_nil() ||
      known->directory == hello.directory) {
    return {};
  }
  if (hello.progress.incarnation <= known->at.incarnation) {
    return fail(ErrorCode::auth, "the node ID of '" + printable(hello.name) +
                                     "' is in use by another data directory");
  }
  if (known_.view.is_usable(hello.sender)) {
    return fail(ErrorCode::auth, "the node '" + printable(hello.name) +
                                     "' is already running with another data directory");
  }
  return {};
}

Status NodeGreeter::check_name(const Hello& hello) const {
  const Member* member = known_.view.layout().find(hello.sender);
  if (member != nullptr && member->name != hello.name) {
    return fail(ErrorCode::auth, "the ID of member '" + printable(member->name) +
                                     "' was presented with the name '" + printable(hello.name) +
                                     "'");
  }
  if (member != nullptr) return {};  // names of the layout's members belong to them
  const NodeId owner = known_.membership.owner_of(hello.name);
  if (owner.is_nil() || owner == hello.sender) return {};
  // Who owned nothing and is gone is not waited for: its name is free.
  const bool is_gone =
      !known_.view.has_member(owner) && !known_.view.is_up(owner) && known_.view.is_suspect(owner);
  if (is_gone) return {};
  return fail(ErrorCode::auth, "the name '" + printable(hello.name) +
                                   "' belongs to a node with another ID: this data directory is "
                                   "not the one that the cluster knows; restore the original "
                                   "directory, or replace the node with a layout change");
}

Refusal NodeGreeter::refusal_for(const Hello& hello, Error error) const {
  return {std::move(error), claim_for(hello)};
}

IdentityClaim NodeGreeter::claim_for(const Hello& hello) const {
  const ClusterView& view = known_.view;
  IdentityClaim claim;
  if (!view.has_layout() || hello.role == Role::client) return claim;
  if (was_removed(hello)) {
    claim.by = known_.identity.id();
    claim.cluster = view.layout().cluster;
    claim.node = hello.sender;
    claim.has_left = true;
    return claim;
  }
  const Member* member = view.layout().find(hello.sender);
  // Who has a layout has a past of its own.
  if (member == nullptr && hello.cluster.is_nil()) {
    member = view.layout().find_by_name(hello.name);
  }
  if (member == nullptr || member->id == known_.identity.id()) return claim;
  claim.by = known_.identity.id();
  claim.cluster = view.layout().cluster;
  claim.node = member->id;
  claim.member_count = static_cast<std::uint32_t>(view.layout().members.size());
  if (const MemberState* known = known_.membership.find(member->id)) {
    if (known->has_left()) return {};
    claim.incarnation = known->at.incarnation;
    claim.directory = known->directory;
  }
  claim.is_free = !view.is_up(member->id) && view.is_suspect(member->id);
  return claim;
}

}  // namespace dynakv
