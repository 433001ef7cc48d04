// Commands on all keys of a strong database, and those that describe how a key is stored.
#include <algorithm>
#include <iterator>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "dynakv/node/resp/data/data_commands.h"
#include "dynakv/node/resp/glob.h"
#include "dynakv/protocol/storage/store_keys.h"

namespace dynakv::resp {
namespace {

/// Up to this many keys, DBSIZE and RANDOMKEY look at all.
constexpr std::size_t kFewKeyCount = 256;
constexpr std::size_t kRandomKeyWindow = 16;
/// RANDOMKEY draws from this many consecutive keys, which bounds the chance of any one key.
constexpr std::size_t kRandomKeyCandidates = 64;
/// Redis's defaults for its compact encodings.
constexpr std::size_t kListpackCountMax = 128;
constexpr std::size_t kIntsetCountMax = 512;
constexpr std::size_t kListpackElementBytesMax = 64;
constexpr std::size_t kEmbeddedStringBytesMax = 44;

/// The keys that a filter selects, page by page.
class KeyFilter {
 public:
  KeyFilter(strong::KeyTable& table, const ScanFilter& filter)
      : table_(table),
        filter_(filter),
        glob_(filter.pattern),
        prefix_(glob_prefix(filter.pattern)) {}

  /// Returns where the next page begins; nothing after the last.
  Bytes read_page(BytesView from, RespWriter& reply) {
    std::size_t left = filter_.count;
    std::size_t bytes = 0;
    return table_.scan({Bytes(std::max(from, prefix_)), end_of_prefix(prefix_)}, kScanPageCountMax,
                       [&](BytesView key, DataType type) {
                         table_.records().note_work(key.size() * (1 + filter_.pattern.size() / 64));
                         if (glob_.matches(key) && (filter_.type.empty() ||
                                                    is_keyword(filter_.type, name_of_type(type)))) {
                           reply.bulk(key);
                           ++found_count;
                         }
                         bytes += key.size();
                         return --left > 0 && bytes < kScanPageBytes;
                       });
  }

  std::size_t found_count = 0;

