// I45: a producer's puts move away from a hung disk. A consumer at another node reads and deletes
// each job in the meantime, so a retry that wrote the job again would bring it back.
#include <algorithm>
#include <string>
#include <vector>

#include "dynakv/sim/run/scenario.h"

namespace dynakv {
namespace {

constexpr int kJobCount = 120;
constexpr int kReturnedJobCountMax = kJobCount / 20;

class ConsumedJobsRun {
 public:
  explicit ConsumedJobsRun(std::uint64_t seed) : scenario_(seed, "consumed jobs", 5, 1) {}

  std::vector<Violation> run() {
    const Bytes bucket(Scenario::kAvailableBuckets.at(scenario_.random().below(3)));
    simulation_.add_client({}, {.prefer = "n1"}, &simulation_.layout());
    scenario_.perform(kProducer, WriteOperation{.bucket = bucket, .key = "warm"});
    scenario_.perform(kConsumer, GetOperation{bucket, "warm"});
    simulation_.set_disk_delay(0, kHungDisk);
    const ClusterView view = view_of_layout();
    for (int i = 0; jobs_.size() < kJobCount; ++i) {
      const Bytes key = "job" + std::to_string(i);
      if (view.owners(KeyRef(bucket, key).slot(), 3).front() != simulation_.node(0).id()) continue;
      jobs_.push_back({bucket, key, {.flow = FlowId{1}}});
    }
    for (const GetOperation& job : jobs_) {
      scenario_.after(scenario_.up_to(milliseconds(100)), [this, &job] {
        scenario_.start(kProducer,
                        WriteOperation{.bucket = job.bucket, .key = job.key, .value = "v"});
        consume(job);
      });
    }
    simulation_.run_for(seconds(4));
    scenario_.heal();
    const auto returned = std::ranges::count_if(jobs_, [this](const GetOperation& job) {
      return scenario_.read_all(job.bucket, job.key).live_count() != 0;
    });
    if (returned > kReturnedJobCountMax) {
      scenario_.report("I45", std::to_string(returned) + " of " + std::to_string(kJobCount) +
                                  " deleted jobs have returned in " + bucket);
    }
    return scenario_.take_violations();
  }

 private:
  static constexpr int kProducer = 0;
  static constexpr int kConsumer = 1;

  ClusterView view_of_layout() const {
    ClusterView view;
    view.adopt(simulation_.layout());
    return view;
  }

  void consume(const GetOperation& job) {
    scenario_.start(kConsumer, job, [this, &job](const Body& outcome) {
      const auto found = Scenario::object_in(outcome);
      if (!found || found->live_count() == 0) {
        return scenario_.after(milliseconds(20), [this, &job] { consume(job); });
      }
      scenario_.start(kConsumer, WriteOperation{.bucket = job.bucket,
                                                .key = job.key,
                                                .kind = WriteKind::remove,
                                                .options = job.options});
    });
  }

  Scenario scenario_;
  Simulation& simulation_ = scenario_.simulation();
  std::vector<GetOperation> jobs_;
};

}  // namespace

std::vector<Violation> check_consumed_jobs(std::uint64_t seed) {
  return ConsumedJobsRun(seed).run();
}

}  // namespace dynakv
