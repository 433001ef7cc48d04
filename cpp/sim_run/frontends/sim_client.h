// One connection of a simulated Redis or HTTP client. It sends its requests in pieces, reads at its
// own pace, and checks that each request gets exactly one reply, in order (I34).
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "sim_run/frontends/dialect.h"
#include "sim_run/frontends/frontend_process.h"

namespace dynakv::frontend_sim {

struct ClientHabits {
  /// Requests that may be unanswered at a time.
  std::size_t depth = 1;
  /// The most that one write sends, and the mean time between writes.
  std::size_t piece_bytes = SIZE_MAX;
  Duration write_delay = microseconds(200);
  /// The most that one read takes, and the mean time before it.
  std::size_t window_bytes = std::size_t{64} << 10;
  Duration read_delay = microseconds(200);
  /// It closes its sending side after the last request, instead of after the last reply.
  bool half_closes = false;
  /// It resets the connection soon after it has sent so many bytes.
  std::optional<std::size_t> resets_after_bytes;
};

class SimClient {
 public:
  struct Script {
    /// For reports.
    int connection = 0;
    Protocol protocol = Protocol::redis;
    std::vector<Request> requests;
    ClientHabits habits;
  };

  /// It must outlive the simulation's last step, and the process that it connects to.
  SimClient(Simulation& simulation, Oracle& oracle, Script script, Random random);

  void connect(FrontendProcess& process, const FrontendLimits& limits);
  bool is_connected() const { return socket_ != nullptr; }
  /// For a report of a connection that never ends.
  std::string describe() const;

 private:
  void schedule_write();
  void write();
  void schedule_read();
  void read();
  void take_replies();
  void take_reply(BytesView reply);
  /// The server has closed the connection in order.
  void check_finished();
  void reset();
  void report(const std::string& invariant, const std::string& problem);

  Simulation& simulation_;
  Oracle& oracle_;
  Script script_;
  Dialect dialect_;
  Random random_;
  std::shared_ptr<SimSocket> socket_;
  /// Above this much unsent output, the server must start no command.
  std::size_t output_limit_ = 0;
  /// Whole requests, the bytes of the next one, and all bytes.
  std::size_t sent_count_ = 0;
  std::size_t sent_part_bytes_ = 0;
  std::size_t sent_bytes_ = 0;
  std::size_t answered_count_ = 0;
  Bytes received_;
  /// Of the replies to requests that may have run together: the current such group, and the
  /// largest.
  std::size_t group_bytes_ = 0;
  std::size_t largest_group_bytes_ = 0;
  bool has_last_reply_ = false;
  bool is_write_scheduled_ = false;
  bool is_read_scheduled_ = false;
};

inline Dialect dialect_of(Protocol protocol) {
  return protocol == Protocol::redis ? redis_dialect() : http_dialect();
}

}  // namespace dynakv::frontend_sim
