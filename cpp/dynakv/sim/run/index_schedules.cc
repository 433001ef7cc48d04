#include "dynakv/sim/run/index_schedules.h"

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "dynakv/adapters/json/json_parser.h"
#include "dynakv/domain/index/index_entries.h"
#include "dynakv/domain/index/index_query.h"
#include "dynakv/domain/layout/bucket_indexes.h"
#include "dynakv/protocol/messages/client/scan_messages.h"
#include "dynakv/protocol/storage/store_keys.h"
#include "dynakv/sim/oracle/index_drift.h"
#include "dynakv/sim/run/staged_cluster.h"

namespace dynakv {
namespace {

constexpr const char* kIndexedBucket = "indexed";
constexpr Duration kSlowBuildStep = seconds(10);
constexpr int kFillerCount = 24;

/// The terms that a schedule's letters stand for.
std::vector<Bytes> terms_named(BytesView letters) {
  std::vector<Bytes> terms;
  for (const char letter : letters) {
    if (letter == 'L') {
      terms.push_back(Bytes(kTermBytesMax, 'm') + "1");
    } else if (letter == 'O' || letter == 'P' || letter == 'Q') {
      terms.insert(terms.end(), kFieldTermsMax / (letter == 'O' ? 1 : 2) + 1,
                   letter == 'Q' ? "d" : "c");
    } else {
      terms.emplace_back(1, letter);
    }
  }
  return terms;
}

/// The schedule's letters come first, so that results are judged without a parser.
Bytes record_with(BytesView letters) {
  Bytes record = R"({")" + Bytes(letters) + R"(":0,"t":[)";
  for (const Bytes& term : terms_named(letters)) record += '"' + term + "\",";
  record.back() = ']';
  return record + "}";
}

struct StagedQuery {
  Bytes start;
  Bytes stop;
  bool is_reversed = false;
  std::uint32_t page_size = 0;
  /// Nothing if a page was refused.
  std::optional<std::vector<Bytes>> entries;

  bool matches(BytesView record) const {
    const auto terms = terms_named(record.substr(2, record.find('"', 2) - 2));
    return std::ranges::any_of(terms, [&](const Bytes& t) { return start <= t && t < stop; });
  }
  IndexQuery open() const {
    const QueryArguments arguments{{}, '"' + start + '"', '"' + stop + '"', {}, is_reversed};
    return IndexQuery::make(parse_json, "t", arguments).value();
  }
};

class IndexScheduleRun {
 public:
  IndexScheduleRun(std::string_view events, std::uint64_t seed)
      : cluster_(seed, "index", kIndexedBucket, [events](SimulationOptions& options) {
          options.buckets[kIndexedBucket].mode = QuorumMode::strict;
          if (events.find("slow") != events.npos) options.protocol.indexes = {1, kSlowBuildStep};
        }) {
    cluster_.play(events, std::bind_front(&IndexScheduleRun::perform, this));
  }

  std::string verdict() {
    cluster_.heal_all();
    perform("create", {});
    const auto is_built = [this](int node) {
      return !simulation_.node(node).has_layout() ||
             std::ranges::all_of(simulation_.node(node).core().indexes(),
                                 [](const IndexState& index) { return index.slots_unbuilt == 0; });
    };
    for (int i = 0; i < 100 && !std::ranges::all_of(simulation_.node_hosts(), is_built); ++i) {
      simulation_.run_for(kSlowBuildStep);
    }
    cluster_.heal_all();
    if (!find({})) note("the healed cluster refuses a query: " + refusal_);
    for (const int node : simulation_.node_hosts()) {
      note(index_drift(simulation_.node(node).disk(), parse_json, has_damage_));
    }
    return wrong_;
  }

 private:
  using Nodes = StagedCluster::Nodes;

  void note(const std::string& wrong) {
    if (wrong_.empty()) wrong_ = wrong;
  }

  void perform(const std::string& event, const Nodes& nodes) {
    const std::size_t equals = event.find('=');
    if (equals != std::string::npos) {
      write(event.starts_with("write"), record_with(event.substr(equals + 1)), nodes);
    } else if (event == "create" || event == "drop") {
      cluster_.propose(
          (event == "drop" ? without_index : with_index)(cluster_.layout(), kIndexedBucket, "t"));
      simulation_.run_for(seconds(1));
    } else if (event == "fill" || event == "twin") {
      fill(event == "twin");
    } else if (event == "short") {
      for (const int node : nodes) simulation_.node(node).disk().scan_count_max = 1;
    } else if (event == "corrupt") {  // unlike "damage", without a restart that would find it
      note_loss("damage", nodes);
      simulation_.node(nodes.front()).disk().damage(object_key({kIndexedBucket, kStagedKey}));
    } else if (event == "find") {
      find(nodes);
    } else if (event == "step") {
      simulation_.run_for(kSlowBuildStep);
    } else if (event != "slow") {
      note_loss(event, nodes);
      cluster_.perform(event, nodes);
    }
  }

  void note_loss(const std::string& event, const Nodes& nodes) {
    if (event != "wipe" && event != "damage" && event != "clear") return;
    has_damage_ = has_damage_ || event == "damage";
    // An acknowledged write survives one loss.
    loss_count_ += nodes.size();
    if (event == "clear" || loss_count_ > 1) due_.clear();
    if (event == "clear") written_ = Object();
  }

