#include "dynakv/node/server/node.h"

#include <algorithm>
#include <future>
#include <thread>
#include <utility>

#include "dynakv/adapters/asio/asio_transport.h"
#include "dynakv/adapters/system/os.h"
#include "dynakv/node/disk/opened_store.h"
#include "dynakv/node/net/reported_settings.h"
#include "dynakv/node/server/node_loop.h"
#include "dynakv/node/support/resources.h"

namespace dynakv {
namespace {

/// The loop, the helpers that sync, scan and fetch objects, the resolver of host names, three of
/// RocksDB and three of the store's upkeep.
constexpr int kNodeThreadCount = 10 + kFetcherCount;

}  // namespace

struct Node::Parts {
  Parts(NodeOptions node_options, std::shared_ptr<DurableStore> store, Random random)
      : options(std::move(node_options)), loop(options, std::move(store), random) {}

  static Result<std::unique_ptr<Parts>> start(NodeOptions options);

  void end(NodeLoop::End how) {
    loop.request_end(how);
    const std::lock_guard lock(end_mutex);
    if (thread.joinable()) thread.join();
  }

  /// Has the loop's thread do what is only for development, and waits for it.
  Status change(std::function<void(NodeLoop&)> task) {
    if (!options.development) {
      return fail(ErrorCode::invalid_argument,
                  "fault injection requires the option development; LocalCluster sets it");
    }
    const auto result = std::make_shared<std::promise<bool>>();
    std::future<bool> done = result->get_future();
    loop.post([this, result, task = std::move(task)](bool running) {
      if (running) task(loop);
      result->set_value(running);
    });
    return done.get() ? Status{} : fail(ErrorCode::closed, "the node was stopped");
  }

