// Draws what simulated Redis and HTTP clients ask for, in terms that both protocols can express.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "dynakv/base/random.h"
#include "sim_run/frontends/access_history.h"

namespace dynakv::frontend_sim {

struct Command {
  enum class Verb : std::uint8_t {
    /// On one cell; the kind of its access says what it does.
    single,
    /// Reads a string, and then overwrites it.
    exchange,
    /// Reads or writes several strings.
    many_keys,
    /// Reads or removes all cells of a hash or a set.
    whole_key,
  };

  Verb verb = Verb::single;
  std::vector<Access*> accesses;

  Access& first() const { return *accesses.front(); }
};

/// Connections share few keys, so that their commands meet.
class CommandSource {
 public:
  /// The history must outlive the commands.
  explicit CommandSource(AccessHistory& history) : history_(history) {}

  /// Later accesses belong to the next connection.
  int begin_connection() { return ++connection_; }
  /// `for_redis`: it may be one that the HTTP API lacks.
  Command draw(Random& random, bool for_redis);
  /// An increment or a read of a KeyUse::healthy_counter.
  Command draw_healthy(Random& random, bool may_read);

 private:
  Access* add(Access::Kind kind, Bytes key, Bytes element = {});
  Access* add_write(Random& random, Bytes key, Bytes element = {});
  /// A key of this use that has taken fewer than `write_count` writes.
  Bytes current_key(KeyUse use, int write_count) const;
  Command draw_string(Random& random, bool for_redis);
  Command draw_collection(Random& random, KeyUse use);
  Command draw_counter(Random& random, KeyUse use);
  Command draw_expiring(Random& random, bool for_redis);
  Command draw_log(Random& random);

  AccessHistory& history_;
  int connection_ = 0;
  std::map<KeyUse, int> write_counts_;
};

}  // namespace dynakv::frontend_sim
