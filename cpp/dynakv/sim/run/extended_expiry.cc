// I32: one side of a partition extends the expiry of some keys. The other side writes to all keys
// after their first deadline. The extended keys keep their data, and the others never show it
// again. That includes what the other side has written before the deadline, and holds if the
// partition lasts until that side has freed what it can.
#include <algorithm>
#include <string>
#include <vector>

#include "dynakv/protocol/messages/client/write_reply.h"
#include "dynakv/sim/run/scenario.h"

namespace dynakv {
namespace {

constexpr std::int64_t kFirstTtlMs = 3000;
constexpr std::int64_t kExtendedTtlMs = 3'600'000;
/// More than all later increments together.
constexpr std::int64_t kFirstIncrement = 100;
/// Long enough to become stubs.
constexpr BytesView kFirstName = "the first entry of this key";
constexpr BytesView kSecondName = "the entry that one side lacks";
constexpr Duration kLongPartition = seconds(150);
constexpr int kExtender = 0;
constexpr int kStaleWriter = 1;

struct ExpiringKey {
  enum class Fate : std::uint8_t { expires, is_extended, unknown };

  Bytes name;
  /// The step that adds its data.
  StepKind step = StepKind::add_member;
  Fate fate = Fate::expires;
  /// The stale writer has added data without a short TTL, and was acknowledged.
  bool has_lasting_data = false;
  /// The stale writer has added the second entry before the deadline, and was acknowledged.
  bool has_second = false;

  bool is_counter() const { return step == StepKind::increment; }
  bool is_plain() const { return step == StepKind::put; }
  TypedStep step_with(BytesView data) const {
    return is_plain() ? TypedStep{step, {}, data} : TypedStep{step, data, data, kFirstIncrement};
  }
  bool lacks_second(const Object& object) const {
    return has_second && !is_counter() &&
           std::ranges::count(Scenario::values_of(object), kSecondName) == 0;
  }
  bool shows_first_data(const Object& object) const {
    const std::vector<Bytes> values = Scenario::values_of(object);
    if (is_plain()) return !values.empty();
    if (!is_counter()) return std::ranges::count(values, kFirstName) != 0;
    return !values.empty() && std::stoll(values.front()) >= kFirstIncrement;
  }
};

class ExtendedExpiryRun {
 public:
  explicit ExtendedExpiryRun(std::uint64_t seed) : scenario_(seed, "extended expiry", 6, 2) {}

  std::vector<Violation> run() {
    create_keys();
    split();
    for (ExpiringKey& key : keys_) {
      if (scenario_.random().chance(1, 2)) extend(key);
      if (!key.is_counter() && scenario_.random().chance(1, 2)) write_second(key);
    }
    scenario_.finish_all();
    simulation_.run_for(milliseconds(kFirstTtlMs) + scenario_.up_to(seconds(5)));
    if (scenario_.random().chance(1, 2)) simulation_.run_for(kLongPartition);
    // A key with short TTLs can get more periods than stay hidden.
    for (int round = 1 + scenario_.pick(7); round > 0; --round) {
      for (ExpiringKey& key : keys_) {
        if (!key.is_plain()) write_at_stale_side(key, round == 1);
      }
      scenario_.finish_all();
      simulation_.run_for(milliseconds(200));
    }
    scenario_.heal();
    check_keys("after the partition");
    // These hear from all owners, and so may erase what has expired.
    for (const ExpiringKey& key : keys_) {
      if (key.is_plain()) continue;
      scenario_.start(kExtender, Scenario::typed_write(key.name, {{key.step, "last", "v", 1}}));
    }
    scenario_.finish_all();
    check_keys("after another write");
    return scenario_.take_violations();
  }

 private:
  void create_keys() {
    for (const StepKind step :
         {StepKind::add_member, StepKind::put_field, StepKind::increment, StepKind::put}) {
      for (int i = 0; i < 8; ++i) keys_.push_back({"k" + std::to_string(keys_.size()), step});
    }
    for (const ExpiringKey& key : keys_) {
      WriteOperation create = Scenario::typed_write(
          key.name, {key.step_with(kFirstName), {StepKind::expire_in, {}, {}, kFirstTtlMs}});
      create.options.quorum = QuorumSize::all();
      scenario_.start(kExtender, std::move(create));
    }
    scenario_.finish_all();
  }

