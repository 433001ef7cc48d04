#include "dynakv/sim/workloads/strong_workload.h"

#include <algorithm>
#include <array>
#include <set>
#include <string>
#include <vector>

#include "dynakv/domain/layout/dead_members.h"
#include "dynakv/domain/layout/next_layout.h"
#include "dynakv/domain/strong/partition_name.h"
#include "dynakv/protocol/messages/membership/layout_messages.h"
#include "dynakv/protocol/storage/store_keys.h"

namespace dynakv {
namespace {

constexpr Duration kStrongCheckTime = seconds(5);
constexpr int kStrongCheckTries = 12;
/// Receipts expire, heads are tidied, and tombstones are reaped, one after the other.
constexpr Duration kStrongReapTimeMax = seconds(600);
/// A fresh key now and then keeps histories short, and preserves what an error did to the old one.
constexpr int kOperationsPerKey = 25;
/// In one run of this many, a connected majority must serve once a fault has lasted for this time.
constexpr std::uint32_t kProgressCheckEvery = 3;
constexpr Duration kFaultNoticedAfter = seconds(20);
/// That of a Redis command. An owner that is not quite slow enough to be avoided takes almost a
/// second for each round trip.
constexpr Duration kProgressTimeout = seconds(10);
constexpr int kProgressWriteCount = 4;
/// With fewer, the repeated attempts of one request overload the proposer.
constexpr std::size_t kProgressInFlightMin = 5;

/// The reply to a change has the layout that was chosen, which may be another one.
std::uint64_t loss_accepted_in(const Body& reply, BytesView bucket) {
  const auto* chosen = get_if<LayoutReply>(&reply);
  if (chosen == nullptr) return 0;
  const auto layout = decode_layout(chosen->layout);
  return layout ? layout->properties_of(bucket).loss_accepted_at : 0;
}

}  // namespace

StrongWorkload::StrongWorkload(const Plan& plan, Simulation& simulation, Oracle& oracle)
    : plan_(plan),
      simulation_(simulation),
      oracle_(oracle),
      cluster_(simulation, plan),
      caller_(plan, simulation, oracle) {
  for (const char* name : {"bank1", "bank2"}) {
    banks_.emplace_back(caller_, item_keyspace_of(kStrongBucket), item_key(name, {}), name);
  }
  banks_.emplace_back(caller_, Bytes(kSinglePartitionBucket), Bytes(),
                      Bytes(kSinglePartitionBucket));
}

void StrongWorkload::schedule() {
  // Two busy registers, idle ones, a counter, a lock, and the banks.
  constexpr BytesView kUses = "qricl012";
  Random random = Random(plan_.seed).stream("strong schedule");
  std::array<int, kUses.size()> counts{};
  std::size_t use = 0;
  Instant at;
  for (int i = 0; i < plan_.strong_operation_count; ++i) {
    at = at + microseconds(random.between(0, random.chance(1, 2) ? 3'000 : 60'000));
    if (i == 0 || random.chance(1, 4) || at >= Instant{} + plan_.length) {
      use = random.below(kUses.size());
      at = Instant{random.between(0, plan_.length.nanoseconds - 1)};
      // What goes wrong mostly does so around a fault.
      if (!plan_.faults.empty() && random.chance(1, 2)) {
        const PlannedFault& fault = plan_.faults[random.below(plan_.faults.size())];
        const Instant edge = fault.at + (random.chance(2, 3) ? Duration{} : fault.lasts);
        const Instant near = edge + milliseconds(random.between(-150, 30));
        if (near > Instant{} && near < Instant{} + plan_.length) at = near;
      }
    }
    const char kind = kUses[use];
    const int number =
        kind == 'i' ? static_cast<int>(random.below(6)) : counts.at(use)++ / kOperationsPerKey;
    const auto client = static_cast<int>(random.below(static_cast<unsigned>(plan_.client_count)));
    simulation_.at(at, [this, kind, client, key = kind + std::to_string(number)] {
      if (kind == 'c') return keys_.use_counter(client, key);
      if (kind == 'l') return keys_.use_lock(client, key);
      if (kind > '9') return keys_.use_register(client, key);
      banks_.at(static_cast<std::size_t>(kind - '0')).use(client);
    });
  }
}

bool StrongWorkload::succeeds(const std::function<void(const Ended&)>& begin) {
  while (true) {
    const auto is_good = std::make_shared<bool>(false);
    begin([is_good](bool has_succeeded) { *is_good = has_succeeded; });
    simulation_.run_until([this] { return caller_.is_idle(); }, kStrongCheckTime * 20);
    if (*is_good) return true;
    if (retries_left_ == 0) return false;
    --retries_left_;
    simulation_.run_for(kStrongCheckTime);
  }
}

std::string StrongWorkload::visit_all(KeyVisit of_key, BankVisit of_bank) {
  retries_left_ = kStrongCheckTries;
  std::string problem;
  for (const Bytes& key : keys_.keys()) {
    if (succeeds([&](const Ended& ended) { (keys_.*of_key)(key, ended); })) continue;
    problem = key + ": " + caller_.last_error();
  }
  for (StrongBank& bank : banks_) {
    if (succeeds([&](const Ended& ended) { (bank.*of_bank)(ended); })) continue;
    problem = bank.name() + ": " + caller_.last_error();
  }
  return problem;
}

void StrongWorkload::check_progress() {
  Random random = Random(plan_.seed).stream("strong progress");
  const ClientOptions& client = plan_.simulation.client;
  // A client that may not try another node stays with the first owner.
  if (!plan_.is_strong_only || client.attempts_max == 1 || !random.chance(1, kProgressCheckEvery) ||
      plan_.simulation.protocol.admission.in_flight_max < kProgressInFlightMin ||
      simulation_.is_moving() || !are_all_members_running()) {
    return;
  }
  const BucketProperties& bucket = cluster_.placed().properties_of(kSinglePartitionBucket);
  const Slot slot = strong::slot_of_database(kSinglePartitionBucket);
  std::vector<int> others;
  for (const std::uint16_t owner : simulation_.ring().owners(slot, bucket.n)) {
    others.push_back(simulation_.host_of(simulation_.ring().node(owner)));
  }
  const auto is_recovering = [this](int host) {
    return simulation_.node(host).core().is_recovering();
  };
  if (others.size() < 3 || std::ranges::any_of(others, is_recovering)) return;
  const int first = others.front();
  others.erase(others.begin());
  const std::array<std::pair<const char*, std::function<void()>>, 5> faults{{
      {"is cut off from the other owners", [&] { simulation_.partition({first}, others); }},
      {"cannot hear the other owners", [&] { simulation_.partition(others, {first}, true); }},
      {"is cut off from the second", [&] { simulation_.partition({first}, {others.front()}); }},
      {"is paused", [&] { simulation_.pause(first); }},
      {"is slow", [&] { simulation_.set_slowness(first, random.between(100, 10'000)); }},
  }};
  const auto& [name, begin_fault] = faults.at(random.below(faults.size()));
  begin_fault();
  simulation_.run_for(kFaultNoticedAfter);
  retries_left_ = 0;
  caller_.set_timeout(kProgressTimeout + (client.silent_after + client.retry_pause) * 4);
  // A change that was already proposed may have begun, and may need the first owner.
  for (int i = 0; i < kProgressWriteCount && !simulation_.is_moving(); ++i) {
    if (succeeds([this](const Ended& ended) { banks_.back().delete_all(ended); })) continue;
    // The write has come upon earlier damage, so the others are no complete majority.
    if (std::ranges::any_of(others, is_recovering)) break;
    oracle_.report("liveness",
                   "while the first owner " + std::string(name) + ": " + caller_.last_error());
  }
  caller_.set_timeout(kStrongCheckTime);
  simulation_.heal();
  simulation_.resume(first);
  simulation_.set_slowness(first, 1);
}

void StrongWorkload::accept_losses() {
  retries_left_ = kStrongCheckTries;
  for (const BytesView bucket : {kStrongBucket, kSinglePartitionBucket, kStrongDatabase}) {
    if (bucket == kStrongDatabase && !plan_.has_strong_database()) continue;
    (void)succeeds([&](const Ended& ended) {
      const Layout* present = simulation_.newest_layout();
      if (present == nullptr) return ended(false);
      const auto next = with_accepted_loss(*present, Bytes(bucket));
      if (!next) return ended(false);
      caller_.start(0, StatusOperation{.next_layout = encode_layout(*next)},
                    [ended, bucket, wished = to_number(next->version)](const checks::StrongCall&,
                                                                       const Body& reply) {
                      ended(loss_accepted_in(reply, bucket) >= wished);
                    });
    });
  }
}

void StrongWorkload::follow_layout_of(int host) {
  if (host >= simulation_.node_count() || !simulation_.node(host).has_layout()) return;
  const Layout& next = *simulation_.node(host).core().layout();
  Layout& last = layouts_[host];
  if (next.version == last.version) return;
  const bool is_member = last.find(simulation_.node(host).id()) != nullptr;
  if (is_member && to_number(next.version) > to_number(last.version) + 1 &&
      next.move.begun_from >= last.version && !missing_members(last, next).empty()) {
    missed_removal_.insert(host);
  }
  last = {.version = next.version, .members = next.members};
}

bool StrongWorkload::may_have_lost_majority() const {
  std::set<int> losers = missed_removal_;
  for (const PlannedFault& fault : plan_.faults) {
    // With `os` durability, a failed sync loses steps that peers know of, as a rollback does.
    const bool rolls_back =
        fault.kind == FaultKind::sync_failure && !plan_.simulation.sync_before_effects;
    if (loses_data(fault.kind) || rolls_back) losers.insert(fault.a);
  }
  int n = plan_.strong_copies;
  for (const auto& [layout, ring] : simulation_.placements()) {
    n = std::min(
        {n, layout.properties_of(kStrongBucket).n, layout.properties_of(kSinglePartitionBucket).n});
    if (plan_.has_strong_database()) n = std::min(n, layout.properties_of(kStrongDatabase).n);
  }
  return std::ssize(losers) > (n - 1) / 2;
}

bool StrongWorkload::are_all_members_running() const {
  return std::ranges::all_of(cluster_.placed().members, [this](const Member& member) {
    // Not whole_owner(): a member that waits for a loss to be accepted counts as recovering.
    const int host = simulation_.host_of(member.id);
    if (host < 0) return false;
    const SimNode& node = simulation_.node(host);
    return node.is_running() && node.id() == member.id &&
           node.core().counters().at("slots_to_copy") == 0;
  });
}

void StrongWorkload::let_requests_end() {
  simulation_.run_until([this] { return caller_.is_idle(); }, kStrongCheckTime * 20);
}

bool StrongWorkload::holds_up_move() const {
  if (plan_.strong_operation_count == 0 || !simulation_.is_moving()) return false;
  for (int i = 0; i < simulation_.node_count(); ++i) {
    const SimNode& node = simulation_.node(i);
    if (!node.is_running() || !node.has_layout()) continue;
    if (node.core().counters().at("strong_slots_blocked") != 0) return may_have_lost_majority();
  }
  return false;
}

void StrongWorkload::check_end(const std::function<bool()>& delete_others) {
  if (plan_.strong_operation_count == 0) return;
  let_requests_end();
  if (!caller_.is_idle()) oracle_.report("liveness", "a request to a strong bucket never ended");
  caller_.set_timeout(kStrongCheckTime);
  const std::string unreadable = visit_all(&StrongKeys::read_key, &StrongBank::read_all);
  const checks::WallRange walls = cluster_.walls_at(simulation_.now());
  const Duration skew = milliseconds(walls.latest.milliseconds - walls.earliest.milliseconds + 2);
  const checks::StrongHistory& history = caller_.history();
  if (const std::string problem = history.check_order(skew); !problem.empty()) {
    caller_.report(problem);
  }
  if (const std::string problem = history.check_tokens(); !problem.empty()) {
    oracle_.report("I37", problem);
  }
  if (cluster_.has_lasting_damage()) return;
  if (may_have_lost_majority()) {
    if (!are_all_members_running()) return;
    accept_losses();
  } else if (!unreadable.empty()) {
    return oracle_.report("liveness", "cannot read " + unreadable);
  } else {
    check_progress();
  }
  std::string unwritable = visit_all(&StrongKeys::delete_key, &StrongBank::delete_all);
  if (delete_others && !delete_others()) unwritable = kStrongDatabase;
  has_deleted_all_ = unwritable.empty();
  // The copy after an accepted loss may be the first to read a corrupt last replica.
  if (has_deleted_all_ || cluster_.has_lasting_damage()) return;
  oracle_.report("liveness", "cannot delete " + unwritable);
}

std::string StrongWorkload::leftover() const {
  for (int node = 0; node < simulation_.node_count(); ++node) {
    const SimNode& at = simulation_.node(node);
    if (!at.is_running() || cluster_.placed().find(at.id()) == nullptr) continue;
    const std::string subject = "node " + std::to_string(node) + " still stores ";
    const MemoryStore& disk = at.disk().written();
    for (const auto& [key, record] : disk.written(Space::objects)) {
      const auto parts = parse_object_key(key);
      if (!parts || !is_strong_bucket(parts->bucket) || at.disk().is_damaged(key)) continue;
      return subject + SimKey{Bytes(parts->key), Bytes(parts->bucket)}.text();
    }
    for (const auto& [key, record] : disk.written(Space::node_state)) {
      if (key.starts_with(kAppliedPrefix) || key.starts_with(kBacklogPrefix)) {
        return subject + printable(key);
      }
    }
  }
  return {};
}

void StrongWorkload::check_reaped() {
  // A lock from a clock that was hours ahead has not expired.
  if (!has_deleted_all_ || !plan_.simulation.protocol.anti_entropy.is_on ||
      plan_.has(FaultKind::clock_offset) || plan_.has(FaultKind::damage) ||
      !are_all_members_running()) {
    return;
  }
  const Instant end = simulation_.now() + kStrongReapTimeMax;
  while (!leftover().empty() && simulation_.now() < end) simulation_.run_for(kStrongCheckTime);
  if (const std::string found = leftover(); !found.empty()) oracle_.report("I2", found);
}

}  // namespace dynakv
