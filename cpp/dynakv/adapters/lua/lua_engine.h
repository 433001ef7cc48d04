// Runs Lua scripts as Redis 7.0 does, in a sandbox with limits on time and memory.
//
// Invariant: nothing that one run does is visible to a later one, so an engine serves all users.
//
// Threads: one at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>

#include "dynakv/base/bytes.h"
#include "dynakv/base/time.h"
#include "dynakv/protocol/operations/fiber.h"

namespace dynakv {

/// What a script can reach outside its sandbox.
class ScriptHost {
 public:
  virtual ~ScriptHost() = default;

  /// Runs a command, and returns its reply in RESP, which may be an error. An exception ends the
  /// script, whatever pcall() does, and LuaEngine::run() throws it again.
  virtual Bytes call(std::span<const BytesView> arguments, bool is_resp3) = 0;
  /// In lower-case hexadecimal.
  virtual Bytes sha1(BytesView text) const = 0;
  /// Precedes the other calls. The clock is valid while the script runs.
  virtual void begin(ScriptClock& /*clock*/) {}
  /// The script has run for some milliseconds without a pause. Exceptions are as for call().
  virtual void offer_pause() {}
};

struct ScriptLimits {
  /// CPU time of the thread, including that of the script's commands.
  Duration time;
  /// Of the script's values, including KEYS and ARGV. Also bounds the arguments of one command.
  std::size_t memory_bytes = 0;
  std::size_t reply_bytes = 0;
};

struct ScriptCall {
  /// Without a "#!" line, whose place an empty line has taken.
  BytesView source;
  /// Names the script in error messages, and nothing else.
  BytesView sha1;
  std::span<const BytesView> keys;
  std::span<const BytesView> arguments;
  /// The protocol of the reply.
  bool is_resp3 = false;
};

struct ScriptResult {
  /// In RESP.
  Bytes reply;
  /// The script has exceeded a limit or tried to leave the sandbox. The reply is an error, and the
  /// script's writes must be discarded. After any other error they stay, as in Redis.
  bool is_aborted = false;
};

class LuaEngine {
 public:
  /// Cheap: the first script creates the Lua state.
  LuaEngine();
  ~LuaEngine();
  LuaEngine(const LuaEngine&) = delete;
  LuaEngine& operator=(const LuaEngine&) = delete;

  /// The text of the error, beginning with its code, if the script does not compile.
  std::optional<Bytes> check(BytesView source, const ScriptLimits& limits);
  /// Compiled scripts are cached by their source, within a bound. While another run is
  /// suspended, it takes a new Lua state.
  ScriptResult run(const ScriptCall& call, ScriptHost& host, const ScriptLimits& limits);

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace dynakv
