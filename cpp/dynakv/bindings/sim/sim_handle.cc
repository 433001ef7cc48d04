#include "dynakv/bindings/sim/sim_handle.h"

#include <pybind11/stl.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "dynakv/bindings/common/bind_errors.h"
#include "dynakv/bindings/common/process_life.h"

namespace dynakv {
namespace {

namespace py = pybind11;

// Events between two looks at signals: a few milliseconds.
constexpr std::uint64_t kStepsPerSignalCheck = 1024;

}  // namespace

SimHandle::SimHandle(SimulationOptions options)
    : simulation_(std::move(options)),
      layout_(std::make_shared<LayoutView>(std::make_shared<const Layout>(simulation_.layout()))) {
  simulation_.on_reply = [this](int client, const Reply& reply) { note_reply(client, reply); };
  simulation_.on_woken = [this](WatchId watch) {
    while (const auto waiter = on_woken_.extract(watch)) waiter.mapped()();
  };
}

const std::shared_ptr<LayoutView>& SimHandle::layout() {
  const Layout* layout = simulation_.newest_layout();
  if (layout != nullptr && layout->version > layout_->layout().version) {
    layout_ = std::make_shared<LayoutView>(std::make_shared<const Layout>(*layout));
  }
  return layout_;
}

void SimHandle::apply(SimCall call) {
  const auto entry =
      std::make_shared<const SimLogEntry>(SimLogEntry{point_of(simulation_), std::move(call)});
  log_.push_back(entry);
  entry->call(*this);
}

int SimHandle::add_client(const std::string& datacenter, const ClientOptions& options) {
  const int index = simulation_.client_count();
  apply([datacenter, options](SimHandle& handle) {
    Simulation& simulation = handle.simulation();
    const Layout* newest = simulation.newest_layout();
    simulation.add_client(datacenter, options, newest != nullptr ? newest : &simulation.layout());
  });
  return index;
}

OperationId SimHandle::start(int client, Operation operation, std::function<void()> on_end) {
  const OperationId id = simulation_.next_operation();
  on_reply_[id] = std::move(on_end);
  apply([client, operation = std::move(operation)](SimHandle& handle) {
    handle.begin(client, operation);
  });
  return id;
}

void SimHandle::cancel(int client, OperationId operation) {
  apply([client, operation](SimHandle& handle) {
    const SimRecord& record = handle.record(operation);
    if (!record.reply) return handle.simulation_.cancel(client, operation);
    const auto* get = std::get_if<GetOperation>(&record.operation);
    if (get != nullptr) handle.simulation_.session(client).discard(*get);
  });
}

void SimHandle::await_change(int client, WatchWait wait, std::function<void()> on_end) {
  on_woken_.emplace(wait.watch, std::move(on_end));
  apply([client, wait = std::move(wait)](SimHandle& handle) {
    handle.simulation_.network().options().orders_simultaneous = true;
    handle.simulation_.await_change(client, wait);
  });
}

void SimHandle::begin(int client, Operation operation) {
  const Instant now = simulation_.now();
  // The reply may come at once, so the record is there before.
  records_.push_back({client, operation, now, now, {}, std::nullopt});
  simulation_.start(client, std::move(operation));
}

WallTime SimHandle::cluster_time_of(int client) {
  const Now now = simulation_.now_at(simulation_.host_of_client(client));
  return simulation_.session(client).cluster_time().at(now);
}

void SimHandle::note_reply(int client, const Reply& reply) {
  SimRecord& record = records_[static_cast<std::size_t>(reply.operation) - 1];
  if (record.reply) return;  // it came while the operation was being cancelled
  record.ended = simulation_.now();
  record.wall = cluster_time_of(client);
  record.reply = reply;
  if (const auto waiter = on_reply_.extract(reply.operation)) waiter.mapped()();
}

SimSnapshot SimHandle::snapshot() {
  return {simulation_.options(), log_, point_of(simulation_), simulation_.trace_hash()};
}

std::shared_ptr<SimHandle> SimHandle::fork(const SimSnapshot& snapshot) {
  auto fork = std::make_shared<SimHandle>(snapshot.options);
  const auto run_to = [&fork](const SimPoint& point) {
    for (bool reached = false; !reached;) {
      {
        const WithoutGil section;
        reached = run_towards(fork->simulation_, point, kStepsPerSignalCheck);
      }
      if (!reached) check_signals();
    }
  };
  for (const auto& entry : snapshot.log) {
    run_to(entry->at);
    fork->apply(entry->call);
  }
  run_to(snapshot.at);
  fork->due_.clear();
  const SimPoint reached = point_of(fork->simulation_);
  if (fork->simulation_.trace_hash() != snapshot.trace_hash ||
      reached.events != snapshot.at.events || reached.now != snapshot.at.now) {
    raise_error({ErrorCode::internal,
                 "replaying the same calls produced a different run; please report this seed"});
  }
  return fork;
}

bool SimHandle::run(Instant until, const std::function<bool()>& condition) {
  while (!condition()) {
    if (!step(until)) return condition();
  }
  return true;
}

void SimHandle::run_until_woken(Instant until) {
  run(until, [this] { return is_woken_; });
  is_woken_ = false;
}

bool SimHandle::step(Instant until) {
  if (++steps_ % kStepsPerSignalCheck == 0) check_signals();
  const bool ran = simulation_.step(until);
  if (!due_.empty()) run_due();
  return ran;
}

void SimHandle::at(Instant when, std::uint64_t number) {
  apply([when, number](SimHandle& handle) {
    handle.simulation_.at(when, [&handle, number] { handle.due_.push_back(number); });
  });
}

void SimHandle::run_due() {
  const std::vector<std::uint64_t> numbers = std::exchange(due_, {});
  wake();
  const py::object run = runner_();
  if (!run.is_none()) run(py::cast(numbers));
}

}  // namespace dynakv
