// Gets one data command (data_commands.h) run on a `crdt` database, where each key is a partition.
//
// A command with one key goes to that key's owner as an operation, and one with the flag kEachKey
// as one operation for each key. First, a trial run without data finds errors in the arguments, and
// shows whether a write reads and so needs a majority.
//
// The command runs here instead if it has two keys, or if the owner leaves it: the owner runs an
// older release, or a read would cost its step too much. Its steps are then sent as they are.
// A script has no trial, and is a write that reads.
// A command also runs here if no majority can be reached, since it may turn out to write nothing.
//
// The first write of a command that runs here is conditional on the key's context and its number of
// entries. A removal makes no dot, so the context alone would not detect it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "dynakv/node/resp/command_table.h"
#include "dynakv/node/resp/connection/resp_writer.h"
#include "dynakv/node/resp/execution/database.h"
#include "dynakv/node/resp/execution/trial_partition.h"

namespace dynakv::resp {

class DataExecutor {
 public:
  /// The referents must outlive the executor, and the executor its task. A script needs the
  /// context, which receives its publications.
  DataExecutor(const Database& database, const Command& command,
               std::span<const BytesView> arguments, RespWriter& reply,
               CallContext* context = nullptr);

  /// Throws as the command does. An error is in doubt if any key may have changed.
  Task<> run();

 private:
  void make_trial();
  /// Runs it if it has no key; otherwise prepares its operation and returns false.
  bool run_script_without_keys();
  /// For each operation, the index of its key among the arguments.
  ShortList<std::size_t> split() const;
  ArgumentViews arguments_for(std::size_t part) const;
  AnyOperation request_for(std::size_t part) const;
  /// Sends the steps of the writes that their owners did not know, and replaces those outcomes.
  Task<> send_as_steps(std::span<const std::size_t> parts, std::span<Outcome> outcomes) const;
  /// Throws the first error among the outcomes of writes.
  void check_writes(std::span<const Outcome> outcomes);
  void take(std::size_t part, Outcome& outcome);
  void take_result(BytesView result);
  /// Adds the reply of one operation to that of the command.
  void merge(BytesView encoded);

  /// Whether a write that reads is to run here after this outcome.
  bool is_left_here(const Outcome& outcome) const;
  /// Fetches the keys that the command reads, runs it, and sends its steps, key by key.
  Task<> run_here();
  /// False, with nothing changed, if the first key has changed since the command read it.
  Task<bool> send_writes(const FetchedPartition& partition) const;
  /// Returns the reply.
  Bytes run_on(Partition& partition, std::span<const BytesView> arguments) const;

  const Database& database_;
  const Command& command_;
  const std::span<const BytesView> arguments_;
  RespWriter& reply_;
  CallContext* const context_;
  const std::uint64_t seed_;
  /// These three are of a write.
  Dependence dependence_ = Dependence::none;
  WriteOrder order_ = WriteOrder::any_owner;
  bool has_read_ = false;
  bool has_changed_any_ = false;
  std::size_t part_count_ = 0;
  std::size_t merged_count_ = 0;
  std::int64_t sum_ = 0;
};

}  // namespace dynakv::resp
