#include "dynakv/node/net/node_certificate.h"

#include <algorithm>
#include <set>
#include <string>

namespace dynakv {

Status check_node_certificate(const ProvenPeer& certificate, const Bytes& name) {
  const bool has_name = std::ranges::any_of(certificate.names, [&](const std::string& each) {
    return name == each || name.starts_with(each + "/");
  });
  if (certificate.is_node && has_name) return {};
  std::string names;
  for (const std::string& each : std::set(certificate.names.begin(), certificate.names.end())) {
    names += (names.empty() ? "" : ", ") + each;
  }
  const char* cause = !certificate.is_node ? " (its extendedKeyUsage must list serverAuth)"
                      : names.find('*') != names.npos ? " (wildcards do not match node names)"
                                                      : "";
  return fail(ErrorCode::auth, "the certificate is for " +
                                   (names.empty() ? "no name" : printable(names, 256)) +
                                   ", and not for a node named " + printable(name) + cause +
                                   "; create one with `dynakv certs node`");
}

Status check_own_certificate(const ProvenPeer& certificate, const Bytes& name) {
  if (Status is_node = check_node_certificate(certificate, name); !is_node) return is_node;
  if (certificate.may_dial) return {};
  return fail(ErrorCode::auth,
              "the certificate cannot be used to connect to other nodes: its extendedKeyUsage must "
              "list clientAuth as well as serverAuth");
}

}  // namespace dynakv
