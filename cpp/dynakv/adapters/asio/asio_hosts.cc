#include "dynakv/adapters/asio/asio_hosts.h"

#include <algorithm>
#include <asio/ip/address.hpp>
#include <asio/ip/host_name.hpp>

namespace dynakv {
namespace {

template <typename Address>
std::string text_as(BytesView bytes) {
  typename Address::bytes_type raw{};
  if (bytes.size() != raw.size()) return {};
  std::ranges::copy(bytes, raw.begin());
  return Address(raw).to_string();
}

}  // namespace

bool is_ip_address(const std::string& host) {
  if (host.find_first_not_of("0123456789abcdefABCDEF.:") != host.npos) return false;
  asio::error_code error;
  (void)asio::ip::make_address(host, error);
  return !error;
}

std::string ip_address_text(BytesView bytes) {
  return text_as<asio::ip::address_v4>(bytes) + text_as<asio::ip::address_v6>(bytes);
}

std::string own_host_name() {
  asio::error_code ignored;
  return asio::ip::host_name(ignored);
}

}  // namespace dynakv
