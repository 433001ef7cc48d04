#include "dynakv/node/client/client.h"

#include <algorithm>
#include <mutex>
#include <set>
#include <thread>
#include <utility>

#include "dynakv/adapters/asio/asio_transport.h"
#include "dynakv/adapters/openssl/openssl_tls.h"
#include "dynakv/adapters/system/os.h"
#include "dynakv/adapters/system/system_clock.h"
#include "dynakv/node/client/client_loop.h"
#include "dynakv/node/support/resources.h"

namespace dynakv {
namespace {

/// Longest wait for members that do not answer, once the layout is known: the others can serve.
constexpr Duration kSettleTimeMax = milliseconds(500);
/// How long all contact points must have failed before a refused login ends the wait. A node may
/// not have heard of a new password yet.
constexpr Duration kRefusedTimeMin = seconds(1);
constexpr Duration kWaitSlice = milliseconds(20);

Error no_nodes(const std::vector<std::string>& contact_points, const ClientBoard& board) {
  std::string text = board.is_login_refused ? "the cluster refused this client's credentials:"
                                            : "no contact point returned a layout:";
  for (const std::string& address : contact_points) {
    const auto found = board.contact_errors.find(address);
    text +=
        "\n  " + address + ": " +
        (found == board.contact_errors.end() ? "no answer, or the node has not joined a cluster yet"
                                             : found->second);
  }
  return {board.is_login_refused ? ErrorCode::auth : ErrorCode::no_nodes_available,
          std::move(text)};
}

}  // namespace

struct Client::Parts {
  struct Arguments {
    std::vector<std::string> contact_points;
    ClientOptions options;
    ClientCredentials credentials;
  };

  /// What a client learned before a fork.
  struct Known {
    const Layout* layout = nullptr;
    WallTime time;
  };

  Parts(Arguments given, ClientDoor door, const Known& known)
      : arguments(std::move(given)),
        loop(arguments.contact_points, arguments.options, Random(os::random_seed()),
             std::move(door)) {
    if (known.layout != nullptr) loop.set_layout(*known.layout, known.time);
    thread = std::thread([this] {
      os::name_thread("dynakv client");
      loop.run();
    });
  }
  ~Parts() { end(); }

  static Result<std::shared_ptr<Parts>> start(const Arguments& arguments, const Known& known);
  static std::shared_ptr<Batch> submit(const std::shared_ptr<Parts>& self,
                                       std::shared_ptr<Batch::Parts> batch);

  void end() {
    loop.request_end();
    const std::lock_guard lock(end_mutex);
    if (thread.joinable()) thread.join();
  }

