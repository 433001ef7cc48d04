#include "dynakv/node/support/json_text.h"

namespace dynakv {

std::string as_ascii(BytesView text) {
  std::string shown;
  for (const char c : text) shown += c == '\\' ? std::string(1, c) : printable({&c, 1});
  return shown;
}

std::string json_text(BytesView text) {
  std::string json = "\"";
  for (const char c : as_ascii(text)) {
    if (c == '"' || c == '\\') json += '\\';
    json += c;
  }
  return json + '"';
}

}  // namespace dynakv
