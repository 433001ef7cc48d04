// Commands on the bits of strings. Bit 0 is the highest bit of the first byte.
#include <algorithm>
#include <bit>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "dynakv/node/resp/data/data_commands.h"

namespace dynakv::resp {
namespace {

constexpr const char* kBadBitOffset = "ERR bit offset is not an integer or out of range";
/// Redis's limit; that of a string's size is lower.
constexpr Total kBitCountMax = Total{1} << 32;

/// `width` is the unit of an offset that begins with "#", or 0 if none may.
std::size_t bit_offset(BytesView argument, unsigned width = 0) {
  const bool is_scaled = width != 0 && argument.starts_with('#');
  const Total offset = Total{integer_argument(argument.substr(is_scaled ? 1 : 0), kBadBitOffset)} *
                       (is_scaled ? width : 1);
  if (offset < 0 || offset >= kBitCountMax) throw CommandError(kBadBitOffset);
  return static_cast<std::size_t>(offset);
}

unsigned byte_at(BytesView text, std::size_t index) {
  return index < text.size() ? static_cast<unsigned char>(text[index]) : 0U;
}

bool bit_at(BytesView text, std::size_t offset) {
  return (byte_at(text, offset / 8) & (0x80U >> offset % 8)) != 0;
}

void set_bit(Bytes& text, std::size_t offset, bool is_set) {
  const unsigned mask = 0x80U >> offset % 8;
  const unsigned byte = byte_at(text, offset / 8);
  text[offset / 8] = static_cast<char>(is_set ? byte | mask : byte & ~mask);
}

void make_room_for_bit(const Key& key, Bytes& text, std::size_t offset) {
  key.check_length(offset / 8 + 1);
  text.resize(std::max(text.size(), offset / 8 + 1));
}

/// The bits that a start, an optional end and an optional unit select.
IndexRange bit_range(std::span<const BytesView> words, std::size_t byte_count) {
  if (words.size() > 3) throw CommandError(kSyntaxError);
  const std::int64_t first = words.empty() ? 0 : integer_argument(words[0]);
  const bool is_in_bits = words.size() == 3 && is_keyword(words[2], "bit");
  if (words.size() == 3 && !is_in_bits && !is_keyword(words[2], "byte")) {
    throw CommandError(kSyntaxError);
  }
  const std::size_t unit = is_in_bits ? 1 : 8;
  const std::size_t size = byte_count * 8 / unit;
  const std::int64_t last = words.size() < 2 ? -1 : integer_argument(words[1]);
  // Unlike in a list, an end before the first byte selects that byte.
  const IndexRange range =
      index_range(first, std::max(last, -static_cast<std::int64_t>(size)), size);
  return {range.first * unit, range.end * unit};
}

enum class Overflow : std::uint8_t { wrap, saturate, fail };

struct BitField {
  /// Takes its type and offset.
  BitField(BytesView type, BytesView place) : is_signed(type.starts_with('i')) {
    const std::int64_t bits = type.empty() ? 0 : parse_integer(type.substr(1)).value_or(0);
    if ((!is_signed && !type.starts_with('u')) || bits < 1 || bits > (is_signed ? 64 : 63)) {
      throw CommandError(
          "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported "
          "but i64 is.");
    }
    width = static_cast<unsigned>(bits);
    offset = bit_offset(place, width);
  }

  Total min() const { return is_signed ? -(Total{1} << (width - 1)) : 0; }
  Total max() const { return min() + (Total{1} << width) - 1; }
  Total wrapped(Total value) const { return ((value - min()) & ((Total{1} << width) - 1)) + min(); }
  Total read(BytesView text) const {
    Total value = 0;
    for (unsigned i = 0; i < width; ++i) value = 2 * value + (bit_at(text, offset + i) ? 1 : 0);
    return wrapped(value);
  }
  /// Returns the reply; nothing after an overflow that fails.
  std::optional<Total> apply(Bytes& text) const {
    const Total before = read(text);
    if (!operand) return before;
    // SET takes a negative number for a large one if the field is unsigned.
    Total after = increments  ? before + *operand
                  : is_signed ? Total{*operand}
                              : Total{static_cast<std::uint64_t>(*operand)};
    if (overflow == Overflow::fail && after != wrapped(after)) return std::nullopt;
    after = overflow == Overflow::saturate ? std::clamp(after, min(), max()) : wrapped(after);
    for (unsigned i = 0; i < width; ++i)
      set_bit(text, offset + i, (after >> (width - 1 - i) & 1) != 0);
    return increments ? after : before;
  }

