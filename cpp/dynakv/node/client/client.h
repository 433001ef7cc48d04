// Client: one real client: a ClientSession on sockets, with a thread of its own.
//
// Operations come in batches and end as batches, so that Python crosses the border once for many
// (PERFORMANCE §2.9). A batch is waited for by a thread, or it carries a tag and appears in the
// completion queue, whose one file descriptor wakes an event loop once for all that is in it.
//
// Invariant 1: every operation ends in exactly one Reply, at its deadline at the latest, or when
// the client is closed. Invariant 2: however many batches are submitted between two turns of the
// loop, the loop is woken once.
//
// Threads: every function may be called from any thread; none runs code of the caller on the
// client's own.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "dynakv/base/result.h"
#include "dynakv/base/time.h"
#include "dynakv/domain/layout/layout.h"
#include "dynakv/node/client/client_events.h"
#include "dynakv/protocol/client/client_session.h"
#include "dynakv/protocol/client/watch_table.h"
#include "dynakv/protocol/messages/membership/hello_padding.h"

namespace dynakv {

class CompletionQueue;

using Operation = AnyOperation;

/// Operations that were submitted together.
class Batch : public std::enable_shared_from_this<Batch> {
 public:
  Batch(const Batch&) = delete;
  Batch& operator=(const Batch&) = delete;

  /// True when all operations have ended, at once or within `timeout`; negative or zero only looks.
  bool wait_for(Duration timeout) const;
  bool done() const { return wait_for(Duration{}); }
  /// Has the batch appear in this queue too, once it is done. It replaces an earlier such queue.
  void report_to(std::shared_ptr<CompletionQueue> queue);

  /// Replies in the order of the operations; Reply::operation is the operation's index.
  /// REQUIRES: done().
  std::span<const Reply> results() const;
  /// Moves them out. REQUIRES: done(), and nobody asks for them again.
  std::vector<Reply> take_results();

  /// Ends what has not ended with `closed`; a write among it may still be applied (`in_doubt`).
  /// The batch is done soon after, not necessarily at once. Gets that had already ended no longer
  /// count as seen by their flow: the caller is assumed to discard them.
  void cancel();

  std::size_t operation_count() const;
  /// The tag it was submitted with; 0 without one.
  std::uint64_t tag() const;

  /// Each batch is one of these (batch.h). Only clients make them.
  struct Parts;

 private:
  Batch() = default;
  ~Batch() = default;
  Parts& parts();
  const Parts& parts() const;
};

struct ClientCounters {
  std::uint64_t operations_started = 0;
  std::uint64_t operations_ended = 0;
  std::uint64_t wakes = 0;
  /// Connections to nodes that ended.
  std::uint64_t disconnects = 0;
};

/// How a client proves who it is.
struct ClientCredentials {
  /// Directory with its certificate, or only with that of the authority
  /// (adapters/openssl/openssl_tls.h); empty: nothing is encrypted.
  std::string tls;
  /// Needs `tls`: passwords are never sent in the clear.
  Login login;
};

class Client {
 public:
  /// Asks the contact points ("host:port" each) for the layout and connects to its members.
  /// With a `connect_timeout` of zero, it does so in the background.
  /// Errors: invalid_argument; auth or no_nodes_available, with the reason for each address;
  /// overloaded, when the system has no threads, memory or descriptors left.
  static Result<std::unique_ptr<Client>> connect(std::vector<std::string> contact_points,
                                                 ClientOptions options, Duration connect_timeout,
                                                 const ClientCredentials& credentials = {});
  /// A new client with the same arguments, which begins with this layout, if any, and connects in
  /// the background. It takes no lock of this client, so a forked child may call it. Errors: as
  /// above.
  Result<std::unique_ptr<Client>> reopen(const Layout* layout) const;

  /// Closes.
  ~Client();
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  /// Starts the operations. After close() they all end with `closed` at once.
  std::shared_ptr<Batch> submit(std::vector<Operation> operations);
  /// The same; the finished batch appears in drain() too.
  std::shared_ptr<Batch> submit(std::vector<Operation> operations, std::uint64_t tag);

  /// Returns a batch without operations, which is done when the watcher should read its key again,
  /// or the watch or the client has ended. Unless `tag` is 0, it appears in drain() too.
  std::shared_ptr<Batch> await_change(WatchWait wait, std::uint64_t tag);
  void end_watch(WatchId watch);

  /// For whoever is about to submit many tagged batches of one operation. While the client is
  /// corked, they wait for each other, and so share messages and wake-ups, as bytes do under
  /// TCP_CORK. They begin when the cork is taken out, when there are enough, or after about a
  /// second at the latest. Their timeouts count from then.
  void set_corked(bool is_corked);

  /// Readable while finished tagged batches wait in drain(). Belongs to the client; valid until
  /// its destruction.
  int completion_fd() const;
  /// Takes all finished tagged batches, in the order in which they ended, and makes the
  /// descriptor unreadable.
  std::vector<std::shared_ptr<Batch>> drain();

  NodeId id() const;
  /// The newest layout that was learned; null until a node has sent one.
  std::shared_ptr<const Layout> layout() const;
  /// See ReportedTime.
  WallTime cluster_time() const;
  /// Operations that have not ended.
  std::size_t in_flight() const;
  ClientCounters counters() const;
  std::vector<ClientEvent> take_events();

  /// Forgets what a flow saw.
  void forget_flow(FlowId flow);
  /// See ClientSession::remember(). It takes effect before any operation that is submitted later.
  void remember(FlowId flow, std::vector<SeenKey> keys);

  /// Ends every operation with `closed` and stops the thread. Does nothing the second time.
  void close();

 private:
  struct Parts;
  explicit Client(std::shared_ptr<Parts> parts);
  std::shared_ptr<Parts> parts_;
};

}  // namespace dynakv
