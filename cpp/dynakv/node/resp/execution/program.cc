#include "dynakv/node/resp/execution/program.h"

#include "dynakv/node/resp/connection/resp_parser.h"

namespace dynakv::resp {

Bytes encode_program(const Program& program) {
  constexpr std::size_t kLengthBytes = 4;
  std::size_t size = 16;
  for (const ArgumentViews& command : program.commands) {
    for (const BytesView argument : command) size += kLengthBytes + argument.size();
  }
  Bytes bytes;
  bytes.reserve(size);
  ByteWriter out(bytes);
  out.fixed(static_cast<std::uint8_t>(program.mode));
  out.fixed(static_cast<std::uint8_t>(program.is_resp3));
  out.fixed(program.seed);
  out.varint(program.watches.size());
  for (const auto& [key, version] : program.watches) {
    out.string(key);
    out.fixed(static_cast<std::uint8_t>(version.exists));
    out.varint(version.stamp);
  }
  out.varint(program.commands.size());
  for (const ArgumentViews& command : program.commands) {
    out.varint(command.size());
    for (const BytesView argument : command) out.string(argument);
  }
  return bytes;
}

Program decode_program(BytesView bytes) {
  ByteReader in(bytes);
  Program program{static_cast<ProgramMode>(in.fixed<std::uint8_t>()), in.fixed<std::uint8_t>() != 0,
                  in.fixed<std::uint64_t>()};
  // As many as the commands after one MULTI can have; it bounds the memory of the views.
  std::size_t words_left = kRespCommandBytesMax / kBytesOverhead;
  const auto count = [&] {
    const std::size_t found = in.count(1);
    if (found > words_left) in.refuse();
    return in.ok() ? (words_left -= found, found) : 0;
  };
  for (std::size_t left = count(); left > 0 && in.ok(); --left) {
    const BytesView key = in.string();
    program.watches.emplace_back(key,
                                 strong::KeyVersion{in.fixed<std::uint8_t>() != 0, in.varint()});
  }
  for (std::size_t left = in.count(2); left > 0 && in.ok(); --left) {
    ArgumentViews& command = program.commands.emplace_back(count());
    for (BytesView& argument : command) argument = in.string();
    if (command.empty()) in.refuse();
  }
  if (!in.finished() || program.mode > ProgramMode::blocking ||
      (program.mode == ProgramMode::blocking && program.commands.size() != 1)) {
    throw RequestFailed(ErrorCode::invalid_argument, "the program is malformed");
  }
  return program;
}

Bytes encode_program_result(const ProgramResult& result) {
  Bytes bytes;
  ByteWriter out(bytes);
  out.fixed(static_cast<std::uint8_t>(result.status));
  out.varint(result.lookups.hits);
  out.varint(result.lookups.misses);
  write_publications(result.publications, out);
  for (const Bytes& reply : result.replies) out.string(reply);
  return bytes;
}

ProgramResult decode_program_result(BytesView bytes) {
  ByteReader in(bytes);
  ProgramResult result{static_cast<ProgramStatus>(in.fixed<std::uint8_t>()),
                       {in.varint(), in.varint()},
                       read_publications(in)};
  while (!in.at_end()) result.replies.emplace_back(in.string());
  if (!in.ok()) throw RequestFailed({ErrorCode::protocol, "a program's result is malformed"}, true);
  return result;
}

}  // namespace dynakv::resp
