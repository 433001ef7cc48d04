#include "dynakv/node/http/http_hosts.h"

#include "dynakv/adapters/asio/asio_hosts.h"
#include "dynakv/node/api/http_api.h"
#include "dynakv/node/http/http_pages.h"

namespace dynakv {
namespace {

/// The host of "host", "host:port" or "[v6]:port": in lower case, without brackets or a final dot.
std::string host_of(std::string authority) {
  const std::size_t last = authority.find_last_not_of("0123456789");
  if (last != authority.npos && authority[last] == ':') authority.resize(last);
  if (authority.starts_with('[') && authority.ends_with(']')) {
    authority = authority.substr(1, authority.size() - 2);
  }
  if (authority.ends_with('.')) authority.pop_back();
  return in_lower_case(authority);
}

}  // namespace

HttpHosts::HttpHosts(const std::string& bound, const std::vector<std::string>& configured)
    : is_loopback_(bound.starts_with("127.") || bound.starts_with("[::1]")), names_{"localhost"} {
  for (const std::string& address : configured) names_.insert(host_of(address));
  if (const std::string own = own_host_name(); !own.empty()) names_.insert(host_of(own));
}

std::optional<HttpAnswer> HttpHosts::refusal(const HttpRequest& request) const {
  const std::string& path = request.path;
  const bool is_restricted = is_loopback_ ? !path.starts_with("/health/")
                                          : path.starts_with(kVersionsPath) ||
                                                path.starts_with(kOwnersPath) || is_api_path(path);
  // Browsers always send a Host header.
  if (!is_restricted || request.host.empty()) return std::nullopt;
  const std::string host = host_of(request.host);
  if (is_ip_address(host) || names_.contains(host) || host.ends_with(".localhost")) {
    return std::nullopt;
  }
  return HttpAnswer{403, "the Host header \"" + printable(request.host) +
                             "\" does not name this node; use its IP address, localhost, the host "
                             "name in its http or advertise setting, or TLS\n"};
}

}  // namespace dynakv
