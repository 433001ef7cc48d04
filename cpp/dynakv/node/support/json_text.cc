#include "dynakv/node/support/json_text.h"

namespace dynakv {

std::string json_text(BytesView text) {
  std::string json = "\"";
  for (const char c : text) {
    if (c == '"' || c == '\\') {
      json += '\\';
      json += c;
      continue;
    }
    const std::string shown = printable({&c, 1});
    if (shown.size() > 1) json += '\\';
    json += shown;
  }
  return json + '"';
}

}  // namespace dynakv
