// What a data command may use beyond its partition, and what it leaves beside its reply.
#pragma once

#include <cstddef>
#include <vector>

#include "dynakv/adapters/lua/lua_engine.h"
#include "dynakv/node/resp/data/scan_cursors.h"
#include "dynakv/node/resp/data/time_source.h"
#include "dynakv/node/resp/pubsub/publication.h"
#include "dynakv/protocol/containers/key_table.h"

namespace dynakv::resp {

/// Of the Lua state while a script runs, and of the script's reply.
inline constexpr std::size_t kScriptBytesMax = std::size_t{64} << 20;

/// What outlives a command on its node.
struct Runtime {
  explicit Runtime(Duration timeout) : script_timeout(timeout) {}

  /// For a script that cannot be suspended. More than two seconds would make its node suspect.
  Duration blocking_script_timeout() const {
    return script_timeout <= seconds(2) ? script_timeout : milliseconds(500);
  }

  /// See NodeOptions::script_timeout.
  Duration script_timeout;
  /// Measures scripts, so that slow ones end a batch. Null in the simulator.
  Now (*clock)() = nullptr;
  TimeSource time;
  LuaEngine lua;
  ScanCursors cursors;
};

/// Shared by the commands of one operation.
struct CallContext {
  Runtime& runtime;
  /// Null in a `crdt` database.
  strong::KeyTable* table = nullptr;
  bool allows_scripts = false;
  bool is_read_only = false;
  bool is_in_script = false;
  /// The command is a blocking one, and alone in its operation.
  bool may_wait = false;
  bool has_waited = false;

  std::vector<Bytes> awaited_keys;
  /// They are sent once the operation's writes are acknowledged.
  std::vector<Publication> publications;
  std::size_t publication_bytes = 0;
  Duration script_time;
};

}  // namespace dynakv::resp
