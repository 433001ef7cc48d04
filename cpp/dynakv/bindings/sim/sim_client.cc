#include "dynakv/bindings/sim/sim_client.h"

#include <limits>
#include <optional>
#include <utility>

#include "dynakv/bindings/common/bind_errors.h"

namespace dynakv {
namespace {

/// Bounds a wait for a watch. Other batches end at their deadlines.
constexpr Duration kSimWaitMax = seconds(std::int64_t{7} * 86400);

class SimBatch final : public BatchHandle {
 public:
  SimBatch(std::shared_ptr<SimClient> client, std::vector<OperationId> operations,
           std::shared_ptr<const std::size_t> left, Requested requested)
      : BatchHandle(std::move(requested)),
        client_(std::move(client)),
        operations_(std::move(operations)),
        left_(std::move(left)) {}

  void wait() override {
    SimHandle& simulation = client_->simulation();
    simulation.run(simulation.simulation().now() + kSimWaitMax, [this] { return is_done(); });
  }
  void cancel() override {
    for (const OperationId id : operations_) client_->simulation().cancel(client_->index(), id);
  }
  bool is_done() const override { return *left_ == 0; }

 private:
  std::vector<Reply> take_replies() override {
    std::vector<Reply> replies;
    for (const OperationId id : operations_) {
      const std::optional<Reply>& reply = client_->simulation().record(id).reply;
      if (reply)
        replies.emplace_back(static_cast<OperationId>(replies.size()), Body(reply->outcome));
    }
    return replies;
  }
  std::shared_ptr<const Layout> layout() const override { return client_->layout()->shared(); }
  WallTime cluster_time() const override { return client_->cluster_time(); }

  std::shared_ptr<SimClient> client_;
  std::vector<OperationId> operations_;
  std::shared_ptr<const std::size_t> left_;
};

}  // namespace

SimClient::SimClient(std::shared_ptr<SimHandle> simulation, int index)
    : simulation_(std::move(simulation)), index_(index) {}

std::shared_ptr<LayoutView> SimClient::layout() {
  const Layout* known = simulation_->simulation().session(index_).layout();
  if (known == nullptr) return simulation_->layout();
  if (!view_ || view_->layout().version != known->version) {
    view_ = std::make_shared<LayoutView>(std::make_shared<const Layout>(*known));
  }
  return view_;
}

WallTime SimClient::cluster_time() const { return simulation_->cluster_time_of(index_); }

void SimClient::check_is_open() const {
  if (is_closed_) raise_error({ErrorCode::closed, "the client is closed; create a new one"});
}

std::function<void()> SimClient::countdown(const std::shared_ptr<std::size_t>& left,
                                           std::uint64_t tag) {
  return [left, tag, progress = progress_, simulation = simulation_.get()] {
    if (--*left != 0 || tag == 0) return;
    progress->finished_tags.push_back(tag);
    simulation->wake();
  };
}

SharedBatch SimClient::submit(std::vector<Operation> operations, Requested requested) {
  check_is_open();
  const auto left = std::make_shared<std::size_t>(operations.size());
  const auto on_end = [progress = progress_, count_down = countdown(left, requested.tag)] {
    ++progress->counters.operations_ended;
    count_down();
  };
  progress_->counters.operations_started += operations.size();
  std::vector<OperationId> ids;
  ids.reserve(operations.size());
  for (Operation& operation : operations) {
    ids.push_back(simulation_->start(index_, std::move(operation), on_end));
  }
  return std::make_shared<SimBatch>(shared_from_this(), std::move(ids), left, std::move(requested));
}

SharedBatch SimClient::await_change(WatchWait wait, std::uint64_t tag) {
  check_is_open();
  const auto left = std::make_shared<std::size_t>(1);
  simulation_->await_change(index_, std::move(wait), countdown(left, tag));
  return std::make_shared<SimBatch>(
      shared_from_this(), std::vector<OperationId>(), left,
      Requested{"watch", {}, std::numeric_limits<double>::infinity(), tag});
}

void SimClient::end_watch(WatchId watch) {
  simulation_->apply(
      [index = index_, watch](SimHandle& handle) { handle.simulation().end_watch(index, watch); });
}

std::size_t SimClient::in_flight() const {
  return progress_->counters.operations_started - progress_->counters.operations_ended;
}

std::vector<std::uint64_t> SimClient::drain() {
  return std::exchange(progress_->finished_tags, {});
}

void SimClient::forget_flow(FlowId flow) {
  simulation_->apply([index = index_, flow](SimHandle& handle) {
    handle.simulation().session(index).forget_flow(flow);
  });
}

void SimClient::remember(FlowId flow, std::vector<SeenKey> keys) {
  simulation_->apply([index = index_, flow, keys = std::move(keys)](SimHandle& handle) {
    handle.simulation().session(index).remember(flow, keys);
  });
}

int SimClient::completion_fd() const {
  raise_error({ErrorCode::invalid_argument,
               "a simulated client works only in the event loop of Simulation.run"});
}

}  // namespace dynakv
