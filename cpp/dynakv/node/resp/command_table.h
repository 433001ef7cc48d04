// The table of Redis commands. Their variants, rights and keys, queueing after MULTI, the order
// within a pipeline, COMMAND and the reference page all follow from it. No handler looks at the
// name of its command.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "dynakv/domain/bucket/users.h"
#include "dynakv/node/frontend/task.h"
#include "dynakv/node/resp/arguments.h"

namespace dynakv::resp {

struct Call;
struct DataCall;

enum CommandFlag : std::uint32_t {
  kNone = 0,
  /// Each needs that right to the selected database.
  kRead = 1,
  kWrite = 2,
  /// It may wait for other clients, so it runs alone on its connection.
  kBlocking = 4,
  kNoScript = 8,
  /// It is allowed before authentication.
  kNoAuth = 16,
  /// It runs at once after MULTI.
  kNoQueue = 32,
  /// It does the same for each key, so it may run as one operation for each.
  kEachKey = 64,
  /// Its write is right even if what it has read was stale, so it needs no majority.
  kMerges = 128,
  /// If it reads, it needs a majority even to decide that it writes nothing.
  kStrict = 256,
  /// A `crdt` database cannot run it.
  kStrongOnly = 512,
  /// Its first argument is a script or the digest of one.
  kScript = 1024,
  /// Its handler runs even in a strong database, except in a script or a transaction.
  kHandled = 2048,
  /// It is allowed on a RESP2 connection that has subscriptions.
  kWhileSubscribed = 4096,
  /// These need the right `read`, `write` and `script` to the selected database, but use no data.
  kListens = 1 << 13,
  kPublishes = 1 << 14,
  kManagesScripts = 1 << 15,
  /// Running it twice leaves the same data as running it once.
  kIdempotent = 1 << 16,
  /// With the option INCR, it is not idempotent.
  kMayIncrement = 1 << 17,
  /// It only deletes, so it creates no database. With kAllDatabases, it needs its right to each.
  kFlushes = 1 << 18,
  kAllDatabases = 1 << 19,
  /// Its first argument is the database of the commands after it.
  kSelects = 1 << 20,
  /// It uses a second database: always, or with the option DB.
  kOtherDatabase = 1 << 21,
  kDatabaseOption = 1 << 22,
  /// It notes the versions of its keys for the next transaction, so it runs alone.
  kWatches = 1 << 23,
  /// Its reply holds those of the queued commands.
  kRunsQueued = 1 << 24,
  /// In a `crdt` database, several of it that wait for one key may run as one operation. Its work
  /// and its reply are small, and it fails only for its arguments or the key's type and size.
  kJoins = 1 << 25,
};

/// What distinguishes the commands that share their code.
enum CommandVariant : std::uint32_t {
  /// The unit of a time, and whether it counts from the epoch.
  kInMilliseconds = 1,
  kAbsoluteTime = 1 << 1,
  /// Its condition on the key that it writes.
  kIfAbsent = 1 << 2,
  kIfPresent = 1 << 3,
  /// It begins at the tail, the highest score or the last entry.
  kFromEnd = 1 << 4,
  /// The ends of a list are not among its arguments.
  kTailToHead = 1 << 5,
  /// Its range is one of scores or of members, not of ranks; or its options choose.
  kByScore = 1 << 6,
  kByMember = 1 << 7,
  kRangeOptions = 1 << 8,
  /// It writes its result to the first key, or replies with its size.
  kStoresResult = 1 << 9,
  kCountsResult = 1 << 10,
  /// Without either, it unites its sources.
  kIntersects = 1 << 11,
  kSubtracts = 1 << 12,
  kIncrements = 1 << 13,
  kDecrements = 1 << 14,
  kRemoves = 1 << 15,
  /// What it replies with.
  kRepliesArray = 1 << 16,
  kRepliesOk = 1 << 17,
  kOnlyFields = 1 << 18,
  kOnlyValues = 1 << 19,
  /// Without either, its key is a sorted set.
  kOfHash = 1 << 20,
  kOfSet = 1 << 21,
  kByDigest = 1 << 22,
  kOfPatterns = 1 << 23,
  kOfShardChannels = 1 << 24,
};

/// Where a command has keys that its positions do not show.
enum class KeySearch : std::uint8_t {
  none,
  /// Its row among the subcommands has the positions.
  subcommand,
  /// The first half of the arguments after STREAMS.
  streams,
  /// The argument after STORE, if the command writes.
  sort_options,
};

/// Which arguments are keys, as COMMAND reports it: `last` counts from the end if it is negative.
struct KeyPositions {
  int first = 0;
  int last = 0;
  int step = 0;
  /// Unless 0, this argument gives the number of further keys, which follow it.
  int count_at = 0;
  KeySearch search = KeySearch::none;
};

/// If both are set, a `crdt` database uses the handler, and a strong one the function.
struct CommandCode {
  constexpr CommandCode(void (*function)(DataCall&), Task<> (*handler)(Call&), unsigned chosen = 0)
      : on_partition(function), at_front_end(handler), variant(chosen) {}
  constexpr CommandCode(void (*function)(DataCall&), unsigned chosen = 0)
      : on_partition(function), variant(chosen) {}
  constexpr CommandCode(Task<> (*handler)(Call&), unsigned chosen = 0)
      : at_front_end(handler), variant(chosen) {}

  /// See data_commands.h.
  void (*on_partition)(DataCall&) = nullptr;
  /// See handlers.h.
  Task<> (*at_front_end)(Call&) = nullptr;
  unsigned variant = 0;
};

bool fits_arity(int arity, std::size_t argument_count);

struct Command {
  /// In lower case.
  std::string_view name;
  std::string_view group;
  /// The number of arguments with the name; if negative, the minimum.
  int arity = 0;
  KeyPositions keys;
  unsigned flags = kNone;
  CommandCode code;
  /// How it differs from Redis, for the manual.
  std::string_view note;

  bool has(CommandFlag flag) const { return (flags & flag) != 0; }
  bool has(CommandVariant variant) const { return (code.variant & variant) != 0; }
  bool has_keys() const { return keys.step != 0 || keys.count_at != 0; }
  bool uses_data() const { return has(kRead) || has(kWrite); }
  /// The right to the selected database that suffices, so that a refusal recommends that one.
  std::optional<Right> right() const;
  bool accepts(std::size_t argument_count) const { return fits_arity(arity, argument_count); }
  /// REQUIRES: it accepts their number.
  ArgumentViews keys_in(std::span<const BytesView> arguments) const;
};

/// A subcommand that differs from its command in its keys or rights.
struct Subcommand {
  std::string_view command;
  std::string_view name;
  /// Counted from the command's name.
  int arity = 0;
  KeyPositions keys;
  /// To all buckets, beside the command's.
  std::optional<Right> right;
};

/// Commands of Redis that are refused with a reason.
struct RefusedCommands {
  /// In lower case, separated by spaces.
  std::string_view names;
  std::string_view reason;
};

std::span<const Command> commands();
/// Empty unless it is one of those.
std::string_view refusal_reason(BytesView name);
/// Null if there is none. Case does not matter.
const Command* find_command(BytesView name);
/// Null unless it is one of those. Case does not matter.
const Subcommand* find_subcommand(const Command& command, BytesView name);
/// The data command that accepts these arguments, which may be an internal one; otherwise null.
const Command* find_operation(std::span<const BytesView> arguments);

}  // namespace dynakv::resp
