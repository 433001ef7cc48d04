// I45: busy sessions each write a key of their own in sequence, while one fault makes some of their
// writes move. Every key must end as its acknowledged writes have left it.
#include <algorithm>
#include <array>
#include <cstddef>
#include <numeric>
#include <string>
#include <vector>

#include "dynakv/domain/object/typed_value.h"
#include "dynakv/protocol/messages/client/write_reply.h"
#include "dynakv/sim/run/scenario.h"

namespace dynakv {
namespace {

constexpr int kSequenceCount = 120;
constexpr int kDoubtCountMax = kSequenceCount / 10;
constexpr Duration kSequenceStartTime = milliseconds(25);

enum class Plot : std::uint8_t { put_put, put_delete, put_expiring, set, map };
constexpr std::array kPlotNames{"two puts", "a put and a delete", "a put and a put with a TTL",
                                "adds and removals", "fields and removals"};

struct Sequence {
  Plot plot = Plot::put_put;
  std::vector<WriteOperation> writes;
  std::vector<Bytes> expected;
  std::size_t acknowledged_count = 0;
};

Sequence sequence_of_values(Plot plot, BytesView bucket, const Bytes& key) {
  WriteOperation first{.bucket = Bytes(bucket), .key = key, .value = "old"};
  first.options.accepts_one_owner = true;
  WriteOperation second = first;
  second.value = "new";
  if (plot == Plot::put_expiring) second.ttl = seconds(3600);
  if (plot != Plot::put_delete) return {plot, {first, second}, {"new"}};
  second.kind = WriteKind::remove;
  return {plot, {first, second}, {}};
}

/// The second write adds two new names, and one that exists.
Sequence sequence_of_names(Plot plot, const Bytes& key) {
  const StepKind add = plot == Plot::set ? StepKind::add_member : StepKind::put_field;
  const StepKind remove = plot == Plot::set ? StepKind::remove_member : StepKind::remove_field;
  return {plot,
          {Scenario::typed_write(key, {{add, "a"}}),
           Scenario::typed_write(key, {{add, "a"}, {add, "b"}, {add, "c"}, {add, "c"}}),
           Scenario::typed_write(key, {{remove, "a"}, {remove, "b"}})},
          {"c"}};
}

bool has_expiry(const Object& object) {
  if (object.kind() == ObjectKind::crdt) return read_typed(object, {}).expires_at_ms != 0;
  return std::ranges::none_of(object.siblings(),
                              [](const Sibling& each) { return each.payload.expires_at_ms == 0; });
}

class SequentialWritesRun {
 public:
  explicit SequentialWritesRun(std::uint64_t seed) : scenario_(seed, "sequential writes", 5, 1) {}

  std::vector<Violation> run() {
    for (int i = 0; i < kSequenceCount; ++i) {
      const Bytes key = "k" + std::to_string(i);
      scenario_.start(0, WriteOperation{.bucket = Bytes(kDefaultBucket), .key = "warm" + key});
      const auto plot = static_cast<Plot>(scenario_.random().below(kPlotNames.size()));
      const BytesView bucket = Scenario::kAvailableBuckets.at(scenario_.random().below(3));
      sequences_.push_back(plot < Plot::set ? sequence_of_values(plot, bucket, key)
                                            : sequence_of_names(plot, key));
    }
    scenario_.finish_all();
    for (std::size_t i = 0; i < sequences_.size(); ++i) {
      scenario_.after(scenario_.up_to(kSequenceStartTime), [this, i] { write_next(i); });
    }
    simulation_.run_for(scenario_.up_to(kSequenceStartTime));
    scenario_.set_situation("one " + begin_fault());
    simulation_.run_for(milliseconds(600) + scenario_.up_to(seconds(3)));
    scenario_.heal();
    scenario_.finish_all();
    for (const Sequence& sequence : sequences_) check_key(sequence);
    return scenario_.take_violations();
  }

 private:
  std::string begin_fault() {
    const int choice = scenario_.pick(6);
    if (choice >= 3) return scenario_.begin_node_fault();
    const Duration held = milliseconds(600) + scenario_.up_to(seconds(1));
    for (int peer = 1; peer < simulation_.host_count(); ++peer) {
      if (choice == 0) simulation_.clog(0, peer, held);
      if (choice == 1) simulation_.clog(peer, 0, held);
      if (choice == 2) simulation_.reset_connection(peer, 0);
    }
    return std::array{"has its output held", "has its input held", "loses its connections"}.at(
        static_cast<std::size_t>(choice));
  }

  void write_next(std::size_t index) {
    Sequence& sequence = sequences_.at(index);
    if (sequence.acknowledged_count == sequence.writes.size()) return;
    WriteOperation write = sequence.writes.at(sequence.acknowledged_count);
    write.options.flow = FlowId{index + 1};
    scenario_.start(0, std::move(write), [this, index, &sequence](const Body& outcome) {
      const auto* reply = get_if<WriteReply>(&outcome);
      if (reply == nullptr) {
        // A coordinator whose connections all break leaves its writes in doubt.
        const ErrorReply& error = get_as<ErrorReply>(outcome);
        if (!error.in_doubt || ++doubt_count_ > kDoubtCountMax)
          report(sequence, error.error.message);
        return;
      }
      const std::size_t added_count = ++sequence.acknowledged_count;
      if (sequence.plot >= Plot::set && added_count <= 2 &&
          std::reduce(reply->results.begin(), reply->results.end()) != added_count) {
        report(sequence, "an add has not counted its new names");
      }
      write_next(index);
    });
  }

  void check_key(const Sequence& sequence) {
    if (sequence.acknowledged_count != sequence.writes.size()) return;
    const Object found = scenario_.read_all(sequence.writes[0].bucket, sequence.writes[0].key);
    if (Scenario::values_of(found) != sequence.expected) report(sequence, "the value is wrong");
    if (sequence.plot == Plot::put_expiring && !has_expiry(found)) {
      report(sequence, "the key is permanent");
    }
  }

  void report(const Sequence& sequence, const std::string& problem) {
    const WriteOperation& write = sequence.writes.front();
    scenario_.report("I45", std::string("after ") +
                                kPlotNames.at(static_cast<std::size_t>(sequence.plot)) + " on " +
                                write.key + " of " + write.bucket + ": " + problem);
  }

  Scenario scenario_;
  Simulation& simulation_ = scenario_.simulation();
  std::vector<Sequence> sequences_;
  int doubt_count_ = 0;
};

}  // namespace

std::vector<Violation> check_sequential_writes(std::uint64_t seed) {
  return SequentialWritesRun(seed).run();
}

}  // namespace dynakv
