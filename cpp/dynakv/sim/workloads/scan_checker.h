// Clients that list the keys of a bucket while everything else goes on, and what must hold of the
// pages that they get: no key twice, no key that nobody wrote, and none missing that every read
// would find. When everything has healed, they show exactly what the disks hold, where these agree.
#pragma once

#include <map>
#include <set>
#include <vector>

#include "dynakv/sim/oracle/oracle.h"
#include "dynakv/sim/plan/plan.h"

namespace dynakv {

class ScanChecker {
 public:
  /// All must outlive it, and it must outlive the simulation's last step.
  ScanChecker(const Plan& plan, Simulation& simulation, Oracle& oracle)
      : plan_(plan), simulation_(simulation), oracle_(oracle) {}

  /// Before the first step.
  void schedule();
  /// True when the reply is that of a scan.
  bool take(const Reply& reply);
  /// When everything has healed, and nobody writes any more.
  void check_end();

 private:
  struct Scan {
    int client = 0;
    Bytes bucket;
    Instant begun;
    /// Where the next page begins.
    Bytes from;
    std::set<Bytes> listed;
    /// Keys with a TTL when the last scan began. They may be listed, and reaped before it ends.
    std::set<Bytes> expiring;
    /// At the end of a run: it must show just what is there.
    bool is_last = false;
    bool omits_plain = false;
    std::size_t omitted_count = 0;
    int refusals = 0;
  };

  void begin(int client, const Bytes& bucket, bool is_last, bool omits_plain = false);
  void ask(Scan scan);
  void take_refusal(Scan scan, const Error& error);
  void go_on(Scan scan, Duration pause);
  void check(const Scan& scan);
  /// For a last scan with ScanQuestion::omits_plain.
  void check_omitted(const Scan& scan);
  std::vector<SimKey> keys_of(const Bytes& bucket) const;

  const Plan& plan_;
  Simulation& simulation_;
  Oracle& oracle_;
  std::map<OperationId, Scan> pending_;
  /// Scans between two pages.
  int waiting_count_ = 0;
};

}  // namespace dynakv