  bool is_signed;
  unsigned width = 0;
  std::size_t offset = 0;
  /// Nothing for GET.
  std::optional<std::int64_t> operand;
  bool increments = false;
  Overflow overflow = Overflow::wrap;
};

Overflow overflow_argument(BytesView word) {
  if (is_keyword(word, "wrap")) return Overflow::wrap;
  if (is_keyword(word, "sat")) return Overflow::saturate;
  if (is_keyword(word, "fail")) return Overflow::fail;
  throw CommandError("ERR Invalid OVERFLOW type specified");
}

std::vector<BitField> bit_fields(std::span<const BytesView> words) {
  std::vector<BitField> fields;
  Overflow overflow = Overflow::wrap;
  while (!words.empty()) {
    const bool increments = is_keyword(words[0], "incrby");
    const bool writes = increments || is_keyword(words[0], "set");
    const std::size_t count = writes                             ? 4
                              : is_keyword(words[0], "get")      ? 3
                              : is_keyword(words[0], "overflow") ? 2
                                                                 : SIZE_MAX;
    if (count > words.size()) throw CommandError(kSyntaxError);
    if (count == 2) {
      overflow = overflow_argument(words[1]);
    } else {
      BitField& field = fields.emplace_back(words[1], words[2]);
      if (writes) field.operand = integer_argument(words[3]);
      field.increments = increments;
      field.overflow = overflow;
    }
    words = words.subspan(count);
  }
  return fields;
}

}  // namespace

void setbit(DataCall& call) {
  const std::size_t offset = bit_offset(call.arguments[2]);
  const BytesView wanted = call.arguments[3];
  if (wanted != "0" && wanted != "1")
    throw CommandError("ERR bit is not an integer or out of range");
  Bytes text = call.key().string().value_or("");
  const bool before = bit_at(text, offset);
  if (before != (wanted == "1") || offset / 8 >= text.size()) {
    make_room_for_bit(call.key(), text, offset);
    set_bit(text, offset, wanted == "1");
    call.key().rewrite(text);
  }
  call.reply.integer(before ? 1 : 0);
}

void getbit(DataCall& call) {
  const std::size_t offset = bit_offset(call.arguments[2]);
  call.reply.integer(bit_at(call.key().string().value_or(""), offset) ? 1 : 0);
}

void bitcount(DataCall& call) {
  const std::optional<Bytes> text = call.key().string();
  if (!text) return call.reply.integer(0);
  const auto bounds = call.from(2);
  if (bounds.size() == 1 || bounds.size() > 3) throw CommandError(kSyntaxError);
  if (!bounds.empty()) {
    const std::int64_t first = integer_argument(bounds[0]);
    if (integer_argument(bounds[1]) < first && first < 0) return call.reply.integer(0);
  }
  const IndexRange bits = bit_range(bounds, text->size());
  std::int64_t count = 0;
  for (std::size_t offset = bits.first; offset < bits.end;) {
    const bool is_whole_byte = offset % 8 == 0 && offset + 8 <= bits.end;
    count += is_whole_byte           ? std::popcount(byte_at(*text, offset / 8))
             : bit_at(*text, offset) ? 1
                                     : 0;
    offset += is_whole_byte ? 8 : 1;
  }
  call.reply.integer(count);
}

void bitpos(DataCall& call) {
  const std::int64_t number = integer_argument(call.arguments[2]);
  if (number != 0 && number != 1) throw CommandError("ERR The bit argument must be 1 or 0.");
  const bool wanted = number == 1;
  const std::optional<Bytes> text = call.key().string();
  if (!text) return call.reply.integer(wanted ? -1 : 0);
  const IndexRange bits = bit_range(call.from(3), text->size());
  for (std::size_t offset = bits.first; offset < bits.end;) {
    if (bit_at(*text, offset) == wanted) return call.reply.count(offset);
    offset += offset % 8 == 0 && byte_at(*text, offset / 8) == (wanted ? 0U : 0xffU) ? 8 : 1;
  }
  // Without an end, the string continues with zeros.
  const bool is_open = !wanted && call.arguments.size() < 5 && bits.size() > 0;
  is_open ? call.reply.count(bits.end) : call.reply.integer(-1);
}

void bitop(DataCall& call) {
  const std::string how = lower_case(call.arguments[1]);
  if (how != "and" && how != "or" && how != "xor" && how != "not") throw CommandError(kSyntaxError);
  if (how == "not" && call.arguments.size() != 4) {
    throw CommandError("ERR BITOP NOT must be called with a single source key.");
  }
  const char operation = how.front();
  Bytes result = call.key(3).string().value_or("");
  if (how == "not") std::ranges::transform(result, result.begin(), std::bit_not<char>());
  for (std::size_t i = 4; i < call.arguments.size() && !call.table().records().is_exhausted();
       ++i) {
    const Bytes operand = call.key(i).string().value_or("");
    result.resize(std::max(result.size(), operand.size()));
    call.table().records().note_work(result.size());
    for (std::size_t at = 0; at < result.size(); ++at) {
      const unsigned a = byte_at(result, at);
      const unsigned b = byte_at(operand, at);
      result[at] = static_cast<char>(operation == 'a' ? a & b : operation == 'o' ? a | b : a ^ b);
    }
  }
  result.empty() ? void(call.key(2).apply({StepKind::clear})) : call.key(2).set_string(result);
  call.reply.count(result.size());
}

/// Also BITFIELD_RO.
void bitfield(DataCall& call) {
  const std::vector<BitField> fields = bit_fields(call.from(2));
  const auto writes = [](const BitField& field) { return field.operand.has_value(); };
  if (!call.command.has(kWrite) && std::ranges::any_of(fields, writes)) {
    throw CommandError("ERR BITFIELD_RO only supports the GET subcommand");
  }
  const Bytes before = call.key().string().value_or("");
  Bytes text = before;
  call.reply.array(fields.size());
  for (const BitField& field : fields) {
    if (writes(field)) make_room_for_bit(call.key(), text, field.offset + field.width - 1);
    const std::optional<Total> value = field.apply(text);
    value ? call.reply.integer(saturated(*value)) : call.reply.null();
  }
  if (text != before) call.key().rewrite(text);
}

}  // namespace dynakv::resp
