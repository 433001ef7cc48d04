// ZUNION, ZINTER, ZDIFF and their relatives. A set is an input whose scores are all 1.
#include <algorithm>
#include <cmath>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <utility>

#include "dynakv/node/resp/data/scored.h"

namespace dynakv::resp {
namespace {

enum class Aggregate : std::uint8_t { sum, min, max };

double zero_if_nan(double score) { return std::isnan(score) ? 0 : score; }

double aggregate(Aggregate how, double so_far, double score) {
  if (how == Aggregate::sum) return zero_if_nan(so_far + score);
  return how == Aggregate::min ? std::min(so_far, score) : std::max(so_far, score);
}

struct WeightedInput {
  std::size_t size() const { return container->size(); }
  double score_in(BytesView value) const {
    return weight * (container->type() == DataType::set ? 1 : strong::SortedSet::score_in(value));
  }
  std::optional<double> score(BytesView member) const {
    const auto value = strong::Fields(*container).find(member);
    return value ? std::optional(score_in(*value)) : std::nullopt;
  }
  std::vector<Scored> members() const {
    std::vector<Scored> all;
    strong::Fields(*container).for_each([&](BytesView member, BytesView value) {
      all.push_back({Bytes(member), zero_if_nan(score_in(value))});
      return true;
    });
    return all;
  }

  strong::Container* container = nullptr;
  double weight = 1;
};

class SortedSetAlgebra {
 public:
  explicit SortedSetAlgebra(DataCall& call) : call_(call) {
    const auto own = call.from(stores_ ? 2 : 1);
    const std::int64_t count = integer_argument(own[0]);
    if (count < 1) {
      throw CommandError("ERR at least 1 input key is needed for '" +
                         std::string(call.command.name) + "' command");
    }
    if (std::cmp_greater_equal(count, own.size())) throw CommandError(kSyntaxError);
    for (const BytesView key : own.subspan(1, static_cast<std::size_t>(count))) {
      const bool is_set = call.table().type(key) == DataType::set;
      inputs_.push_back({&call.container(key, is_set ? DataType::set : DataType::sorted_set)});
    }
    for (auto rest = own.subspan(1 + inputs_.size()); !rest.empty();) {
      rest = rest.subspan(take_option(rest));
    }
  }

  void run() {
    if (!is_difference_) std::ranges::stable_sort(inputs_, {}, &WeightedInput::size);
    const bool filters = is_difference_ || call_.command.has(kIntersects);
    std::vector<Scored> result = filters ? filtered() : united();
    if (counts_) return call_.reply.count(result.size());
    std::ranges::sort(result, [](const Scored& a, const Scored& b) {
      return std::tie(a.score, a.member) < std::tie(b.score, b.member);
    });
    stores_ ? store_members(call_, result) : reply_with_members(call_.reply, result, has_scores_);
  }

 private:
  /// Returns the number of its words.
  std::size_t take_option(std::span<const BytesView> words) {
    const bool has_weights = !is_difference_ && !counts_;
    if (has_weights && is_keyword(words[0], "weights") && words.size() > inputs_.size()) {
      for (std::size_t i = 0; i < inputs_.size(); ++i) {
        inputs_[i].weight = score_argument(words[i + 1], "ERR weight value is not a float");
      }
      return 1 + inputs_.size();
    }
    if (has_weights && is_keyword(words[0], "aggregate") && words.size() > 1) {
      how_ = is_keyword(words[1], "min")   ? Aggregate::min
             : is_keyword(words[1], "max") ? Aggregate::max
                                           : Aggregate::sum;
      if (how_ == Aggregate::sum && !is_keyword(words[1], "sum")) throw CommandError(kSyntaxError);
      return 2;
    }
    if (counts_ && is_keyword(words[0], "limit") && words.size() > 1) {
      limit_ = count_argument(words[1], 0, "ERR LIMIT can't be negative");
      return 2;
    }
    if (stores_ || counts_ || !is_keyword(words[0], "withscores")) throw CommandError(kSyntaxError);
    has_scores_ = true;
    return 1;
  }

  std::vector<Scored> united() const {
    std::map<Bytes, double> scores;
    for (const WeightedInput& input : inputs_) {
      for (auto& [member, score] : input.members()) {
        const auto [at, is_new] = scores.try_emplace(std::move(member), score);
        if (!is_new) at->second = aggregate(how_, at->second, score);
      }
    }
    std::vector<Scored> result;
    result.reserve(scores.size());
    while (!scores.empty()) {
      auto node = scores.extract(scores.begin());
      result.push_back({std::move(node.key()), node.mapped()});
    }
    return result;
  }

  /// The members of the first input that are in all others, or in none.
  std::vector<Scored> filtered() const {
    std::vector<Scored> result;
    for (Scored& candidate : inputs_.front().members()) {
      const auto keeps = [&](const WeightedInput& other) {
        const std::optional<double> score = other.score(candidate.member);
        if (score) candidate.score = aggregate(how_, candidate.score, *score);
        return score.has_value() != is_difference_ && !call_.table().records().is_exhausted();
      };
      if (!std::all_of(inputs_.begin() + 1, inputs_.end(), keeps)) continue;
      result.push_back(std::move(candidate));
      if (result.size() == limit_) break;
    }
    return result;
  }

  DataCall& call_;
  const bool stores_ = call_.command.has(kStoresResult);
  const bool counts_ = call_.command.has(kCountsResult);
  const bool is_difference_ = call_.command.has(kSubtracts);
  std::vector<WeightedInput> inputs_;
  Aggregate how_ = Aggregate::sum;
  bool has_scores_ = false;
  /// 0 is none.
  std::size_t limit_ = 0;
};

}  // namespace

void combine_sorted_sets(DataCall& call) { SortedSetAlgebra(call).run(); }

}  // namespace dynakv::resp