  const Arguments arguments;
  ClientLoop loop;
  std::mutex end_mutex;
  std::thread thread;
};

Result<std::shared_ptr<Client::Parts>> Client::Parts::start(const Arguments& arguments,
                                                            const Known& known) {
  const ClientCredentials& credentials = arguments.credentials;
  ClientDoor door{nullptr, credentials.login};
  const bool has_login = !credentials.login.user.empty();
  if (credentials.tls.empty() && has_login) {
    return fail(ErrorCode::invalid_argument,
                "passwords are only sent over TLS; set tls to a directory that contains the "
                "cluster's ca.crt");
  }
  if (!credentials.tls.empty()) {
    // Who renews a client's certificate badly hears of it when the client connects anew.
    auto loaded = load_tls(credentials.tls, nullptr,
                           has_login ? TlsFiles::authority_at_least : TlsFiles::all);
    if (!loaded) return fail(loaded.error());
    door.tls = std::move(*loaded);
  }
  return start_with_resources([&]() -> Result<std::shared_ptr<Parts>> {
    return std::make_shared<Parts>(arguments, std::move(door), known);
  });
}

Result<std::unique_ptr<Client>> Client::connect(std::vector<std::string> contact_points,
                                                ClientOptions options, Duration connect_timeout,
                                                const ClientCredentials& credentials) {
  if (const Status valid = validate(options); !valid) return fail(valid.error());
  if (contact_points.empty()) {
    return fail(ErrorCode::invalid_argument, "a client needs at least one contact point");
  }
  for (const std::string& address : contact_points) {
    if (const Status valid = validate_dialled(address); !valid) return fail(valid.error());
  }
  auto begun = Parts::start({contact_points, std::move(options), credentials}, {});
  if (!begun) return fail(begun.error());
  auto parts = std::move(*begun);
  if (connect_timeout == Duration{}) return std::unique_ptr<Client>(new Client(std::move(parts)));
  const std::size_t contact_count = std::set(contact_points.begin(), contact_points.end()).size();
  const Instant start = system_now().steady;
  Instant layout_at = Instant::far_future();
  Instant unrefused_at = start;
  for (;;) {
    const bool connected = parts->loop.wait_connected(kWaitSlice);
    const ClientBoard board = parts->loop.board();
    const Instant now = system_now().steady;
    if (board.layout != nullptr) layout_at = std::min(layout_at, now);
    const bool late = now - start >= connect_timeout;
    if (connected || (board.layout != nullptr && (late || now - layout_at >= kSettleTimeMax))) {
      if (board.ended) return fail(ErrorCode::internal, "the client's I/O thread has stopped");
      return std::unique_ptr<Client>(new Client(std::move(parts)));
    }
    if (!board.is_login_refused || board.contact_errors.size() < contact_count) unrefused_at = now;
    if (late || now - unrefused_at >= kRefusedTimeMin) return fail(no_nodes(contact_points, board));
  }
}

Result<std::unique_ptr<Client>> Client::reopen(const Layout* layout) const {
  auto parts = Parts::start(parts_->arguments, {layout, cluster_time()});
  if (!parts) return fail(parts.error());
  return std::unique_ptr<Client>(new Client(std::move(*parts)));
}

Client::Client(std::shared_ptr<Parts> parts) : parts_(std::move(parts)) {}

Client::~Client() { close(); }

std::shared_ptr<Batch> Client::Parts::submit(const std::shared_ptr<Parts>& self,
                                             std::shared_ptr<Batch::Parts> batch) {
  batch->client = std::shared_ptr<ClientLoop>(self, &self->loop);
  self->loop.submit(batch);
  return batch;
}

std::shared_ptr<Batch> Client::submit(std::vector<Operation> operations) {
  return Parts::submit(parts_, std::make_shared<Batch::Parts>(std::move(operations), 0, false));
}

std::shared_ptr<Batch> Client::submit(std::vector<Operation> operations, std::uint64_t tag) {
  return Parts::submit(parts_, std::make_shared<Batch::Parts>(std::move(operations), tag, true));
}

std::shared_ptr<Batch> Client::await_change(WatchWait wait, std::uint64_t tag) {
  // The batch does not know its client, so a thread that waits for it never takes the turns.
  auto batch = std::make_shared<Batch::Parts>(std::vector<Operation>(), tag, tag != 0);
  parts_->loop.await_change(std::move(wait), batch);
  return batch;
}

void Client::end_watch(WatchId watch) { parts_->loop.end_watch(watch); }

void Client::set_corked(bool is_corked) { parts_->loop.set_corked(is_corked); }

int Client::completion_fd() const { return parts_->loop.completions().descriptor(); }

std::vector<std::shared_ptr<Batch>> Client::drain() { return parts_->loop.completions().drain(); }

NodeId Client::id() const { return parts_->loop.id(); }

std::shared_ptr<const Layout> Client::layout() const { return parts_->loop.board().layout; }

WallTime Client::cluster_time() const { return parts_->loop.cluster_time(); }

std::size_t Client::in_flight() const { return parts_->loop.in_flight(); }

ClientCounters Client::counters() const { return parts_->loop.board().counters; }

std::vector<ClientEvent> Client::take_events() { return parts_->loop.events().take(); }

void Client::forget_flow(FlowId flow) { parts_->loop.forget_flow(flow); }

void Client::remember(FlowId flow, std::vector<SeenKey> keys) {
  parts_->loop.remember(flow, std::move(keys));
}

void Client::close() { parts_->end(); }

}  // namespace dynakv
