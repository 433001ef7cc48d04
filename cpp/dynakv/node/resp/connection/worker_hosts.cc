#include "dynakv/node/resp/connection/worker_hosts.h"

#include <algorithm>

#include "dynakv/node/resp/arguments.h"

namespace dynakv::resp {
namespace {

std::string_view host_of_address(std::string_view address) {
  return address.substr(0, address.rfind(':'));
}

}  // namespace

bool is_idempotent(const Command& command, std::span<const Bytes> arguments) {
  if (!command.has(kWrite) && !command.has(kScript)) return true;
  const auto is_increment = [](const Bytes& word) { return is_keyword(word, "incr"); };
  if (command.has(kMayIncrement) && std::ranges::any_of(arguments, is_increment)) return false;
  return command.has(kIdempotent);
}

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
