// The interpreter of data commands (protocol/operations/partition.h), which every node has, whether
// it has a Redis port or not, and the byte form of one command for a `crdt` key. program.h has that
// for a strong database.
//
//   operation := resp3:u8 seed:u64 count:varint argument:string*
//   result    := status:u8 publications? byte*      the reply in RESP, or the text of an error
#pragma once

#include <cstdint>
#include <memory>
#include <span>

#include "dynakv/base/bytes.h"
#include "dynakv/protocol/operations/partition.h"

namespace dynakv::resp {

/// The values are on the wire.
enum class ResultStatus : char {
  done = 'd',
  /// Done, and the command's first key was absent.
  missed = 'm',
  error = 'e',
  /// Done by a script; its publications come first.
  published = 'p',
};

/// The first argument is the command's name.
Bytes encode_command(std::span<const BytesView> arguments, bool is_resp3, std::uint64_t seed);

/// For one node. See NodeOptions::script_timeout.
std::unique_ptr<Interpreter> make_interpreter(Duration script_timeout);
/// For simulated nodes, on any thread. Its results do not depend on how long scripts take.
const Interpreter& command_interpreter();

}  // namespace dynakv::resp
