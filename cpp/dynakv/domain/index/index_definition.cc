#include "dynakv/domain/index/index_definition.h"

#include <algorithm>
#include <string>
#include <utility>

#include "dynakv/base/text.h"

namespace dynakv {
namespace {

constexpr BytesView kIndexSyntax = "\\,.:|[]";
constexpr BytesView kEscapable = R"( !"#$%&'()*+,-./:;<=>?@[\]^_`{|}~)";

/// The parts between the separators that have no backslash. They keep their backslashes.
std::vector<BytesView> split_unescaped(BytesView text, char separator) {
  std::vector<BytesView> parts;
  std::size_t begin = 0;
  for (std::size_t at = 0; at < text.size(); at += text[at] == '\\' ? 2 : 1) {
    if (text[at] != separator) continue;
    parts.push_back(text.substr(begin, at - begin));
    begin = at + 1;
  }
  parts.push_back(text.substr(begin));
  return parts;
}

Result<Bytes> parse_field_name(BytesView text) {
  Bytes name;
  std::size_t kept = 0;
  for (std::size_t at = 0; at < text.size(); ++at) {
    const bool is_escaped = text[at] == '\\';
    if (is_escaped && (++at == text.size() || kEscapable.find(text[at]) == BytesView::npos)) {
      return fail(ErrorCode::invalid_argument, "a backslash must precede punctuation");
    }
    if (!is_escaped && (text[at] == '[' || text[at] == ']')) {
      return fail(ErrorCode::invalid_argument,
                  "an array stands for all its elements; write items.sku, without brackets");
    }
    const bool is_padding = text[at] == ' ' && !is_escaped;
    if (!is_padding || !name.empty()) name.push_back(text[at]);
    if (!is_padding) kept = name.size();
  }
  name.resize(kept);
  if (name.empty()) return fail(ErrorCode::invalid_argument, "a field's name is empty");
  return name;
}

void append_escaped(BytesView name, Bytes& out) {
  for (std::size_t at = 0; at < name.size(); ++at) {
    const bool is_padding = name[at] == ' ' && (at == 0 || at + 1 == name.size());
    if (is_padding || kIndexSyntax.find(name[at]) != BytesView::npos) out.push_back('\\');
    out.push_back(name[at]);
  }
}

Result<IndexField> parse_field(BytesView text) {
  IndexField field;
  const std::vector<BytesView> parts = split_unescaped(text, ':');
  for (const BytesView step : split_unescaped(parts.front(), '.')) {
    if (!field.path.empty()) field.text.push_back('.');
    std::vector<Bytes>& names = field.path.emplace_back();
    for (const BytesView spelling : split_unescaped(step, '|')) {
      auto name = parse_field_name(spelling);
      if (!name) return fail(name.error());
      if (!names.empty()) field.text.push_back('|');
      append_escaped(names.emplace_back(std::move(*name)), field.text);
    }
  }
  if (field.path.size() > kFieldStepsMax) {
    return fail(ErrorCode::invalid_argument, "a path has at most 8 names");
  }
  if (parts.size() == 1) return field;
  const Bytes cast = parse_field_name(parts.back()).value_or(Bytes());
  if (parts.size() > 2 || (cast != "time" && cast != "decimal")) {
    return fail(ErrorCode::invalid_argument,
                "only :time or :decimal can follow a field; a colon in a name needs a backslash");
  }
  field.cast = cast == "time" ? FieldCast::time : FieldCast::decimal;
  field.text += ":" + cast;
  return field;
}

Result<IndexDefinition> parse_fields(BytesView text) {
  const auto is_control = [](unsigned char byte) { return byte < 0x20 || byte == 0x7f; };
  if (text.size() > kIndexNameBytesMax || !is_utf8(text) || std::ranges::any_of(text, is_control)) {
    return fail(ErrorCode::invalid_argument,
                "use at most 255 bytes of text without control characters");
  }
  IndexDefinition index;
  for (const BytesView part : split_unescaped(text, ',')) {
    auto field = parse_field(part);
    if (!field) return fail(field.error());
    index.name += (index.fields.empty() ? "" : ",") + field->text;
    index.fields.push_back(std::move(*field));
  }
  if (index.fields.size() > kIndexFieldsMax) {
    return fail(ErrorCode::invalid_argument, "an index has at most 4 fields");
  }
  return index;
}

}  // namespace

Result<IndexDefinition> parse_index(BytesView text) {
  auto index = parse_fields(text);
  if (index) return index;
  return fail(ErrorCode::invalid_argument,
              "invalid index '" + printable(text) + "': " + index.error().message);
}

}  // namespace dynakv
