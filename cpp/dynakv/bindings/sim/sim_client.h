// A client in a simulation, as Python holds it. Waiting for one of its batches runs virtual time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "dynakv/bindings/client/client_handle.h"
#include "dynakv/bindings/sim/sim_handle.h"

namespace dynakv {

class SimClient final : public ClientHandle, public std::enable_shared_from_this<SimClient> {
 public:
  /// A handle on the client that SimHandle::add_client() has numbered `index`.
  SimClient(std::shared_ptr<SimHandle> simulation, int index);

  SharedBatch submit(std::vector<Operation> operations, Requested requested) override;
  std::shared_ptr<LayoutView> layout() override;
  WallTime cluster_time() const override;
  /// Operations in flight continue; no new ones can be started.
  void close() override { is_closed_ = true; }
  bool is_closed() const override { return is_closed_; }
  std::size_t in_flight() const override;
  ClientCounters counters() const override { return progress_->counters; }
  void forget_flow(FlowId flow) override;
  void remember(FlowId flow, std::vector<SeenKey> keys) override;
  /// Throws ConfigError: the end of a tagged batch calls SimHandle::wake() instead.
  int completion_fd() const override;
  std::vector<std::uint64_t> drain() override;
  void set_corked(bool /*is_corked*/) override {}
  SharedBatch await_change(WatchWait wait, std::uint64_t tag) override;
  void end_watch(WatchId watch) override;

  SimHandle& simulation() { return *simulation_; }
  int index() const { return index_; }

 private:
  /// Shared with the simulation's callbacks, which must not keep the simulation alive.
  struct Progress {
    ClientCounters counters;
    std::vector<std::uint64_t> finished_tags;
  };

  void check_is_open() const;
  /// The callback for each of the `*left` parts of a batch.
  std::function<void()> countdown(const std::shared_ptr<std::size_t>& left, std::uint64_t tag);

  std::shared_ptr<SimHandle> simulation_;
  int index_;
  /// As the client knows it.
  std::shared_ptr<LayoutView> view_;
  bool is_closed_ = false;
  std::shared_ptr<Progress> progress_ = std::make_shared<Progress>();
};

}  // namespace dynakv
