// ClientHandle and BatchHandle: a client and its batches as Python holds them, real ones here and
// simulated ones in sim_client.h. Python sees one class for both kinds.
//
// A batch keeps its client alive. It also keeps the verb and each key's context_scope, which it
// needs to turn replies into results.
#pragma once

#include <pybind11/pybind11.h>

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "dynakv/bindings/common/layout_view.h"
#include "dynakv/bindings/common/process_life.h"
#include "dynakv/domain/object/context_token.h"
#include "dynakv/node/client/client.h"

namespace dynakv {

/// What a batch was asked for.
struct Requested {
  const char* verb = "";
  std::vector<std::uint64_t> scopes;
  /// Seconds.
  double timeout = 0;
  /// 0 = none.
  std::uint64_t tag = 0;
};

/// A result or an exception, as Python sees a reply. `now`: the cluster's time.
pybind11::object reply_to_python(Reply reply, const char* verb, std::uint64_t scope,
                                 const std::shared_ptr<const Layout>& layout, WallTime now);

class BatchHandle {
 public:
  explicit BatchHandle(Requested requested) : requested_(std::move(requested)) {}
  virtual ~BatchHandle() = default;
  BatchHandle(const BatchHandle&) = delete;
  BatchHandle& operator=(const BatchHandle&) = delete;

  /// A signal ends the wait and cancels the operations that have not ended.
  virtual void wait() = 0;
  /// See Batch::report_to(). Returns the batch that will appear there; null for a simulated one.
  virtual const Batch* report_to(const std::shared_ptr<CompletionQueue>&) { return nullptr; }
  /// Those of its client.
  virtual std::vector<ClientEvent> take_events() { return {}; }
  virtual void cancel() = 0;
  virtual bool is_done() const = 0;
  std::uint64_t tag() const { return requested_.tag; }
  double timeout() const { return requested_.timeout; }

  /// Results and exceptions, in the order of the operations. REQUIRES: is_done(); only once.
  pybind11::list take_all();
  /// The result of the batch's only operation, or throws its exception. REQUIRES: as above.
  pybind11::object take_one();
  /// The replies as they are. REQUIRES: is_done().
  std::vector<Reply> take();

 private:
  /// In the order of the operations; Reply::operation is the operation's index.
  virtual std::vector<Reply> take_replies() = 0;
  virtual std::shared_ptr<const Layout> layout() const = 0;
  virtual WallTime cluster_time() const = 0;

  pybind11::object to_result(Reply& reply, const std::shared_ptr<const Layout>& layout) const;

  Requested requested_;
};

using SharedBatch = std::shared_ptr<BatchHandle>;

class ClientHandle {
 public:
  virtual ~ClientHandle() = default;

  /// Throws ClosedError.
  virtual SharedBatch submit(std::vector<Operation> operations, Requested requested) = 0;
  /// The newest layout; its ring is built once per version. Throws NoNodesAvailable unless
  /// has_layout().
  virtual std::shared_ptr<LayoutView> layout() = 0;
  virtual bool has_layout() { return true; }
  /// The bucket's operations that start before there is a layout fail unless it has this kind.
  virtual void expect_kind(const Bytes& /*bucket*/, ObjectKind /*kind*/) {}
  /// See ReportedTime.
  virtual WallTime cluster_time() const = 0;
  virtual void close() = 0;
  virtual bool is_closed() const = 0;
  virtual std::size_t in_flight() const = 0;
  virtual ClientCounters counters() const = 0;
  virtual std::vector<ClientEvent> take_events() { return {}; }
  /// Called when flows end, by destructors of Python objects too: it must not throw.
  virtual void forget_flow(FlowId flow) = 0;
  /// See ClientSession::remember().
  virtual void remember(FlowId flow, std::vector<SeenKey> keys) = 0;
  /// For event loops: Client::completion_fd and the tags of Client::drain.
  virtual int completion_fd() const = 0;
  virtual std::vector<std::uint64_t> drain() = 0;
  virtual void set_corked(bool is_corked) = 0;
  /// See Client. Only the first throws ClosedError.
  virtual SharedBatch await_change(WatchWait wait, std::uint64_t tag) = 0;
  virtual void end_watch(WatchId watch) = 0;
};

/// In a forked child, its first use opens new connections under a new ID.
class RealClient final : public ClientHandle, public std::enable_shared_from_this<RealClient> {
 public:
  explicit RealClient(std::shared_ptr<Client> client)
      : client_(std::move(client)), newest_layout_(client_->layout()) {}

  SharedBatch submit(std::vector<Operation> operations, Requested requested) override;
  std::shared_ptr<LayoutView> layout() override;
  bool has_layout() override { return newest_layout_ != nullptr || newest_layout() != nullptr; }
  void expect_kind(const Bytes& bucket, ObjectKind kind) override { kinds_[bucket] = kind; }
  WallTime cluster_time() const override { return own().cluster_time(); }
  void close() override;
  bool is_closed() const override { return is_closed_; }
  std::size_t in_flight() const override { return own().in_flight(); }
  ClientCounters counters() const override { return own().counters(); }
  void forget_flow(FlowId flow) override;
  void remember(FlowId flow, std::vector<SeenKey> keys) override;
  int completion_fd() const override { return own().completion_fd(); }
  std::vector<std::uint64_t> drain() override;
  void set_corked(bool is_corked) override { own().set_corked(is_corked); }
  SharedBatch await_change(WatchWait wait, std::uint64_t tag) override;
  void end_watch(WatchId watch) override;
  std::vector<ClientEvent> take_events() override;
  std::shared_ptr<const Layout> newest_layout();

 private:
  /// The client of this process. Throws ClosedError if an inherited one is closed.
  Client& own() const;

  mutable Owned<Client> client_;
  /// A forked child cannot ask the parent's client for it.
  std::shared_ptr<const Layout> newest_layout_;
  bool is_closed_ = false;
  std::shared_ptr<LayoutView> view_;
  /// See expect_kind().
  std::map<Bytes, ObjectKind, std::less<>> kinds_;
};

}  // namespace dynakv
