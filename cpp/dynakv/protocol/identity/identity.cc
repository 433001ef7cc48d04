#include "dynakv/protocol/identity/identity.h"

#include <algorithm>
#include <iterator>

#include "dynakv/base/byte_io.h"
#include "dynakv/domain/layout/layout.h"
#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/config/sometimes.h"
#include "dynakv/protocol/identity/volatile_directory.h"
#include "dynakv/protocol/storage/store_keys.h"

namespace dynakv {
namespace {

constexpr std::uint8_t kIdentityFormat = 4;
/// The same record, in a directory that holds data which release 0.5.0 cannot read.
constexpr std::uint8_t kIdentityFormatRaised = 5;
/// The format before votes.
constexpr std::uint8_t kIdentityFormatOldest = 3;

bool is_known_format(std::uint8_t format) {
  return format >= kIdentityFormatOldest && format <= kIdentityFormatRaised;
}

Bytes encode_progress(const Progress& progress) {
  Bytes bytes;
  ByteWriter out(bytes);
  write_progress(progress, out);
  return bytes;
}

Result<Progress> decode_progress(BytesView bytes) {
  ByteReader in(bytes);
  const Progress progress = read_progress(in);
  if (in.finished()) return progress;
  return fail(ErrorCode::corruption, "a node state record is malformed");
}

}  // namespace

Result<std::string> name_in_identity(BytesView record) {
  ByteReader in(record);
  if (!is_known_format(in.fixed<std::uint8_t>())) in.refuse();
  in.fixed<std::uint64_t>();  // the id
  in.fixed<std::uint64_t>();
  std::string name(in.string());
  if (!in.ok()) return fail(ErrorCode::corruption, "the node's identity record is malformed");
  return name;
}

Result<PastLoss> Identity::start(const NodeCoreOptions& options, const StartEvidence& evidence,
                                 Random& random) {
  auto record = store_.get(Space::node_state, kIdentityKey);
  if (!record) return fail(record.error());
  PastLoss loss = PastLoss::none;
  if (record->has_value()) {
    if (const Status loaded = load(options.name, **record); !loaded) return fail(loaded.error());
    if (const Status loaded = load_progress(); !loaded) return fail(loaded.error());
    if (const Status loaded = incomplete_.load(run_); !loaded) return fail(loaded.error());
    const auto layout = store_.get(Space::node_state, kLayoutKey);
    if (!layout) return fail(layout.error());
    is_new_ = !layout->has_value();
    if (evidence.place != evidence_.place) {
      loss = PastLoss::moved_or_copied;
    } else if (evidence.boot_id != evidence_.boot_id && !stopped_cleanly_) {
      loss = PastLoss::unclean_reboot;
    } else if (unsynced_ != Unsynced::nothing && !stopped_cleanly_) {
      loss = PastLoss::unsynced_effects;
    }
    const bool lost_power = evidence.boot_id != evidence_.boot_id && !stopped_cleanly_;
    was_moved_ = loss == PastLoss::moved_or_copied;
    if (lost_power && unsynced_ == Unsynced::everything) {
      become_amnesic();
      may_have_lost_unsynced_ = !was_moved_;
    }
    sometimes(Sometimes::past_lost_by_move, loss == PastLoss::moved_or_copied);
    sometimes(Sometimes::past_lost_by_reboot, loss == PastLoss::unclean_reboot);
    sometimes(Sometimes::past_lost_unsynced, loss == PastLoss::unsynced_effects);
    sometimes(Sometimes::clean_stop_kept_actors, loss == PastLoss::none && stopped_cleanly_);
    remember_run(progress());
  } else {
    is_new_ = true;
    name_ = options.name;
    is_past_checked_ = true;
    while (id_.is_nil()) id_ = {random.next(), random.next()};
    directory_ = id_;
  }
  // After a mere kill the members are heard first, so that a node that is ready also counts in R.
  const bool was_killed = loss == PastLoss::unsynced_effects && unsynced_ == Unsynced::writes;
  is_past_proven_ = !record->has_value() || (loss != PastLoss::none && !was_killed);
  evidence_ = evidence;
  stopped_cleanly_ = false;
  unsynced_ = unsynced_of(options);
  ++incarnation_;
  previous_run_ = std::exchange(run_, random.next());
  save();
  return loss;
}

Identity::Unsynced Identity::unsynced_of(const NodeCoreOptions& options) {
  if (!options.effects_wait_for_sync) return Unsynced::everything;
  return canary(Canary::actor_outlives_early_write) ? Unsynced::nothing : Unsynced::writes;
}

Status Identity::load(const std::string& name, BytesView record) {
  ByteReader in(record);
  const auto format = in.fixed<std::uint8_t>();
  if (!is_known_format(format)) in.refuse();
  id_.high = in.fixed<std::uint64_t>();
  id_.low = in.fixed<std::uint64_t>();
  name_ = Bytes(in.string());
  evidence_.boot_id = Bytes(in.string());
  evidence_.place = Bytes(in.string());
  incarnation_ = in.fixed<std::uint64_t>();
  run_ = in.fixed<std::uint64_t>();
  stopped_cleanly_ = in.fixed<std::uint8_t>() != 0;
  unsynced_ = static_cast<Unsynced>(in.fixed<std::uint8_t>());
  const std::size_t run_count = in.count(kProgressBytes);
  for (std::size_t i = 0; i < run_count && in.ok(); ++i) remember_run(read_progress(in));
  directory_.high = in.fixed<std::uint64_t>();
  directory_.low = in.fixed<std::uint64_t>();
  forgotten_until_ = in.fixed<std::uint64_t>();
  is_format_raised_ = format == kIdentityFormatRaised;
  if (format >= kIdentityFormat) {
    votes_since_ = in.fixed<std::uint64_t>();
  } else if (forgotten_until_ > 0) {
    votes_since_ = forgotten_until_ + 1;
  }
  if (!in.finished()) return fail(ErrorCode::corruption, "the node's identity record is malformed");
  if (name_ != name) {
    return fail(ErrorCode::invalid_argument,
                "the data directory belongs to node '" + name_ + "', not to '" + name +
                    "'; give the node its own directory, or start it under its old name");
  }
  return {};
}

Status Identity::load_progress() {
  auto own = store_.get(Space::node_state, kProgressKey);
  if (!own) return fail(own.error());
  if (own->has_value()) {
    const auto last = decode_progress(**own);
    if (!last) return fail(last.error());
    step_ = last->step;
  }
  return peers_.load();
}

void Identity::remember_run(const Progress& end) {
  std::uint64_t& step = runs_[{end.incarnation, end.run}];
  step = std::max(step, end.step);
  while (runs_.size() > kRunCountMax) runs_.erase(runs_.begin());
}

void Identity::save() {
  Bytes record;
  ByteWriter out(record);
  out.fixed(is_format_raised_ ? kIdentityFormatRaised : kIdentityFormat);
  out.fixed(id_.high);
  out.fixed(id_.low);
  out.string(name_);
  out.string(evidence_.boot_id);
  out.string(evidence_.place);
  out.fixed(incarnation_);
  out.fixed(run_);
  out.fixed(static_cast<std::uint8_t>(stopped_cleanly_ ? 1 : 0));
  out.fixed(static_cast<std::uint8_t>(unsynced_));
  out.varint(runs_.size());
  for (const auto& [run, step] : runs_) write_progress({run.first, run.second, step}, out);
  out.fixed(directory_.high);
  out.fixed(directory_.low);
  out.fixed(forgotten_until_);
  out.fixed(votes_since_);
  store_.put(Space::node_state, kIdentityKey, record);
}

void Identity::stop() {
  stopped_cleanly_ = true;
  peers_.note_all();
  save();
}

bool Identity::was_rolled_back(const std::vector<Progress>& seen_by_peer) {
  std::vector<Progress> forgotten;
  std::copy_if(seen_by_peer.begin(), seen_by_peer.end(), std::back_inserter(forgotten),
               [this](const Progress& seen) { return !remembers(seen); });
  if (forgotten.empty()) return false;
  const Progress own = current_step();
  sometimes(Sometimes::witness_heard_new_life, seen_by_peer.back().is_of_run(progress()));
  remember_run(own);
  for (const Progress& seen : forgotten) {
    may_have_lost_unsynced_ = may_have_lost_unsynced_ && seen.run == previous_run_;
    // Only a copy of this very run could have got further in it; B3's check is the net for that.
    if (seen.is_of_run(own)) continue;
    remember_run(seen);
    // Go on behind what was lost, so that peers take this run for the newer one.
    incarnation_ = std::max(incarnation_, seen.incarnation + 1);
    step_ = std::max(step_, seen.step);
  }
  votes_since_ = incarnation_;
  has_lost_only_unsynced_ = may_have_lost_unsynced_;
  save();
  return true;
}

bool Identity::remembers(const Progress& seen) const {
  if (seen.incarnation <= forgotten_until_) return true;  // another directory's
  if (seen.is_of_run(progress())) return seen.step <= step_;
  const auto known = runs_.find({seen.incarnation, seen.run});
  if (known != runs_.end()) return seen.step <= known->second;
  return runs_.size() == kRunCountMax && seen.incarnation < runs_.begin()->first.first;
}

void Identity::go_beyond(std::uint64_t incarnation) {
  remember_run(current_step());
  incarnation_ = std::max(incarnation_, incarnation + 1);
  votes_since_ = incarnation_;
  has_lost_only_unsynced_ = may_have_lost_unsynced_ = false;
  save();
}

void Identity::take_over(const NodeId& id, std::uint64_t known_incarnation) {
  id_ = id;
  if (evidence_.place == kVolatilePlace) directory_.high = kVolatileMark;
  forgotten_until_ = std::max(incarnation_, known_incarnation) + kTakeoverLeap - 1;
  votes_since_ = incarnation_ = forgotten_until_ + 1;
  runs_.clear();
  incomplete_.add_all();
  amnesia_is_of_this_run_ = true;
  save();
}

bool Identity::is_ended_by(std::uint64_t incarnation_elsewhere,
                           const NodeId& directory_elsewhere) const {
  if (is_volatile(directory_elsewhere) && evidence_.place != kVolatilePlace) return false;
  const std::uint64_t lead = forgotten_until_ > 0 ? kTakeoverLeap / 2 : 0;
  return incarnation_elsewhere >= incarnation_ + lead;
}

bool Identity::become_amnesic() {
  if (amnesia_is_of_this_run_) return false;
  incomplete_.add_all();
  amnesia_is_of_this_run_ = true;
  return true;
}

void Identity::note_superseded() {
  failure_ = Error{ErrorCode::auth,
                   "the node ID of '" + printable(name_) +
                       "' is in use by another data directory, so this one must no longer be used; "
                       "start the node with that directory or, if it is lost, with an empty one"};
}

void Identity::note_left() {
  failure_ = Error{ErrorCode::closed,
                   "this node has left the cluster; it needs a new store to join again"};
}

void Identity::note_outdated() {
  is_outdated_ = true;
  failure_ = Error{ErrorCode::storage,
                   "this data directory is a backup that predates deletes or drops that the "
                   "cluster no longer records; start the node with an empty directory to recover "
                   "its data from its peers; or, if all nodes are restored from backups, start "
                   "them with accept_backup (deleted values may reappear)"};
}

bool Identity::spared_copy_counts(BytesView keyspace, Slot slot) const {
  const bool is_spared = incomplete_.spares(slot, keyspace);
  sometimes(Sometimes::partial_slot_counted, is_spared);
  return counts(is_spared);
}

bool Identity::counts(bool is_complete) const {
  return (is_complete && is_past_checked_) || canary(Canary::amnesic_copy_counts);
}

Progress Identity::promise_step() {
  must_count_step_ = true;
  return current_step();
}

void Identity::end_step(bool has_changes) {
  if (!has_changes && !must_count_step()) return;
  must_count_step_ = false;
  peers_.save();
  incomplete_.save(run_);
  ++step_;
  store_.put(Space::node_state, kProgressKey, encode_progress(progress()));
}

}  // namespace dynakv
