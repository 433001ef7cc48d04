// Protects an HTTP port without TLS against DNS rebinding.
//
// A web page can point its own host name at the node's address, and the browser then lets the page
// read the node's responses. Such requests carry the page's name in their Host header. So the node
// accepts only hosts that a web page cannot control: IP addresses, localhost, the machine's host
// name, and the names in the node's configuration.
//
// Health checks are exempt. A port that `insecure` has opened to the network is reached through
// service names that the node cannot know, so there only the pages about keys are restricted.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "dynakv/adapters/beast/beast_http.h"

namespace dynakv {

class HttpHosts {
 public:
  /// `bound` is the numeric address of the HTTP port; `configured` are the node's addresses as they
  /// were given. All are "host:port".
  HttpHosts(const std::string& bound, const std::vector<std::string>& configured);

  /// The response to a request that must not be served; nothing if it may be.
  std::optional<HttpAnswer> refusal(const HttpRequest& request) const;

 private:
  bool is_loopback_;
  /// In lower case.
  std::set<std::string> names_;
};

}  // namespace dynakv
