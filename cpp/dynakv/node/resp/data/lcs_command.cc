// LCS: the longest common subsequence of two strings.
#include <algorithm>
#include <array>
#include <cstdint>
#include <utility>
#include <vector>

#include "dynakv/node/resp/data/data_commands.h"

namespace dynakv::resp {
namespace {

/// Of the product of the two lengths. The shorter one then fits 16 bits.
constexpr std::size_t kLcsCellCountMax = std::size_t{16} << 20;

/// Consecutive bytes that both strings have.
struct CommonRun {
  std::array<std::size_t, 2> starts{};
  std::size_t length = 0;
};

/// The runs of one longest subsequence, the last first.
std::vector<CommonRun> common_runs(BytesView a, BytesView b) {
  const std::size_t width = b.size() + 1;
  std::vector<std::uint16_t> lengths((a.size() + 1) * width);
  for (std::size_t i = 1; i <= a.size(); ++i) {
    for (std::size_t j = 1; j <= b.size(); ++j) {
      const std::size_t at = i * width + j;
      lengths[at] = a[i - 1] == b[j - 1] ? static_cast<std::uint16_t>(lengths[at - width - 1] + 1)
                                         : std::max(lengths[at - width], lengths[at - 1]);
    }
  }
  std::vector<CommonRun> runs;
  for (std::size_t i = a.size(), j = b.size(); i > 0 && j > 0;) {
    if (a[i - 1] != b[j - 1]) {
      --(lengths[(i - 1) * width + j] > lengths[i * width + j - 1] ? i : j);
      continue;
    }
    if (runs.empty() || runs.back().starts != std::array{i, j}) runs.emplace_back();
    runs.back() = {{--i, --j}, runs.back().length + 1};
  }
  return runs;
}

void reply_with_runs(RespWriter& reply, const std::vector<CommonRun>& runs, bool has_lengths) {
  reply.array(runs.size());
  for (const auto& [starts, length] : runs) {
    reply.array(has_lengths ? 3 : 2);
    for (const std::size_t start : starts) {
      reply.array(2);
      reply.count(start);
      reply.count(start + length - 1);
    }
    if (has_lengths) reply.count(length);
  }
}

}  // namespace

void lcs(DataCall& call) {
  for (const std::size_t index : {1, 2}) {
    if (call.key(index).type() > DataType::scalar) {
      throw CommandError("ERR The specified keys must contain string values");
    }
  }
  bool wants_length = false;
  bool wants_runs = false;
  bool wants_run_lengths = false;
  std::int64_t run_length_min = 0;
  const auto words = call.from(3);
  for (std::size_t i = 0; i < words.size(); ++i) {
    if (is_keyword(words[i], "len")) {
      wants_length = true;
    } else if (is_keyword(words[i], "idx")) {
      wants_runs = true;
    } else if (is_keyword(words[i], "withmatchlen")) {
      wants_run_lengths = true;
    } else if (is_keyword(words[i], "minmatchlen") && i + 1 < words.size()) {
      run_length_min = integer_argument(words[++i]);
    } else {
      throw CommandError(kSyntaxError);
    }
  }
  if (wants_length && wants_runs) {
    throw CommandError("ERR If you want both the length and indexes, please just use IDX.");
  }
  const Bytes a = call.key(1).string().value_or("");
  const Bytes b = call.key(2).string().value_or("");
  if (a.size() * b.size() > kLcsCellCountMax) {
    throw CommandError("ERR the product of the lengths of the two strings exceeds 16,777,216");
  }
  call.table().records().note_work(4 * a.size() * b.size());
  std::vector<CommonRun> runs = common_runs(a, b);
  Bytes common;
  for (auto run = runs.rbegin(); run != runs.rend(); ++run)
    common.append(a, run->starts[0], run->length);
  if (wants_length) return call.reply.count(common.size());
  if (!wants_runs) return call.reply.bulk(common);
  std::erase_if(runs,
                [&](const CommonRun& run) { return std::cmp_less(run.length, run_length_min); });
  call.reply.map(2);
  call.reply.bulk("matches");
  reply_with_runs(call.reply, runs, wants_run_lengths);
  call.reply.bulk("len");
  call.reply.count(common.size());
}

}  // namespace dynakv::resp
