// Who a client is, and what it needs to be allowed for each message that it may send.
//
// Only the node that a client talks to asks: what nodes pass on has been allowed already.
#pragma once

#include <string>
#include <vector>

#include "dynakv/base/result.h"
#include "dynakv/domain/layout/layout.h"
#include "dynakv/protocol/messages/body.h"

namespace dynakv {

/// What the other side has shown. Nothing: the cluster is not behind TLS.
struct ClientProof {
  /// In its certificate.
  std::vector<std::string> names;
  /// Whose password it gave; empty: nobody's.
  Bytes user;
  Bytes password_digest;
};

/// Whose password it gave, or else the first name in its certificate; empty if it has neither.
inline BytesView user_of(const ClientProof& proof) {
  return proof.user.empty() && !proof.names.empty() ? BytesView(proof.names.front())
                                                    : BytesView(proof.user);
}

/// Whether a client behind TLS may come in at all. `layout` may be null. Errors: auth.
Status check_proof(const Layout* layout, const ClientProof& proof);

struct NeededRight {
  /// Nothing: everybody may who was let in.
  std::optional<Right> right;
  /// Empty: it concerns all buckets.
  BytesView bucket;
};

/// Messages that no client sends need what an admin may. The view is into `body`.
NeededRight right_for(const Body& body);

/// `layout` may be null. Errors: auth, also when the client's password has changed meanwhile.
Status check_right(const Layout* layout, const ClientProof& proof, const NeededRight& needed);

/// The same for a message. Errors: also invalid_argument, for users in a cluster that cannot tell
/// who they are, and for the removal of the last user.
Status check_right(const Layout* layout, const ClientProof& proof, const Body& body);

/// Finds the open connections whose user or password a new layout has removed.
class LoginChanges {
 public:
  /// Returns whether the users differ from those of the last call. `layout` may be null.
  bool follow(const Layout* layout);
  /// Whether that change has removed the password, or the user of the login or certificate.
  bool has_revoked(const ClientProof& proof) const;

 private:
  LayoutVersion version_{};
  Users earlier_users_;
  Users users_;
};

}  // namespace dynakv
