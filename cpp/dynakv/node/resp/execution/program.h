// A *program*: data commands that run as one operation of a strong database, and their replies.
//
//   program := mode:u8 resp3:u8 seed:u64 count:varint watch* count:varint command*
//   watch   := key:string exists:u8 stamp:varint
//   command := count:varint argument:string*
//   result  := status:u8 hits:varint misses:varint publications reply:string*
#pragma once

#include <cstdint>
#include <span>
#include <utility>
#include <vector>

#include "dynakv/node/resp/arguments.h"
#include "dynakv/node/resp/data/call_context.h"

namespace dynakv::resp {

/// The values of both are on the wire.
enum class ProgramMode : std::uint8_t {
  /// Commands of a pipeline. It may end after any of them; the sender sends the rest again.
  sequence = 0,
  /// All or none, if no watched key has changed.
  transaction = 1,
  /// One command that may wait for keys.
  blocking = 2,
};

enum class ProgramStatus : std::uint8_t {
  done = 0,
  /// A watched key has changed, so there are no replies.
  conflict = 1,
  /// The blocking command has found nothing; its reply says so.
  waiting = 2,
};

/// Reads of keys that have found a value, and those that have not.
struct LookupCounts {
  std::uint64_t hits = 0;
  std::uint64_t misses = 0;
};

/// Refers to bytes that it does not own.
struct Program {
  ProgramMode mode = ProgramMode::sequence;
  bool is_resp3 = false;
  std::uint64_t seed = 0;
  std::vector<std::pair<BytesView, strong::KeyVersion>> watches;
  /// The first argument of each is its name.
  ShortList<ArgumentViews> commands;
};

struct ProgramResult {
  ProgramStatus status = ProgramStatus::done;
  LookupCounts lookups;
  std::vector<Publication> publications;
  /// In RESP, and maybe errors.
  ShortList<Bytes> replies;
};

Bytes encode_program(const Program& program);
/// The decoders throw RequestFailed.
Program decode_program(BytesView bytes);
Bytes encode_program_result(const ProgramResult& result);
ProgramResult decode_program_result(BytesView bytes);

}  // namespace dynakv::resp