  const NodeOptions options;
  NodeLoop loop;
  std::mutex end_mutex;
  std::thread thread;
};

Result<std::unique_ptr<Node::Parts>> Node::Parts::start(NodeOptions options) {
  Random random(os::random_seed());
  auto store = open_store(options, random);
  if (!store) return fail(store.error());
  auto parts = std::make_unique<Parts>(std::move(options), std::move(store->store), random);
  if (const Status opened = parts->loop.open(store->evidence, random.stream("core")); !opened) {
    return fail(opened.error());
  }
  parts->thread = std::thread([parts = parts.get()] {
    os::name_thread("dynakv " + parts->options.name);
    parts->loop.run();
  });
  return parts;
}

Result<std::unique_ptr<Node>> Node::start(NodeOptions options) {
  if (const Status valid = validate(options); !valid) return fail(valid.error());
  os::raise_descriptor_limit();
  if (const Status able = check_threads(kNodeThreadCount); !able) return fail(able.error());
  auto parts = start_with_resources([&] { return Parts::start(std::move(options)); });
  if (!parts) return fail(parts.error());
  return std::unique_ptr<Node>(new Node(std::move(*parts)));
}

Node::Node(std::unique_ptr<Parts> parts) : parts_(std::move(parts)) {}

Node::~Node() { parts_->end(NodeLoop::End::graceful); }

NodeId Node::id() const { return parts_->loop.board().read().id; }
const std::string& Node::name() const { return parts_->options.name; }
const std::string& Node::address() const { return parts_->loop.address(); }
const std::string& Node::resp_address() const {
  return parts_->loop.frontends().address_of("resp");
}

const std::string& Node::http_address() const {
  return parts_->loop.frontends().address_of("http");
}

Member Node::member() const {
  const NodeOptions& options = parts_->options;
  return {id(), options.name, address(), options.zone, options.capacity_percent};
}

Status Node::bootstrap(std::vector<Member> members, BucketProperties defaults, BucketMap buckets) {
  for (const Member& member : members) {
    if (const Status valid = validate_advertised(member.address); !valid) return valid;
  }
  const bool ids_are_known = std::none_of(members.begin(), members.end(),
                                          [](const Member& member) { return member.id.is_nil(); });
  Layout layout;
  if (ids_are_known) {
    auto made = first_layout(members, defaults, buckets);
    if (!made) return fail(made.error());
    layout = std::move(*made);
  }
  const auto result = std::make_shared<std::promise<Status>>();
  std::future<Status> done = result->get_future();
  NodeLoop& loop = parts_->loop;
  loop.post([&, result](bool running) {
    const auto answer = [result](const Status& status) { result->set_value(status); };
    if (!running) return answer(fail(ErrorCode::closed, "the node was stopped"));
    if (ids_are_known) return loop.adopt_layout(layout, answer);
    loop.form_cluster({members, defaults, buckets}, answer);
  });
  return done.get();
}

Status Node::wait_ready(Duration timeout, std::size_t connected_peer_count) {
  const bool in_time = parts_->loop.board().wait(timeout, [&](const NodeBoard& board) {
    return board.ended || (board.ready && board.connected_peer_count >= connected_peer_count);
  });
  const NodeBoard board = parts_->loop.board().read();
  if (board.failure) return fail(*board.failure);
  if (board.ended) return fail(ErrorCode::closed, "the node was stopped");
  if (in_time) return {};
  return fail(
      ErrorCode::timeout,
      std::string("the node ") + (board.ready ? "is ready" : "is not ready") + " and has " +
          std::to_string(board.connected_peer_count) + " of the " +
          std::to_string(connected_peer_count) + " required peers connected" +
          (board.refusal.empty() ? "" : "; a peer refused it: " + printable(board.refusal, 1024)) +
          (board.handshake_failure.empty() ? "" : "; " + board.handshake_failure) +
          (board.certificate_problem.empty() ? "" : "; " + board.certificate_problem));
}

Status Node::stop() {
  parts_->end(NodeLoop::End::graceful);
  return parts_->loop.board().read().end_status;
}

Status Node::stop(Duration timeout) {
  parts_->loop.request_end(NodeLoop::End::graceful);
  const auto has_ended = [](const NodeBoard& board) { return board.ended; };
  if (parts_->loop.board().wait(timeout, has_ended)) return stop();
  return fail(ErrorCode::timeout, "the node is still stopping; it waits for requests or disk I/O");
}

void Node::kill() { parts_->end(NodeLoop::End::kill); }

Status Node::set_link_faults(std::vector<LinkFault> faults) {
  const Status set = parts_->change(
      [faults = std::move(faults)](NodeLoop& loop) { loop.set_link_faults(faults); });
  return set;
}

Status Node::pause() {
  return parts_->change([](NodeLoop& loop) { loop.set_paused(true); });
}

Status Node::resume() {
  return parts_->change([](NodeLoop& loop) { loop.set_paused(false); });
}

bool Node::has_ended() const { return parts_->loop.board().read().ended; }

std::optional<Error> Node::failure() const { return parts_->loop.board().read().failure; }

std::vector<std::string> Node::former_cluster() const {
  return parts_->loop.board().read().former_cluster;
}

bool Node::is_discardable() const { return parts_->loop.board().read().is_discardable; }

NodeSettings Node::settings() const { return reported_settings(parts_->options); }

NodeStatus Node::status() const {
  const auto result = std::make_shared<std::promise<std::optional<NodeStatus>>>();
  auto done = result->get_future();
  NodeLoop& loop = parts_->loop;
  loop.post([&loop, result](bool running) {
    result->set_value(running ? std::optional(loop.status()) : std::nullopt);
  });
  if (auto status = done.get()) return std::move(*status);
  return loop.board().read().last_status;
}

Bytes Node::encoded_layout() const {
  const auto result = std::make_shared<std::promise<std::optional<Bytes>>>();
  auto done = result->get_future();
  NodeLoop& loop = parts_->loop;
  loop.post([&loop, result](bool running) {
    result->set_value(running ? std::optional(loop.encoded_layout()) : std::nullopt);
  });
  if (auto layout = done.get()) return std::move(*layout);
  return loop.board().read().last_layout;
}

}  // namespace dynakv