  void split() {
    std::vector<int> here{simulation_.host_of_client(kExtender)};
    std::vector<int> there{simulation_.host_of_client(kStaleWriter)};
    const int first_there = 1 + scenario_.pick(simulation_.node_count() - 1);
    for (const int node : simulation_.node_hosts()) {
      (node < first_there ? here : there).push_back(node);
    }
    simulation_.partition(here, there);
  }

  void extend(ExpiringKey& key) {
    const auto note_fate = [&key](const Body& outcome) {
      if (const auto* written = get_if<WriteReply>(&outcome)) {
        if (written->results.at(0) == 1) key.fate = ExpiringKey::Fate::is_extended;
      } else if (get_as<ErrorReply>(outcome).in_doubt) {
        key.fate = ExpiringKey::Fate::unknown;
      }
    };
    WriteOperation extension =
        Scenario::typed_write(key.name, {{StepKind::expire_in, {}, {}, kExtendedTtlMs}});
    if (scenario_.random().chance(1, 2)) extension.options.quorum = QuorumSize::from_number(1);
    scenario_.start(kExtender, std::move(extension), note_fate);
  }

  void write_second(ExpiringKey& key) {
    const auto note = [this, &key](const Body& outcome) {
      key.has_second = holds_alternative<WriteReply>(outcome) && simulation_.now() < first_end_;
    };
    const TypedStep expire{StepKind::expire_at, {}, {}, first_end_ms_};
    // The value then stays, and its stub meets it in a join of concurrent objects.
    if (key.is_plain() && scenario_.random().chance(1, 2)) {
      return scenario_.start(kStaleWriter, Scenario::typed_write(key.name, {expire}));
    }
    scenario_.start(kStaleWriter,
                    Scenario::typed_write(key.name, {key.step_with(kSecondName), expire}), note);
  }

  void write_at_stale_side(ExpiringKey& key, bool is_last) {
    const TypedStep add{key.step, "later", "v", 1};
    const StepKind removal =
        key.step == StepKind::add_member ? StepKind::remove_member : StepKind::remove_field;
    const TypedStep expire{StepKind::expire_in, {}, {}, is_last ? kExtendedTtlMs : 100};
    const std::vector<ShortList<TypedStep>> choices{
        {add, expire}, {add, expire}, {add}, {expire}, {{removal, "absent"}}};
    const int choice = scenario_.pick(key.is_counter() ? 4 : 5);
    const bool lasts = is_last && choice < 2;
    const auto check_reply = [this, &key, lasts, choice](const Body& outcome) {
      const auto* written = get_if<WriteReply>(&outcome);
      if (written == nullptr) return;
      key.has_lasting_data = lasts;
      if (key.is_counter() && choice < 3 && written->results.at(0) >= kFirstIncrement) {
        scenario_.report("I32", "an increment of " + key.name + " counts what had expired");
      }
    };
    scenario_.start(kStaleWriter,
                    Scenario::typed_write(key.name, choices.at(static_cast<std::size_t>(choice))),
                    check_reply);
  }

  void check_keys(const std::string& when) {
    for (const ExpiringKey& key : keys_) {
      const Object object = scenario_.read_all(Scenario::kCrdt, key.name);
      const bool is_kept = key.shows_first_data(object);
      if (key.fate == ExpiringKey::Fate::is_extended && (!is_kept || key.lacks_second(object))) {
        scenario_.report("I32", key.name + " was extended, but lacks its data " + when);
      } else if (key.fate == ExpiringKey::Fate::expires && is_kept) {
        scenario_.report("I32", key.name + " had expired, but shows its data " + when);
      } else if (key.has_lasting_data && object.live_count() == 0) {
        scenario_.report("I32", key.name + " lacks what was written after its deadline " + when);
      }
    }
  }

  Scenario scenario_;
  Simulation& simulation_ = scenario_.simulation();
  /// No key expires earlier.
  const Instant first_end_ = simulation_.now() + milliseconds(kFirstTtlMs - 1);
  const std::int64_t first_end_ms_ = simulation_.wall_of(0).milliseconds + kFirstTtlMs;
  std::vector<ExpiringKey> keys_;
};

}  // namespace

std::vector<Violation> check_extended_expiry(std::uint64_t seed) {
  return ExtendedExpiryRun(seed).run();
}

}  // namespace dynakv
