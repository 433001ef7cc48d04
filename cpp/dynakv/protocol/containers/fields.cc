#include "dynakv/protocol/containers/fields.h"

#include <vector>

#include "dynakv/base/hash.h"

namespace dynakv::strong {
namespace {

constexpr char kFieldTag = 'f';
constexpr BytesView kFieldsEnd = "g";
constexpr std::size_t kFieldPrefixBytes = 9;
constexpr int kFieldCursorShift = 11;
/// One element alone would be drawn in proportion to the gap before it.
constexpr std::size_t kDrawCandidateCount = 12;

Bytes place_of_hash(std::uint64_t hash) { return kFieldTag + sortable(hash); }

Bytes field_record(BytesView name) { return place_of_hash(hash64(name)) + short_name(name); }

}  // namespace

NameRange field_names() { return {Bytes(1, kFieldTag), Bytes(kFieldsEnd)}; }

std::pair<BytesView, BytesView> split_field(BytesView record, BytesView stored) {
  const BytesView name = record.substr(std::min(record.size(), kFieldPrefixBytes));
  if (name.size() <= kElementNameBytesMax) return {name, stored};
  ByteReader in(stored);
  const BytesView whole = in.string();
  return {whole, in.raw(in.left())};
}

Bytes short_name(BytesView name) {
  if (name.size() <= kElementNameBytesMax) return Bytes(name);
  const Hash128 digest = hash128(name);
  return Bytes(name.substr(0, kElementNameBytesMax)) + sortable(digest.high) + sortable(digest.low);
}

std::optional<BytesView> Fields::find(BytesView name) const {
  const Bytes record = field_record(name);
  const std::optional<BytesView> stored = container_.get(record);
  if (!stored) return std::nullopt;
  const auto [found, value] = split_field(record, *stored);
  return found == name ? std::optional(value) : std::nullopt;
}

Result<bool> Fields::put(BytesView name, BytesView value) const {
  const Bytes record = field_record(name);
  Bytes with_name;
  if (name.size() > kElementNameBytesMax) {
    const std::optional<BytesView> stored = container_.get(record);
    if (stored && split_field(record, *stored).first != name) {
      return fail(ErrorCode::invalid_argument, "the key has another element with the same digest");
    }
    ByteWriter(with_name).string(name);
    value = with_name.append(value);
  }
  const bool is_new = container_.put(record, value);
  if (is_new) ++container_.change_header().count;
  return is_new;
}

bool Fields::erase(BytesView name) const {
  if (name.size() > kElementNameBytesMax && !find(name)) return false;
  if (!container_.erase(field_record(name))) return false;
  container_.uncount(1);
  return true;
}

void Fields::for_each(const Visitor& visit) const { scan(0, visit); }

std::uint64_t Fields::scan(std::uint64_t cursor, const Visitor& visit) const {
  if (cursor > UINT64_MAX >> kFieldCursorShift) return 0;
  std::uint64_t next = 0;
  bool goes_on = true;
  container_.scan({place_of_hash(cursor << kFieldCursorShift), Bytes(kFieldsEnd)},
                  [&](BytesView record, BytesView stored) {
                    const std::uint64_t own = from_sortable(record.substr(1)) >> kFieldCursorShift;
                    if (!goes_on && own != cursor) {
                      next = own;
                      return false;
                    }
                    cursor = own;
                    const auto [name, value] = split_field(record, stored);
                    goes_on = visit(name, value) && goes_on;
                    return true;
                  });
  return next;
}

std::pair<Bytes, Bytes> Fields::draw(Random& random) const {
  std::pair<Bytes, Bytes> drawn;
  std::size_t seen = 0;
  const Visitor consider = [&](BytesView record, BytesView stored) {
    if (random.below(++seen) == 0) drawn = split_field(record, stored);
    return seen < kDrawCandidateCount;
  };
  const Bytes start = place_of_hash(random.next());
  container_.scan({start, Bytes(kFieldsEnd)}, consider);
  if (seen < kDrawCandidateCount) container_.scan({Bytes(1, kFieldTag), start}, consider);
  return drawn;
}

}  // namespace dynakv::strong
