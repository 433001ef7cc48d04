#include "dynakv/node/resp/worker_hosts.h"

#include <algorithm>

namespace dynakv::resp {
namespace {

std::string_view host_of_address(std::string_view address) {
  return address.substr(0, address.rfind(':'));
}

}  // namespace

void WorkerHosts::note_outage(std::string_view address, Instant since, Instant now) {
  auto known = outages_.find(host_of_address(address));
  if (known == outages_.end()) {
    std::erase_if(outages_, [now](const auto& each) { return each.second.forgotten_at <= now; });
    if (outages_.size() >= kWorkerHostCountMax) return;
    known = outages_.emplace(host_of_address(address), Outage{since, now}).first;
  }
  Outage& outage = known->second;
  outage.since = outage.forgotten_at <= now ? since : std::min(outage.since, since);
  outage.forgotten_at = now + kWorkerHostTime;
}

bool WorkerHosts::has_reconnected(std::string_view address, Instant connected_at,
                                  Instant now) const {
  const auto known = outages_.find(host_of_address(address));
  return known != outages_.end() && now < known->second.forgotten_at &&
         connected_at >= known->second.since;
}

}  // namespace dynakv::resp
