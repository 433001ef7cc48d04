#include "dynakv/node/resp/worker_hosts.h"

namespace dynakv::resp {
namespace {

std::string_view host_of_address(std::string_view address) {
  return address.substr(0, address.rfind(':'));
}

}  // namespace

void WorkerHosts::add(std::string_view address, Instant now) {
  if (!contains(address, now)) {
    std::erase_if(hosts_, [now](const auto& each) { return each.second <= now; });
    if (hosts_.size() >= kWorkerHostCountMax) return;
  }
  hosts_[std::string(host_of_address(address))] = now + kWorkerHostTime;
}

bool WorkerHosts::contains(std::string_view address, Instant now) const {
  const auto known = hosts_.find(host_of_address(address));
  return known != hosts_.end() && now < known->second;
}

}  // namespace dynakv::resp
