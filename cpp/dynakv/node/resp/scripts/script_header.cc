#include "dynakv/node/resp/scripts/script_header.h"

#include <algorithm>

#include "dynakv/node/resp/arguments.h"

namespace dynakv::resp {
namespace {

BytesView take_until(BytesView& text, char separator) {
  const BytesView part = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(text.size(), part.size() + 1));
  return part;
}

}  // namespace

ScriptHeader::ScriptHeader(BytesView source) : body(source), is_present(source.starts_with("#!")) {
  if (!is_present) return;
  if (source.find('\n') == BytesView::npos) throw CommandError("ERR Invalid script shebang");
  BytesView line = take_until(source, '\n');
  body.remove_prefix(line.size());
  if (line.ends_with('\r')) line.remove_suffix(1);
  if (const BytesView engine = take_until(line, ' '); engine != "#!lua") {
    throw CommandError("ERR Unexpected engine in script shebang: " + printable(engine));
  }
  while (!line.empty()) {
    BytesView option = take_until(line, ' ');
    if (!option.empty() && !option.starts_with("flags=")) {
      throw CommandError("ERR Unknown lua shebang option: " + printable(option));
    }
    for (take_until(option, '='); !option.empty();) {
      const BytesView flag = take_until(option, ',');
      forbids_writes = forbids_writes || flag == "no-writes";
      if (flag != "no-writes" && flag != "allow-oom" && flag != "allow-stale" &&
          flag != "no-cluster" && flag != "allow-cross-slot-keys") {
        throw CommandError("ERR Unexpected flag in script shebang: " + printable(flag));
      }
    }
  }
}

}  // namespace dynakv::resp
