// The network between simulated hosts: delays, losses, repeats, reordering, partitions, clogs.
//
// Two models. `stream` behaves as TCP does: bytes of one direction arrive in order; what is under
// way when a connection breaks is lost with everything behind it. `hostile` loses, repeats, delays
// and reorders each message by itself, and delivers late ones even after restarts, which no TCP
// does; only requests of clients, forwarded ones too, end with the process they were sent to, as
// connections do: a copy that outlived its process would make every refusal a lie (I13), and no
// number in it could reveal that. The hosts decide which of them are connected; the network only
// carries messages.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "dynakv/base/bytes.h"
#include "dynakv/base/random.h"
#include "dynakv/base/time.h"
#include "dynakv/base/types.h"
#include "dynakv/sim/cluster/event_queue.h"
#include "dynakv/sim/cluster/shared_link.h"

namespace dynakv {

enum class NetworkModel : std::uint8_t { stream, hostile };

struct NetworkOptions {
  NetworkModel model = NetworkModel::stream;
  /// Otherwise the frames of a stream that arrive at one instant come in any order. The core must
  /// bear that; watches and published messages rely on the order of a connection.
  bool orders_simultaneous = false;
  /// Delay of a message: this much at least, plus an exponential part with this mean.
  Duration delay_min = microseconds(50);
  Duration delay_mean = microseconds(300);
  /// On top of that, between two datacenters.
  Duration distance;
  /// What one direction carries; one message after the other goes onto it. 0: any number.
  std::int64_t bytes_per_second = 0;
  /// The same for all connections from one datacenter to another together (SharedLink).
  std::int64_t shared_bytes_per_second = 0;
  /// Only the hostile model: chances for each message, in thousandths.
  std::uint32_t loss_permille = 0;
  std::uint32_t repeat_permille = 0;
  /// Both models: of messages that take up to a second more.
  std::uint32_t late_permille = 0;
};

struct NetworkCounters {
  std::uint64_t sent = 0;
  std::uint64_t delivered = 0;
  std::uint64_t lost = 0;
  std::uint64_t repeated = 0;
  /// Of all messages that were sent.
  std::uint64_t bytes = 0;
  /// Of those that were put on shared links.
  std::uint64_t shared_bytes = 0;
};

class SimNetwork {
 public:
  /// A frame arrives at `to`.
  using Deliver = std::function<void(int to, int from, const NodeId& sender, const Bytes& frame)>;

  SimNetwork(EventQueue& events, Random random, NetworkOptions options, Deliver deliver)
      : events_(events), random_(random), options_(options), deliver_(std::move(deliver)) {}

  /// `sender`: the host may have another ID when the frame arrives. `ends_with_process`: it is lost
  /// when either process ends before it arrives.
  void send(int from, const NodeId& sender, int to, std::shared_ptr<const Bytes> frame,
            bool ends_with_process = false, bool is_bulk = false);

  /// Called at the times of TransferNotice while a link of limited bandwidth stays busy.
  std::function<void(int from, int to)> on_transfer;
  bool is_busy(int from, int to) { return link(from, to).busy_until > events_.now(); }
  /// What waits for the shared links.
  std::size_t queued_bytes() const;

  /// The process of a host has ended.
  void end_process(int host) { ++ends_[host]; }

  /// Loses what is under way from one host to the other (stream model).
  void reset(int from, int to);

  /// Makes one direction carry nothing until it is unblocked.
  void set_blocked(int from, int to, bool blocked);
  bool is_blocked(int from, int to) const { return blocked_.contains({from, to}); }
  void unblock_all() { blocked_.clear(); }

  /// Holds back what one direction carries until `until`.
  void clog(int from, int to, Instant until);

  /// Adds to the delays of one direction.
  void set_delay(int from, int to, Duration delay) { link(from, to).added_delay = delay; }

  /// Multiplies the delays of all that a host sends and receives.
  void set_slowness(int host, std::int64_t factor) { slowness_[host] = factor; }

  /// Hosts are in datacenter 0 until they are put into another.
  void set_datacenter(int host, std::size_t datacenter) { datacenters_[host] = datacenter; }

  /// The message of this number, 1 = the first, is lost, or delivered twice.
  void lose_message(std::uint64_t number) { lost_number_ = number; }
  void repeat_message(std::uint64_t number) { repeated_number_ = number; }

  NetworkOptions& options() { return options_; }
  const NetworkCounters& counters() const { return counters_; }

 private:
  struct Link {
    explicit Link(Random stream) : random(stream) {}
    Random random;
    std::uint64_t epoch = 0;
    Instant last_arrival;
    Instant clogged_until;
    Duration added_delay;
    /// What was sent before is on its way then.
    Instant busy_until;
    bool is_watched = false;
  };

  /// Good until the next call.
  Link& link(int from, int to);
  Duration draw_delay(int from, int to, Random& random);
  /// When a message of this size is on its way.
  Instant put_on(Link& link, std::size_t bytes);
  void watch_transfer(int from, int to, Duration delay);
  struct Cargo {
    NodeId sender;
    std::shared_ptr<const Bytes> frame;
    bool ends_with_process = false;
    bool is_bulk = false;
    /// Of the connection and of the two processes, when it was sent.
    std::uint64_t epoch = 0;
    std::uint64_t ends = 0;
  };
  /// Null if nothing is shared between these hosts.
  SharedLink* shared_link(int from, int to);
  void announce_transfer(int from, int to);
  /// Lets the frame wait for its shared link, if there is one.
  void enqueue(int from, int to, Cargo cargo);
  void carry(int from, int to, Cargo cargo, Link& link);

  EventQueue& events_;
  Random random_;
  NetworkOptions options_;
  Deliver deliver_;
  /// By sender, then receiver; made when they are first used.
  std::vector<std::vector<std::optional<Link>>> links_;
  /// By the datacenters of sender and receiver.
  std::map<std::pair<std::size_t, std::size_t>, SharedLink> shared_links_;
  std::map<std::pair<int, int>, bool> blocked_;
  std::map<int, std::int64_t> slowness_;
  std::map<int, std::size_t> datacenters_;
  /// How many processes of each host have ended.
  std::map<int, std::uint64_t> ends_;
  NetworkCounters counters_;
  std::uint64_t lost_number_ = 0;
  std::uint64_t repeated_number_ = 0;
};

/// A draw from an exponential distribution with this mean, cut at 16 times it; integers only.
Duration exponential(Random& random, Duration mean);

}  // namespace dynakv
