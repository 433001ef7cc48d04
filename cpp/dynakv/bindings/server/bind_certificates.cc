#include "dynakv/bindings/server/bind_certificates.h"

#include <pybind11/stl.h>

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "dynakv/adapters/openssl/openssl_certificates.h"
#include "dynakv/bindings/common/bind_errors.h"

namespace dynakv {
namespace {

namespace py = pybind11;

/// (certificate, key), both in PEM.
using KeyFields = std::pair<std::string, std::string>;

KeyFields fields_of(Result<CertifiedKey> made) {
  CertifiedKey key = unwrap(std::move(made));
  return {std::move(key.certificate), std::move(key.key)};
}

}  // namespace

void bind_certificates(py::module_& module) {
  module.def(
      "certificate_expiry",
      [](const std::string& directory) { return unwrap(expiry_in(directory)).at; },
      py::arg("directory"));
  module.def(
      "first_certificate_to_expire",
      [](const std::string& directory) { return unwrap(expiry_in(directory)).source; },
      py::arg("directory"));
  module.def("certificate_hosts", &hosts_in, py::arg("certificate"));
  module.def(
      "make_authority",
      [](const std::string& name, std::int64_t days) {
        return fields_of(make_authority(name, days));
      },
      py::arg("name"), py::arg("days"));
  module.def(
      "make_certificate",
      [](const KeyFields& authority, const std::string& name, bool is_node, std::int64_t days,
         const std::vector<std::string>& hosts) {
        return fields_of(
            make_certificate({authority.first, authority.second}, {name, is_node, days, hosts}));
      },
      py::arg("authority"), py::arg("name"), py::arg("is_node"), py::arg("days"),
      py::arg("hosts") = std::vector<std::string>());
}

}  // namespace dynakv