  void write(bool replaces, const Bytes& record, const Nodes& nodes) {
    Object object = replaces ? written_ : Object();
    object.put(object.context(), {ActorId{0x5eed0000 + ++write_count_}, 1}, {record});
    written_.join(object);
    if (replaces) due_.erase(kStagedKey);
    std::set<NodeId> holders;
    for (const int node : nodes) {
      if (cluster_.plant(node, object)) holders.insert(simulation_.node(node).id());
    }
    const auto held_count = std::ranges::count_if(
        simulation_.ring().owners(cluster_.slot(), 3),
        [&](std::uint16_t owner) { return holders.contains(simulation_.ring().node(owner)); });
    const bool is_settled = cluster_.layout().move == SlotMove{};
    if (held_count >= 2 && is_settled && loss_count_ == 0) due_.emplace(kStagedKey, record);
  }

  /// Puts further keys, or one in the slot of the schedule's key.
  void fill(bool is_twin) {
    for (int i = 0, left = is_twin ? 1 : kFillerCount; left > 0; ++i) {
      const Bytes key = (is_twin ? "twin" : "filler") + std::to_string(i);
      if (is_twin && hashes_of(kIndexedBucket, key).slot() != cluster_.slot()) continue;
      --left;
      const Bytes record = record_with(Bytes(1, static_cast<char>('a' + i % 5)));
      const Body outcome =
          scenario_.perform(0, WriteOperation{.bucket = kIndexedBucket,
                                              .key = key,
                                              .precondition = Precondition::overwrite,
                                              .value = record});
      if (holds_alternative<WriteReply>(outcome) && loss_count_ == 0) due_.emplace(key, record);
    }
    simulation_.run_for(seconds(1));
  }

  /// False if a query was refused.
  bool find(const Nodes& down) {
    const auto set_down = [&](std::size_t index, const char* event) {
      if (index >= down.size()) return;
      cluster_.perform(event, {down[index]});
      simulation_.run_for(kScheduleStepTime);
    };
    std::vector<StagedQuery> queries{{"a", "z", false, 64},
                                     {"a", "z", true, 3},
                                     {"a", "c", false, 1},
                                     {"c", "d", true, 64},
                                     {"d", Bytes(kTermBytesMax, 'm') + "2", false, 64}};
    set_down(0, "crash");
    for (StagedQuery& query : queries) query.entries = list(query);
    set_down(0, "restart");
    set_down(1, "crash");
    bool is_answered = true;
    for (const StagedQuery& query : queries) is_answered = confirm(query) && is_answered;
    set_down(1, "restart");
    return is_answered;
  }

  std::optional<std::vector<Bytes>> list(const StagedQuery& query) {
    ScanQuestion question{
        .bucket = kIndexedBucket, .count_max = query.page_size, .entries = query.open().range()};
    std::vector<Bytes> entries;
    do {
      const Body outcome = scenario_.perform(1, ScanOperation{question, {}});
      const auto* page = get_if<ScanReply>(&outcome);
      if (page == nullptr) {
        refusal_ = get_as<ErrorReply>(outcome).error.message;
        return std::nullopt;
      }
      for (const auto& [entry] : page->names) entries.push_back(entry);
      question.from = page->next;
    } while (!question.from.empty());
    return entries;
  }

  /// From as many owners as are there, and without a repair.
  std::optional<Object> read(BytesView key) {
    for (const QuorumSize r : {QuorumSize::all(), QuorumSize::majority()}) {
      const GetOperation get{
          kIndexedBucket, Bytes(key), {.quorum = r, .read_repair = ReadRepair::off}};
      if (auto object = Scenario::object_in(scenario_.perform(1, get))) return object;
    }
    return std::nullopt;
  }

  bool confirm(const StagedQuery& query) {
    if (!query.entries) return false;
    const std::string subject = "the query from " + query.start + " to " + printable(query.stop, 3);
    IndexQuery filter = query.open();
    std::set<Bytes> returned;
    for (const Bytes& entry : *query.entries) {
      const Bytes key(key_of_entry(entry));
      const std::optional<Object> object = read(key);
      if (!object) return false;
      const std::vector<Bytes> values = Scenario::values_of(*object);
      if (!filter.admits(entry, std::vector<BytesView>(values.begin(), values.end()))) continue;
      if (!returned.insert(key).second) note(subject + " returned a key twice");
      if (std::ranges::none_of(values, [&](const Bytes& value) { return query.matches(value); })) {
        note(subject + " returned a key that does not match");
      }
    }
    for (const auto& [key, record] : due_) {
      if (query.matches(record) && !returned.contains(key)) note(subject + " missed a key");
    }
    return true;
  }

  StagedCluster cluster_;
  Scenario& scenario_ = cluster_.scenario();
  Simulation& simulation_ = scenario_.simulation();
  /// The join of all writes of the schedule's key.
  Object written_;
  /// The acknowledged values that no write has replaced, by key.
  std::multimap<Bytes, Bytes> due_;
  std::uint64_t write_count_ = 0;
  std::size_t loss_count_ = 0;
  bool has_damage_ = false;
  std::string refusal_;
  std::string wrong_;
};

}  // namespace

std::string run_index_schedule(std::string_view events, std::uint64_t seed) {
  return IndexScheduleRun(events, seed).verdict();
}

std::vector<Violation> check_index(std::uint64_t seed) {
  Random random = Random(seed).stream("index schedule");
  const IndexSchedule& schedule = kIndexSchedules.at(random.below(kIndexSchedules.size()));
  const std::string events =
      disturbed_schedule(schedule.events,
                         {"fill", "find", "find:", "create", "drop create", "clear", "heal",
                          "move:ABD", "move:DEX", "finish", "write=be:ABC",
                          "write=d:", "beside=aL:", "beside=O:", "crash:", "restart:", "wipe:"},
                         random);
  const std::string wrong = run_index_schedule(events, seed);
  if (wrong.empty()) return {};
  return {{"I52", "after \"" + events + "\": " + wrong, {}}};
}

}  // namespace dynakv
