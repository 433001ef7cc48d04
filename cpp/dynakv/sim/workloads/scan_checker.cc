#include "dynakv/sim/workloads/scan_checker.h"

#include <utility>

#include "dynakv/protocol/messages/client/scan_messages.h"
#include "dynakv/protocol/storage/store_keys.h"
#include "dynakv/sim/sim_sometimes.h"

namespace dynakv {
namespace {

constexpr std::uint32_t kPageCount = 5;
/// A healed cluster may still lose messages, and some plans give a request little time.
constexpr int kRefusalsMax = 10;
constexpr Duration kPageTime = seconds(2);
constexpr Duration kLastScanMax = seconds(600);

}  // namespace

void ScanChecker::schedule() {
  for (const PlannedScan& planned : plan_.scans) {
    simulation_.at(planned.at, [this, &planned] {
      begin(planned.client, key_of(plan_, planned.key).bucket, false);
    });
  }
}

void ScanChecker::begin(int client, const Bytes& bucket, bool is_last, bool omits_plain) {
  Scan scan{.client = client, .bucket = bucket, .begun = simulation_.now(), .is_last = is_last};
  scan.omits_plain = omits_plain;
  for (const SimKey& key : is_last ? keys_of(bucket) : std::vector<SimKey>()) {
    const std::optional<Object> copy = oracle_.common_copy(key);
    if (copy && ObjectOutline(*copy).has_lifetime) scan.expiring.insert(key.name);
  }
  ask(std::move(scan));
}

void ScanChecker::ask(Scan scan) {
  const OperationId id = simulation_.next_operation();
  ScanOperation page{{scan.bucket, {}, scan.from, kPageCount}, {}};
  page.question.precedes_gets = to_number(id) % 2 == 0;
  page.question.omits_plain = scan.omits_plain;
  if (scan.is_last) page.options.timeout = kPageTime;
  const int client = scan.client;
  pending_.emplace(id, std::move(scan));
  simulation_.start(client, page);
}

bool ScanChecker::take(const Reply& reply) {
  auto asked = pending_.extract(reply.operation);
  if (asked.empty()) return false;
  Scan& scan = asked.mapped();
  const auto* page = get_if<ScanReply>(&reply.outcome);
  if (page == nullptr) {
    take_refusal(std::move(scan), get_as<ErrorReply>(reply.outcome).error);
    return true;
  }
  for (const auto& [name] : page->names) {
    const Bytes place = place_behind({scan.bucket, name});
    const bool is_in_order = place > scan.from && (page->next.empty() || place <= page->next);
    if (!is_in_order || !scan.listed.insert(name).second) {
      oracle_.report("scan", "a page listed " + name + " twice, or where it does not belong");
    }
    scan.from = place;
  }
  scan.omitted_count += page->omitted_count;
  if (page->next.empty()) {
    scan.omits_plain ? check_omitted(scan) : check(scan);
  } else {
    scan.from = page->next;
    scan.refusals = 0;
    go_on(std::move(scan), {});
  }
  return true;
}

void ScanChecker::take_refusal(Scan scan, const Error& error) {
  // A refusal is an answer, but not of a healed cluster, unless too few nodes know anything.
  const bool may_refuse = oracle_.has_lasting_damage() || plan_.exceeds_loss_budget;
  if (!scan.is_last || may_refuse) return;
  if (++scan.refusals < kRefusalsMax) return go_on(std::move(scan), seconds(1));
  oracle_.report(
      "scan", "a healed cluster does not list the keys of " + scan.bucket + ": " + error.message);
}

// The next page may be ready at once, but not within the reply with the last one.
void ScanChecker::go_on(Scan scan, Duration pause) {
  ++waiting_count_;
  simulation_.at(simulation_.now() + pause, [this, next = std::move(scan)] {
    --waiting_count_;
    ask(next);
  });
}

void ScanChecker::check(const Scan& scan) {
  sometimes(SimSometimes::scan_ended, !scan.is_last);
  std::set<Bytes> known;
  for (const SimKey& key : keys_of(scan.bucket)) {
    known.insert(key.name);
    const bool is_listed = scan.listed.contains(key.name);
    if (!is_listed && oracle_.must_be_listed(key, scan.begun)) {
      oracle_.report("scan", "a scan missed " + key.text() + ", which was there before it began");
    }
    if (!scan.is_last || oracle_.has_lasting_damage()) continue;
    // Without anti-entropy, owners of a key that nobody read since may differ. With R=1, a scan
    // shows what one of them has, as a get does.
    const std::optional<Object> copy = oracle_.common_copy(key);
    if (!copy) continue;
    // Whether a lifetime has ended depends on the clock that is asked.
    const ObjectOutline object(*copy);
    const bool may_expire = object.has_lifetime || scan.expiring.contains(key.name);
    if (is_listed ? !object.has_lasting && !may_expire : object.has_lasting) {
      oracle_.report("scan", key.text() + (is_listed ? " is deleted, and was" : " was not") +
                                 " listed by a scan at rest");
    }
  }
  for (const Bytes& name : scan.listed) {
    if (!known.contains(name)) oracle_.report("scan", "a scan listed " + name + ", never written");
  }
}

void ScanChecker::check_omitted(const Scan& scan) {
  if (oracle_.has_lasting_damage()) return;
  std::size_t least = 0;
  std::size_t most = 0;
  for (const SimKey& key : keys_of(scan.bucket)) {
    if (scan.listed.contains(key.name)) continue;
    const std::optional<Object> copy = oracle_.common_copy(key);
    if (!copy || ObjectOutline(*copy).has_lifetime || scan.expiring.contains(key.name)) {
      ++most;
    } else if (ObjectOutline(*copy).has_lasting) {
      ++least;
      ++most;
      if (copy->kind() == ObjectKind::siblings && copy->live_count() > 1) {
        oracle_.report("scan", "a search for siblings omitted " + key.text());
      }
    }
  }
  if (scan.omitted_count < least || scan.omitted_count > most) {
    oracle_.report("scan", "a scan of " + scan.bucket + " miscounted the keys that it omitted");
  }
}

std::vector<SimKey> ScanChecker::keys_of(const Bytes& bucket) const {
  std::vector<SimKey> keys;
  for (int key = 0; key < plan_.key_count; ++key) {
    if (SimKey each = key_of(plan_, key); each.bucket == bucket) keys.push_back(std::move(each));
  }
  return keys;
}

void ScanChecker::check_end() {
  if (plan_.scans.empty()) return;
  std::set<Bytes> buckets;
  for (int key = 0; key < plan_.key_count; ++key) buckets.insert(key_of(plan_, key).bucket);
  int client = 0;
  for (const Bytes& bucket : buckets) {
    for (const bool omits_plain : {false, true}) {
      begin(client++ % plan_.client_count, bucket, true, omits_plain);
      simulation_.run_until([this] { return pending_.empty() && waiting_count_ == 0; },
                            kLastScanMax);
    }
  }
}

}  // namespace dynakv
