// Commands that walk a `crdt` database, and those that take several operations in a strong one.
//
// A bucket's keys are stored in the order of their tokens, so a SCAN cursor is the upper part of a
// token. It has 53 bits, because some clients keep it in a double.
#include <algorithm>
#include <cmath>
#include <set>
#include <string>
#include <utility>

#include "dynakv/node/resp/connection/handlers.h"
#include "dynakv/node/resp/execution/commands.h"
#include "dynakv/node/resp/execution/data_executor.h"
#include "dynakv/node/resp/glob.h"
#include "dynakv/protocol/storage/store_keys.h"

namespace dynakv::resp {
namespace {

constexpr int kCursorBits = 53;
constexpr std::uint64_t kCursorEnd = std::uint64_t{1} << kCursorBits;
constexpr std::uint32_t kPageKeyCount = 1000;
/// Of one SCAN; pages are empty while they cross other buckets or tombstones.
constexpr int kPagesPerScanMax = 16;
constexpr std::size_t kExactKeyCountMax = 10'000;
constexpr std::size_t kRandomCandidateCount = 16;

std::uint64_t cursor_of_key(BytesView key) {
  return to_number(token_of_key(key)) >> (64 - kCursorBits);
}

Bytes place_of_cursor(BytesView bucket, std::uint64_t cursor) {
  return object_place(bucket, static_cast<Token>(cursor << (64 - kCursorBits)));
}

/// The last cursor whose place is not after this one.
std::uint64_t cursor_before(BytesView bucket, BytesView place) {
  std::uint64_t cursor = 0;
  for (std::uint64_t bit = kCursorEnd >> 1; bit != 0; bit >>= 1) {
    if (place_of_cursor(bucket, cursor | bit) <= place) cursor |= bit;
  }
  return cursor;
}

struct CursorPage {
  std::vector<Bytes> keys;
  /// 0 at the end.
  std::uint64_t next = 0;
};

std::size_t bytes_of_keys(const std::vector<Bytes>& names) {
  std::size_t bytes = 0;
  for (const Bytes& name : names) bytes += name.size();
  return bytes;
}

/// About `filter.count` keys from the cursor on. They may not exist any more.
Task<CursorPage> list_from(const Database& database, std::uint64_t cursor, ScanFilter filter) {
  CursorPage listed;
  if (cursor >= kCursorEnd) co_return listed;
  const std::size_t count = std::min<std::size_t>(filter.count, kPageKeyCount);
  ScanQuestion question{database.bucket(), Bytes(glob_prefix(filter.pattern)),
                        place_of_cursor(database.bucket(), cursor)};
  for (int pages = 1;; ++pages) {
    // One more, because the key at the new cursor belongs to the next call.
    question.count_max =
        static_cast<std::uint32_t>(count - std::min(count, listed.keys.size()) + 1);
    KeyPage page = co_await database.caller().list(question, database.options());
    for (Bytes& key : page.keys) listed.keys.push_back(std::move(key));
    listed.next = page.next.empty() ? 0 : cursor_before(database.bucket(), page.next);
    const bool has_enough = listed.keys.size() >= count || pages >= kPagesPerScanMax;
    if (page.next.empty() || (has_enough && listed.next > cursor)) break;
    question.from = std::move(page.next);
  }
  const Glob glob(filter.pattern);
  std::vector<Bytes> candidates = std::exchange(listed.keys, {});
  const Pacer::Charge charge(database.pacer(), bytes_of_keys(candidates));
  co_await database.pacer().pace();
  for (Bytes& key : candidates) {
    if (listed.next != 0 && cursor_of_key(key) >= listed.next) continue;
    if (glob.matches(key)) listed.keys.push_back(std::move(key));
    co_await database.pacer().pace();
  }
  co_return listed;
}

/// The same, without the keys that a quorum read does not confirm.
Task<CursorPage> scan_from(const Database& database, std::uint64_t cursor, ScanFilter filter) {
  CursorPage listed = co_await list_from(database, cursor, filter);
  CursorPage confirmed{.next = listed.next};
  const Pacer::Charge charge(database.pacer(), 2 * bytes_of_keys(listed.keys));
  const Database::TakeKey confirm = [&](BytesView key, const Key& stored) {
    if (stored.exists() && (filter.type.empty() || is_keyword(filter.type, stored.type_name()))) {
      confirmed.keys.emplace_back(key);
    }
  };
  co_await database.read_each(listed.keys, confirm);
  co_return confirmed;
}

/// After a failover the scan starts again, so it may find a key twice.
Task<> list_strong_keys(Call& call) {
  std::set<Bytes> found;
  std::size_t bytes = 0;
  Pacer::Charge charge(call.pacer());
  const Bytes count = std::to_string(kScanPageCountMax);
  Bytes cursor = "0";
  do {
    const ArgumentViews arguments{"scan", cursor, "match", call.arguments[1], "count", count};
    const Bytes page = co_await ask(call.session, call.database, arguments);
    const ArgumentViews words = bulks_in(page);
    if (words.empty()) throw CommandError("ERR a page of the scan is malformed");
    cursor = words.front();
    for (const BytesView key : std::span(words).subspan(1)) {
      if (found.emplace(key).second) bytes += 2 * kBytesOverhead + key.size();
    }
    if (bytes > 2 * kResponseBytesMax)
      throw CommandError("ERR the reply would exceed 64 MiB; use SCAN");
    charge.set(bytes / 2);
    co_await call.pacer().pace();
  } while (cursor != "0");
  call.reply.array(found.size());
  for (; !found.empty(); found.erase(found.begin())) {
    call.reply.bulk(*found.begin());
    if (call.reply.is_pause_due()) co_await call.pacer().pace();
  }
}

Task<> flush_database(Session& session, const Database& database, bool& has_deleted) {
  if (database.kind() == DatabaseKind::strong) {
    const ArgumentViews arguments{"flushdb"};
    co_await ask(session, database, arguments);
    has_deleted = true;
    co_return;
  }
  const ScanFilter all{.count = kPageKeyCount};
  std::uint64_t cursor = 0;
  do {
    const CursorPage page = co_await list_from(database, cursor, all);
    if (!page.keys.empty()) {
      ArgumentViews arguments = views_of(page.keys);
      arguments.insert(arguments.begin(), "del");
      RespWriter count;
      DataExecutor deletion(database, *find_command("del"), arguments, count);
      co_await deletion.run();
      has_deleted = true;
    }
    cursor = page.next;
  } while (cursor != 0);
}

}  // namespace

Task<> scan(Call& call) {
  const std::uint64_t cursor = cursor_argument(call.arguments[1]);
  const ArgumentViews options = views_of(call.from(2));
  const ScanFilter filter = filter_argument(options, true);
  const CursorPage page = co_await scan_from(call.database, cursor, filter);
  call.reply.array(2);
  call.reply.bulk(std::to_string(page.next));
  call.reply.bulks(page.keys);
}

Task<> keys(Call& call) {
  if (call.database.kind() == DatabaseKind::strong) co_return co_await list_strong_keys(call);
  const ScanFilter filter{.pattern = pattern_argument(call.arguments[1]), .count = kPageKeyCount};
  RespWriter elements;
  elements.bytes_max = kResponseBytesMax;
  Pacer::Charge charge(call.pacer());
  std::size_t count = 0;
  std::uint64_t cursor = 0;
  do {
    const CursorPage page = co_await scan_from(call.database, cursor, filter);
    for (const Bytes& key : page.keys) elements.bulk(key);
    charge.set(elements.bytes.size());
    count += page.keys.size();
    cursor = page.next;
  } while (cursor != 0);
  call.reply.array(count);
  call.reply.bytes += elements.bytes;
}

Task<> randomkey(Call& call) {
  // One key alone would be chosen in proportion to the gap before it.
  const ScanFilter filter{.count = kRandomCandidateCount};
  const std::uint64_t start = 1 + call.random().below(kCursorEnd - 1);
  std::vector<Bytes> candidates;
  bool has_wrapped = false;
  for (std::uint64_t cursor = start; candidates.size() < kRandomCandidateCount;) {
    CursorPage page = co_await scan_from(call.database, cursor, filter);
    for (Bytes& key : page.keys) {
      if (!has_wrapped || cursor_of_key(key) < start) candidates.push_back(std::move(key));
    }
    cursor = page.next;
    if (has_wrapped && (cursor == 0 || cursor >= start)) break;
    has_wrapped = has_wrapped || cursor == 0;
  }
  if (candidates.empty()) {
    call.reply.null();
  } else {
    call.reply.bulk(candidates[call.random().below(candidates.size())]);
  }
}

Task<> dbsize(Call& call) {
  const Database& database = call.database;
  ScanQuestion question{.bucket = database.bucket(), .count_max = kPageKeyCount};
  question.omits_plain = true;
  std::size_t count = 0;
  const Database::TakeKey confirm = [&count](BytesView, const Key& stored) {
    count += stored.exists() ? 1 : 0;
  };
  do {
    KeyPage page = co_await database.caller().list(question, database.options());
    const Pacer::Charge charge(call.pacer(), bytes_of_keys(page.keys));
    count += page.omitted_count;
    co_await database.read_each(page.keys, confirm);
    co_await call.pacer().pace();
    question.from = std::move(page.next);
  } while (!question.from.empty() && count <= kExactKeyCountMax);
  // Tokens are uniform, so the cursor tells which share of the keys was counted.
  const std::uint64_t cursor =
      question.from.empty() ? kCursorEnd : cursor_before(database.bucket(), question.from) + 1;
  const double share = static_cast<double>(cursor) / kCursorEnd;
  call.reply.integer(std::llround(static_cast<double>(count) / share));
}

Task<bool> flush_other_databases(Session& session, const Database& selected) {
  std::vector<Database> databases;
  for (int index = 0; index < kDatabaseCount; ++index) {
    const Database other = selected.other(index);
    if (other.exists() && index != selected.index()) databases.push_back(other);
  }
  bool has_deleted = false;
  try {
    for (const Database& each : databases) co_await flush_database(session, each, has_deleted);
  } catch (const RequestFailed& failed) {
    throw RequestFailed(failed.error, failed.in_doubt || has_deleted);
  }
  co_return has_deleted;
}

Task<> flush(Call& call) {
  if (!are_flush_options(views_of(call.from(1)))) throw CommandError(kSyntaxError);
  bool has_deleted = false;
  if (call.command.has(kAllDatabases))
    has_deleted = co_await flush_other_databases(call.session, call.database);
  try {
    co_await flush_database(call.session, call.database, has_deleted);
  } catch (const RequestFailed& failed) {
    throw RequestFailed(failed.error, failed.in_doubt || has_deleted);
  }
  call.reply.ok();
}

}  // namespace dynakv::resp
