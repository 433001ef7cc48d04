#include "dynakv/adapters/json/json_parser.h"

// RapidJSON 1.1 adds to a null pointer to find that its stack is empty, and never uses the sum.
#ifdef __clang__
#pragma clang attribute push(__attribute__((no_sanitize("pointer-overflow"))), apply_to = function)
#endif
#include <rapidjson/memorystream.h>
#include <rapidjson/reader.h>
#ifdef __clang__
#pragma clang attribute pop
#endif

#include <algorithm>
#include <cstddef>

namespace dynakv {
namespace {

constexpr unsigned kJsonFlags = rapidjson::kParseIterativeFlag | rapidjson::kParseNanAndInfFlag |
                                rapidjson::kParseNumbersAsStringsFlag;
constexpr BytesView kByteOrderMark = "\xef\xbb\xbf";
constexpr std::size_t kUnicodeEscapeBytes = 6;

class JsonRelay : public rapidjson::BaseReaderHandler<rapidjson::UTF8<>, JsonRelay> {
 public:
  using Size = rapidjson::SizeType;

  explicit JsonRelay(JsonEvents& events) : events_(events) { events.reset(); }

  bool Null() { return scalar(JsonScalar::Type::null, {}); }
  bool Bool(bool is_true) {
    return scalar(is_true ? JsonScalar::Type::is_true : JsonScalar::Type::is_false, {});
  }
  bool RawNumber(const char* data, Size size, bool /*is_copy*/) {
    const BytesView text(data, size);
    // The library also lets such words as Inf and NaN.5 pass.
    const char first = text[text.front() == '-' ? 1 : 0];
    const bool is_valid =
        first <= '9' || text == "NaN" || text == "Infinity" || text == "-Infinity";
    return is_valid && scalar(JsonScalar::Type::number, text);
  }
  bool String(const char* data, Size size, bool /*is_copy*/) {
    return scalar(JsonScalar::Type::string, {data, size});
  }
  bool Key(const char* data, Size size, bool /*is_copy*/) {
    events_.name({data, size});
    return true;
  }
  bool StartObject() { return begin(true); }
  bool StartArray() { return begin(false); }
  bool EndObject(Size /*count*/) { return end(); }
  bool EndArray(Size /*count*/) { return end(); }

 private:
  bool scalar(JsonScalar::Type type, BytesView text) {
    events_.scalar({type, text});
    return true;
  }
  bool begin(bool is_object) {
    events_.begin(is_object);
    return ++depth_ <= kJsonDepthMax;
  }
  bool end() {
    events_.end();
    --depth_;
    return true;
  }

  JsonEvents& events_;
  std::size_t depth_ = 0;
};

template <typename Handler>
rapidjson::ParseErrorCode read_json(BytesView text, Handler handler) {
  rapidjson::MemoryStream in(text.data(), text.size());
  const rapidjson::ParseErrorCode code = rapidjson::Reader().Parse<kJsonFlags>(in, handler).Code();
  // The library takes a zero byte for the end.
  return code == rapidjson::kParseErrorNone && in.Tell() != text.size()
             ? rapidjson::kParseErrorDocumentRootNotSingular
             : code;
}

/// Whether the text begins with the escape of a surrogate whose second digit is one of these.
bool begins_with_surrogate(BytesView text, BytesView second_digits) {
  return text.size() >= kUnicodeEscapeBytes &&
         (text.starts_with("\\ud") || text.starts_with("\\uD")) &&
         second_digits.find(text[3]) != BytesView::npos &&
         text.substr(4, 2).find_first_not_of("0123456789abcdefABCDEF") == BytesView::npos;
}

/// Replaces the tokens that are valid JSON, but that the library refuses.
Bytes mended_json(BytesView rest) {
  Bytes mended;
  for (bool is_in_string = false; !rest.empty();) {
    std::size_t length = is_in_string && rest.front() == '\\' ? 2 : 1;
    BytesView replacement;
    if (is_in_string && begins_with_surrogate(rest, "89abAB")) {
      length = kUnicodeEscapeBytes;
      if (!begins_with_surrogate(rest.substr(length), "cdefCDEF")) replacement = "\\uFFFD";
    } else if (!is_in_string) {
      length = std::max<std::size_t>(rest.find_first_not_of("+-.eE0123456789"), 1);
      if (length > 4 && read_json(rest.substr(0, length), rapidjson::BaseReaderHandler<>()) ==
                            rapidjson::kParseErrorNumberTooBig) {
        replacement = "NaN";
      }
    }
    is_in_string = is_in_string != (rest.front() == '"');
    mended += replacement.empty() ? rest.substr(0, length) : replacement;
    rest.remove_prefix(std::min(length, rest.size()));
  }
  return mended;
}

}  // namespace

bool parse_json(BytesView text, JsonEvents& events) {
  if (text.starts_with(kByteOrderMark)) text.remove_prefix(kByteOrderMark.size());
  rapidjson::ParseErrorCode code = read_json(text, JsonRelay(events));
  // One such token must not take the whole record out of its indexes.
  if (code == rapidjson::kParseErrorNumberTooBig ||
      code == rapidjson::kParseErrorStringUnicodeSurrogateInvalid) {
    code = read_json(mended_json(text), JsonRelay(events));
  }
  return code == rapidjson::kParseErrorNone;
}

}  // namespace dynakv