 private:
  strong::KeyTable& table_;
  const ScanFilter filter_;
  const Glob glob_;
  const BytesView prefix_;
};

std::vector<Bytes> first_keys(strong::KeyTable& table, strong::NameRange range, std::size_t count) {
  std::vector<Bytes> found;
  while (!table.records().is_exhausted()) {
    Bytes next = table.scan(range, kScanPageCountMax, [&](BytesView key, DataType) {
      found.emplace_back(key);
      return found.size() < count;
    });
    if (next.empty() || found.size() == count) break;
    (range.is_reversed ? range.last : range.first) = std::move(next);
  }
  return found;
}

/// Descends the keys as a trie: takes a random branch for as long as many keys remain.
std::vector<Bytes> random_neighbours(strong::KeyTable& table, Random& random) {
  for (Bytes prefix;;) {
    const strong::NameRange range{prefix, end_of_prefix(prefix)};
    const std::size_t window = prefix.empty() ? kFewKeyCount : kRandomKeyWindow;
    std::vector<Bytes> keys = first_keys(table, range, window);
    const std::vector<Bytes> last = first_keys(table, {range.first, range.last, true}, 1);
    if (keys.size() < window || last.empty()) return keys;
    const auto [low, high] = std::ranges::mismatch(keys.front(), last.front());
    const std::int64_t lowest = low == keys.front().end() ? 0 : static_cast<unsigned char>(*low);
    prefix.assign(last.front().begin(), high);
    prefix += static_cast<char>(random.between(lowest, static_cast<unsigned char>(*high)));
    const std::vector<Bytes> branch = first_keys(table, {prefix, range.last}, 1);
    if (branch.empty()) return keys;
    prefix = branch.front().substr(0, prefix.size());
  }
}

/// A branch with one key is taken as often as one with thousands, so its neighbours are added.
std::vector<Bytes> random_candidates(strong::KeyTable& table, Random& random) {
  std::vector<Bytes> keys = random_neighbours(table, random);
  if (keys.empty() ||
      keys.size() >= std::min<std::uint64_t>(kRandomKeyCandidates, table.key_count()))
    return keys;
  const Bytes start = keys[random.below(keys.size())];
  keys = first_keys(table, {start, {}}, kRandomKeyCandidates);
  if (keys.size() == kRandomKeyCandidates) return keys;
  std::ranges::move(first_keys(table, {{}, start}, kRandomKeyCandidates - keys.size()),
                    std::back_inserter(keys));
  return keys;
}

/// The one that Redis would choose for the key's present content.
BytesView encoding_of(const Key& key) {
  const DataType type = key.type();
  if (type == DataType::list) return "quicklist";
  if (type == DataType::stream) return "stream";
  if (type == DataType::scalar) {
    const Bytes text = key.string().value_or("");
    return parse_integer(text) ? "int" : text.size() <= kEmbeddedStringBytesMax ? "embstr" : "raw";
  }
  const bool is_set = type == DataType::set;
  const auto fits = [is_set](const auto& element) {
    if (is_set) return parse_integer(element.first).has_value();
    return std::max(element.first.size(), element.second.size()) <= kListpackElementBytesMax;
  };
  if (key.size(type) <= (type == DataType::sorted_set ? kListpackCountMax : kIntsetCountMax) &&
      std::ranges::all_of(key.elements(type), fits)) {
    return is_set ? "intset" : "listpack";
  }
  return type == DataType::sorted_set ? "skiplist" : "hashtable";
}

CommandError unsupported_subcommand(const DataCall& call) {
  return CommandError("ERR unknown subcommand '" + printable(call.arguments[1]) +
                      "'; DynaKV does not support it for '" + std::string(call.command.name) + "'");
}

}  // namespace

void scan_keys(DataCall& call) {
  const std::uint64_t cursor = cursor_argument(call.arguments[1]);
  KeyFilter filter(call.table(), filter_argument(call.from(2), true));
  ScanCursors& cursors = call.context->runtime.cursors;
  RespWriter keys;
  const std::uint64_t next = cursors.add(filter.read_page(Bytes(cursors.find(cursor)), keys));
  call.reply.array(2);
  call.reply.bulk(std::to_string(next));
  call.reply.array(filter.found_count);
  call.reply.append(keys.bytes);
}

void list_keys(DataCall& call) {
  KeyFilter filter(call.table(),
                   {.pattern = pattern_argument(call.arguments[1]), .count = SIZE_MAX});
  const std::size_t start = call.reply.bytes.size();
  Bytes next;
  do {
    next = filter.read_page(next, call.reply);
  } while (!next.empty() && !call.table().records().is_exhausted());
  call.reply.enclose(start, filter.found_count);
}

void random_key(DataCall& call) {
  Random random(call.seed);
  std::vector<Bytes> keys;
  if (call.table().key_count() > 0) keys = random_candidates(call.table(), random);
  keys.empty() ? call.reply.null() : call.reply.bulk(keys[random.below(keys.size())]);
}

void count_keys(DataCall& call) {
  strong::KeyTable& table = call.table();
  // The scan deletes those that have expired.
  if (table.key_count() > 0 && table.key_count() <= kFewKeyCount) {
    table.scan({}, kScanPageCountMax, [](BytesView, DataType) { return true; });
  }
  call.reply.count(table.key_count());
}

/// FLUSHDB, and FLUSHALL where it can reach only one database.
void flush_keys(DataCall& call) {
  if (!are_flush_options(call.from(1))) throw CommandError(kSyntaxError);
  call.table().flush();
  call.reply.ok();
}

void describe_object(DataCall& call) {
  const std::string asked = lower_case(call.arguments[1]);
  if (asked != "encoding" && asked != "refcount" && asked != "idletime" && asked != "freq") {
    throw unsupported_subcommand(call);
  }
  if (call.arguments.size() != 3) throw arity_error("object|" + asked);
  if (!call.key(2).exists()) return call.reply.null();
  if (asked == "encoding") return call.reply.bulk(encoding_of(call.key(2)));
  if (asked == "freq") {
    throw CommandError(
        "ERR An LFU maxmemory policy is not selected, access frequency not tracked.");
  }
  call.reply.integer(asked == "refcount" ? 1 : 0);
}

void memory_usage(DataCall& call) {
  if (!is_keyword(call.arguments[1], "usage")) throw unsupported_subcommand(call);
  if (call.arguments.size() < 3 || call.arguments.size() > 5) throw arity_error("memory|usage");
  if (!call.key(2).exists()) return call.reply.null();
  call.reply.count(call.table().stored_bytes(call.arguments[2]));
}

/// For WATCH: for each key, "+" or "-" for whether it exists, and its sortable() stamp.
void key_versions(DataCall& call) {
  call.reply.array(call.from(1).size());
  for (const BytesView key : call.from(1)) {
    const strong::KeyVersion version = call.table().version(key);
    call.reply.bulk((version.exists ? "+" : "-") + strong::sortable(version.stamp));
  }
}

}  // namespace dynakv::resp
