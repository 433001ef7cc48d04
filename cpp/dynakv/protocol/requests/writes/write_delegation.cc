#include "dynakv/protocol/requests/writes/write_delegation.h"

#include <utility>

#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/config/sometimes.h"
#include "dynakv/protocol/messages/client/context_scope.h"

namespace dynakv {

bool WriteDelegation::delegate(Now now, RoutedRequest& request, Outbox& out) const {
  const RequestHead& head = get_as<WriteRequest>(request.message.body).head;
  const Route& route = request.route;
  if (head.is_delegated || !route.is_owner(self)) return false;
  const KeyRef key = route.key_in(head.bucket, head.key);
  const std::uint64_t scope = context_scope(key);
  const bool is_hasty = canary(Canary::delegation_ignores_writes);
  NodeId owner = is_hasty ? NodeId{} : forwarder.delegate_of(scope);
  if (owner.is_nil() && peers.is_sick(self)) {
    owner = route.healthy_neighbour(peers, self);
    if (owner.is_nil() || peers.is_full(owner)) return false;
    if (!is_hasty && writes.has_write_unknown_to(owner, key)) return false;
  }
  if (owner.is_nil()) return false;
  sometimes(Sometimes::write_was_delegated);
  forwarder.forward(now, request.origin(), std::move(request.message.body),
                    {.node = owner, .delegated_key = scope}, false, out);
  return true;
}

}  // namespace dynakv
