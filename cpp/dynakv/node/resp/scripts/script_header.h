// What the front end and the owner both need to know of a script before it runs.
#pragma once

#include <cstddef>

#include "dynakv/base/bytes.h"

namespace dynakv::resp {

/// In a command that is sent to an owner, the script is its digest followed by its source.
inline constexpr std::size_t kScriptDigestBytes = 40;
inline constexpr const char* kScriptsAreOff =
    "ERR scripts are turned off on this node, by script_timeout = 0";

/// The optional first line, "#!lua flags=...".
struct ScriptHeader {
  /// Throws if it is invalid.
  explicit ScriptHeader(BytesView source);

  /// The source without that line, but with its line break.
  BytesView body;
  bool is_present = false;
  bool forbids_writes = false;
};

}  // namespace dynakv::resp
