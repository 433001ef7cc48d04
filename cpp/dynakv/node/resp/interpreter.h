// Data commands as operations (protocol/operations/partition.h): their byte form, and the
// interpreter that every node runs them with, whether it has a Redis port or not.
//
//   operation := resp3:u8 seed:u64 count:varint argument:string*
//   result    := status:u8 byte*        the reply in RESP, or the text of an error
#pragma once

#include <cstdint>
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
};

/// The first argument is the command's name.
Bytes encode_command(std::span<const BytesView> arguments, bool is_resp3, std::uint64_t seed);

const Interpreter& command_interpreter();

}  // namespace dynakv::resp
