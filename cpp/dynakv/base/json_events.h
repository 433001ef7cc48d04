// What indexes need of a JSON parser. A library provides it (adapters/json).
#pragma once

#include <cstddef>
#include <cstdint>

#include "dynakv/base/bytes.h"

namespace dynakv {

/// Python's own parser ends at about this depth too.
inline constexpr std::size_t kJsonDepthMax = 1024;

struct JsonScalar {
  enum class Type : std::uint8_t { null, is_false, is_true, number, string };

  Type type = Type::null;
  /// A number as it is written, which may be NaN or Infinity; a string without its escapes.
  BytesView text;
};

class JsonEvents {
 public:
  virtual ~JsonEvents() = default;

  /// The text begins, perhaps for a second time.
  virtual void reset() = 0;
  virtual void begin(bool is_object) = 0;
  virtual void end() = 0;
  virtual void name(BytesView name) = 0;
  virtual void scalar(const JsonScalar& scalar) = 0;
};

/// False if the text is not one JSON value within kJsonDepthMax. The events are void then.
using JsonParser = bool (*)(BytesView text, JsonEvents& events);

}  // namespace dynakv
