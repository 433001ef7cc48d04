// The first message on a connection, in both directions: what this node says of itself, whom it
// lets in, and what it tells those whom it refuses.
//
// Nodes that are no members are welcome: they own nothing. Refused are strangers that claim what
// belongs to others: another cluster, a name or an id that is known with something else, an
// identity that was removed or lives on in another directory.
//
// Invariant 1: nothing here changes the node; what was said in a Hello is acted on only by the
// machines, after both sides agreed.
#pragma once

#include "dynakv/base/result.h"
#include "dynakv/protocol/membership/contacts.h"
#include "dynakv/protocol/messages/membership/hello_messages.h"

namespace dynakv {

class NodeGreeter {
 public:
  explicit NodeGreeter(KnownPeers known) : known_(known) {}

  /// What this node says of itself to `peer` (nil: not known yet, or a client).
  Hello hello_for(const NodeId& peer) const;
  /// Errors: auth (another cluster, a name with another id, a removed id, a client with the id of a
  /// node).
  Status check(const Hello& hello) const;
  /// What to send whoever said this Hello, which check() refused with `error`.
  Refusal refusal_for(const Hello& hello, Error error) const;

  /// Whether the sender, which check() let in, has no member's id that belongs to another name.
  bool may_stay(const Hello& hello) const;
  /// Whether the word of a node that was dialled counts about this one's own identity. `peer` is
  /// nil when only its address was known.
  bool believes(const NodeId& peer) const;

 private:
  bool is_node(const NodeId& id) const;
  /// Also true for a former member that gossip has forgotten.
  bool was_removed(const Hello& hello) const;
  /// The sender's id is known in another life, or in another directory.
  Status check_life(const Hello& hello) const;
  Status check_name(const Hello& hello) const;
  IdentityClaim claim_for(const Hello& hello) const;

  KnownPeers known_;
};

}  // namespace dynakv
