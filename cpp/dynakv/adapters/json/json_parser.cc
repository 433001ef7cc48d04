#include "dynakv/adapters/json/json_parser.h"

#include <rapidjson/memorystream.h>
#include <rapidjson/reader.h>

#include <algorithm>
#include <cstddef>

namespace dynakv {
namespace {

constexpr unsigned kJsonFlags = rapidjson::kParseIterativeFlag | rapidjson::kParseNanAndInfFlag |
                                rapidjson::kParseNumbersAsStringsFlag;
constexpr BytesView kByteOrderMark = "\xef\xbb\xbf";
/// A text is parsed again after each token that is replaced, until this much has been read.
constexpr std::size_t kReparsedBytesMax = std::size_t{16} << 20U;

class JsonRelay : public rapidjson::BaseReaderHandler<rapidjson::UTF8<>, JsonRelay> {
 public:
  using Size = rapidjson::SizeType;

  explicit JsonRelay(JsonEvents& events) : events_(events) {}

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

}  // namespace

bool parse_json(BytesView text, JsonEvents& events) {
  if (text.starts_with(kByteOrderMark)) text.remove_prefix(kByteOrderMark.size());
  Bytes mended;
  for (std::size_t reparsed = 0; reparsed <= kReparsedBytesMax;) {
    events.reset();
    JsonRelay relay(events);
    rapidjson::MemoryStream in(text.data(), text.size());
    const rapidjson::ParseResult result = rapidjson::Reader().Parse<kJsonFlags>(in, relay);
    // The library takes a zero byte for the end.
    if (!result.IsError()) return in.Tell() == text.size();
    const bool is_large = result.Code() == rapidjson::kParseErrorNumberTooBig;
    if (!is_large && result.Code() != rapidjson::kParseErrorStringUnicodeSurrogateInvalid) break;

    // Valid JSON that the library refuses must not take the whole record out of its indexes.
    if (mended.empty()) mended = text;
    const std::size_t at = result.Offset();
    const std::size_t end = is_large ? mended.find_first_not_of("+-.eE0123456789", at) : at + 6;
    mended.replace(at, end - at, is_large ? "NaN" : "\\uFFFD");
    text = mended;
    reparsed += text.size();
  }
  return false;
}

}  // namespace dynakv
