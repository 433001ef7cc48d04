// Host names and IP addresses, for code that does not use Asio itself.
#pragma once

#include <string>

#include "dynakv/base/bytes.h"

namespace dynakv {

/// IPv4 or IPv6, without brackets or a scope.
bool is_ip_address(const std::string& host);

/// Of an address in network order; empty unless it has 4 or 16 bytes.
std::string ip_address_text(BytesView bytes);

/// This machine's name; empty if it is unknown.
std::string own_host_name();

}  // namespace dynakv
