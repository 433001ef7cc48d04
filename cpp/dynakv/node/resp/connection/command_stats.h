// Counts the commands and errors of the Redis port for INFO, and keeps the slow ones for SLOWLOG.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "dynakv/base/time.h"
#include "dynakv/node/resp/command_table.h"

namespace dynakv::resp {

struct Session;

struct CommandStats {
  struct OfCommand {
    std::uint64_t calls = 0;
    /// From the start to the reply. Commands that share a program share its time equally.
    Duration time;
    /// Before they ran, and while they ran.
    std::uint64_t rejected_calls = 0;
    std::uint64_t failed_calls = 0;
  };

  /// `reply` is encoded, and may be an error.
  void note_call(const Command& command, Duration took, BytesView reply);
  /// `command` is null if there is none of that name.
  void note_rejected(const Command* command, BytesView error);
  /// The text begins with its code.
  void note_error(BytesView error);

  std::uint64_t call_count = 0;
  std::uint64_t error_count = 0;
  /// TRYAGAIN and INDOUBT.
  std::uint64_t outage_count = 0;
  /// In the order of commands().
  std::vector<OfCommand> by_command{commands().size()};
  /// Of the first few codes; scripts can invent any number.
  std::map<std::string, std::uint64_t, std::less<>> by_error;
};

struct SlowCommand {
  std::uint64_t id = 0;
  WallTime at;
  Duration took;
  int database = 0;
  /// The name, the first key, and how many commands shared the time. Values are never kept.
  std::vector<Bytes> words;
  std::string address;
  Bytes client_name;
};

struct SlowLog {
  /// Keeps the command if it was slow. `other_count` further ones ran in the same program.
  void note(const Session& session, const Command& command, std::span<const Bytes> arguments,
            Duration took, std::size_t other_count = 0);

  /// The newest first.
  std::deque<SlowCommand> entries;
  std::uint64_t next_id = 0;
};

}  // namespace dynakv::resp
