// The linearizability checker, on histories with known verdicts and against a brute-force search.
#include "dynakv/sim/linearizability/linearizability.h"

#include <gtest/gtest.h>

#include "dynakv/base/random.h"
#include "dynakv/sim/linearizability/models.h"

namespace dynakv::linearizability {
namespace {

using Verb = RegisterModel::Verb;
using Value = RegisterModel::State;
using Time = std::optional<std::int64_t>;
constexpr std::nullopt_t kInDoubt = std::nullopt;
constexpr std::nullopt_t kAbsent = std::nullopt;

Operation<RegisterModel> read_of(Value value, std::int64_t called, Time returned) {
  return {"k", 0, {}, called, returned, {std::move(value)}};
}
Operation<RegisterModel> write_of(Value value, std::int64_t called, Time returned) {
  return {"k", 1, {Verb::write, std::move(value)}, called, returned};
}
Operation<RegisterModel> swap_of(Value expected, Value value, bool has_matched, std::int64_t called,
                                 Time returned) {
  return {"k",    2,        {Verb::compare_and_set, std::move(value), std::move(expected)},
          called, returned, {{}, has_matched}};
}
Operation<CounterModel> add_of(std::int64_t amount, std::int64_t sum, std::int64_t called,
                               Time returned) {
  return {"k", 0, amount, called, returned, sum};
}

template <typename Model>
struct KnownHistory {
  const char* name;
  History<Model> history;
};

template <typename Model>
void expect_verdict(Verdict verdict, const std::vector<KnownHistory<Model>>& histories) {
  for (const auto& [name, history] : histories) {
    const Finding finding = check(history);
    EXPECT_EQ(finding.verdict, verdict) << name << ": " << finding.explanation;
    EXPECT_EQ(finding.explanation.empty(), verdict == Verdict::linearizable) << name;
  }
}

TEST(Linearizability, AcceptsCorrectRegisters) {
  expect_verdict<RegisterModel>(
      Verdict::linearizable,
      {{"empty", {}},
       {"reads on both sides of a write",
        {write_of("a", 0, 9), read_of(kAbsent, 1, 2), read_of("a", 3, 4)}},
       {"the earlier call takes effect later",
        {write_of("a", 0, 9), write_of("b", 1, 2), read_of("b", 3, 4), read_of("a", 10, 11)}},
       {"equal times are concurrent", {write_of("a", 0, 1), read_of(kAbsent, 1, 2)}},
       {"a delete", {write_of("a", 0, 1), write_of(kAbsent, 2, 3), read_of(kAbsent, 4, 5)}},
       {"one of two swaps wins",
        {swap_of(kAbsent, "a", false, 0, 3), swap_of(kAbsent, "b", true, 1, 2)}},
       {"in doubt, and never applied", {write_of("a", 0, kInDoubt), read_of(kAbsent, 8, 9)}},
       {"in doubt, and applied after later writes",
        {write_of("a", 0, kInDoubt), write_of("b", 1, 2), read_of("b", 3, 4), read_of("a", 5, 6)}},
       {"two in doubt, in the reverse order of their calls",
        {swap_of("a", "b", false, 0, kInDoubt), write_of("a", 1, kInDoubt), read_of("b", 2, 3)}}});
}

TEST(Linearizability, RejectsWrongRegisters) {
  expect_verdict<RegisterModel>(
      Verdict::violated,
      {{"a stale read", {write_of("a", 0, 1), read_of(kAbsent, 2, 3)}},
       {"a value that no client wrote", {write_of("a", 0, 9), read_of("b", 1, 2)}},
       {"a read goes back", {write_of("a", 0, 9), read_of("a", 1, 2), read_of(kAbsent, 3, 4)}},
       {"a deleted value returns",
        {write_of("a", 0, 1), write_of(kAbsent, 2, 3), read_of("a", 4, 5)}},
       {"two swaps win", {swap_of(kAbsent, "a", true, 0, 3), swap_of(kAbsent, "b", true, 1, 2)}},
       {"a swap fails without a reason", {write_of("a", 0, 1), swap_of("a", "b", false, 2, 3)}},
       {"in doubt, and applied before its call", {read_of("a", 0, 1), write_of("a", 2, kInDoubt)}},
       {"in doubt, and applied twice",
        {write_of("a", 0, kInDoubt), read_of("a", 1, 2), write_of("b", 3, 4), read_of("a", 5, 6)}},
       {"in doubt, applied, and undone",
        {write_of("a", 0, kInDoubt), read_of("a", 1, 2), read_of(kAbsent, 3, 4)}}});
}

TEST(Linearizability, JudgesCounters) {
  expect_verdict<CounterModel>(
      Verdict::linearizable,
      {{"concurrent", {add_of(1, 3, 0, 5), add_of(2, 2, 1, 4), add_of(0, 2, 2, 3)}},
       {"a subset in doubt",
        {add_of(1, 0, 0, kInDoubt), add_of(2, 0, 0, kInDoubt), add_of(4, 0, 0, kInDoubt),
         add_of(0, 5, 1, 2)}}});
  expect_verdict<CounterModel>(
      Verdict::violated, {{"one sum twice", {add_of(1, 1, 0, 5), add_of(1, 1, 1, 4)}},
                          {"a lost increment", {add_of(1, 1, 0, 1), add_of(0, 0, 2, 3)}},
                          {"counted twice", {add_of(1, 0, 0, kInDoubt), add_of(0, 2, 1, 2)}}});
}

TEST(Linearizability, ChecksEachKeyByItself) {
  History<CounterModel> history{add_of(1, 1, 0, 1), add_of(1, 1, 2, 3), add_of(1, 2, 4, 5)};
  history[1].key = history[2].key = "other";
  EXPECT_EQ(check(history).verdict, Verdict::linearizable);
  history[2].output = 3;
  EXPECT_TRUE(check(history).explanation.starts_with("the history of \"other\""));
}

TEST(Linearizability, ExplainsAViolation) {
  const History<RegisterModel> history{write_of("a", 0, kInDoubt), swap_of("a", "b", true, 1, 2),
                                       read_of("a", 3, 4)};
  EXPECT_EQ(check(history).explanation,
            "the history of \"k\" (3 operations) is not linearizable.\n"
            "The longest valid order has 2 and ends with:\n"
            "  client 1 [0, in doubt] write \"a\"\n"
            "  client 2 [1, 2] write \"b\" if \"a\" -> ok\n"
            "One of these must come next, but none fits the state \"b\":\n"
            "  client 0 [3, 4] read -> \"a\", expected \"b\"");
}

TEST(Linearizability, ABoundedSearchIsUndecidedAndNeverHidesAViolation) {
  // No subset of even amounts has an odd sum, but the search must try them all.
  History<CounterModel> history{add_of(0, 1, 1, 2)};
  for (int i = 1; i <= 10; ++i) history.push_back(add_of(std::int64_t{1} << i, 0, 0, kInDoubt));
  EXPECT_EQ(check(history).verdict, Verdict::violated);
  EXPECT_EQ(check(history, 100).verdict, Verdict::undecided);
  EXPECT_EQ(check(history, 100).explanation,
            "the history of \"k\" (11 operations) is undecided after 100 steps");
  history.push_back(add_of(0, 1, 1, 2));
  history.back().key = "later key";
  EXPECT_EQ(check(history, 100).verdict, Verdict::violated);
}

RegisterModel::Input draw_input(RegisterModel, Random& random) {
  const auto draw_value = [&random] {
    const std::uint64_t number = random.below(3);
    return number == 0 ? Value() : std::to_string(number);
  };
  const auto verb = static_cast<Verb>(random.below(3));
  if (verb == Verb::read) return {};
  return {verb, draw_value(), verb == Verb::write ? Value() : draw_value()};
}

std::int64_t draw_input(CounterModel, Random& random) { return random.between(-1, 2); }

/// A linearizable history: the n-th operation takes effect at the time n, unless it is lost.
template <typename Model>
History<Model> draw_history(Random& random, int count, std::int64_t spread,
                            std::uint64_t one_in_doubt_of) {
  History<Model> history;
  typename Model::State state{};
  for (int at = 0; at < count; ++at) {
    Operation<Model> operation{"k", at, draw_input(Model(), random)};
    operation.called = at - random.between(0, spread);
    if (!random.chance(1, one_in_doubt_of)) operation.returned = at + random.between(0, spread);
    if (operation.returned || random.chance(1, 2)) {
      operation.output = Model::apply(state, operation.input);
    }
    history.push_back(operation);
  }
  random.shuffle(history);
  return history;
}

/// The definition: tries every order that respects real time, and ends when only doubt is left.
template <typename Model>
bool has_linearization(const History<Model>& left, const typename Model::State& state) {
  if (std::ranges::none_of(left, [](const auto& each) { return each.returned.has_value(); })) {
    return true;
  }
  for (std::size_t i = 0; i < left.size(); ++i) {
    const auto precedes = [&](const auto& other) {
      return other.returned && *other.returned < left[i].called;
    };
    typename Model::State after = state;
    const bool fits = Model::apply(after, left[i].input) == left[i].output || !left[i].returned;
    if (!fits || std::ranges::any_of(left, precedes)) continue;
    History<Model> rest = left;
    rest.erase(rest.begin() + static_cast<std::ptrdiff_t>(i));
    if (has_linearization(rest, after)) return true;
  }
  return false;
}

template <typename Model>
class LinearizabilityOf : public ::testing::Test {};
using Models = ::testing::Types<RegisterModel, CounterModel>;
TYPED_TEST_SUITE(LinearizabilityOf, Models);

TYPED_TEST(LinearizabilityOf, RandomHistoriesAgreesWithBruteForce) {
  constexpr int kSeedCount = 4000;
  int violated_count = 0;
  for (int seed = 0; seed < kSeedCount; ++seed) {
    Random random(static_cast<std::uint64_t>(seed));
    const auto count = static_cast<int>(random.between(2, 8));
    const std::int64_t spread = random.between(0, 3);
    History<TypeParam> history = draw_history<TypeParam>(random, count, spread, 3);
    for (std::uint64_t changes = random.below(5); changes > 0; --changes) {
      Operation<TypeParam>& changed = history[random.below(history.size())];
      typename TypeParam::State other{};
      TypeParam::apply(other, draw_input(TypeParam(), random));
      if (random.chance(1, 2)) changed.input = draw_input(TypeParam(), random);
      changed.output = TypeParam::apply(other, changed.input);
    }
    const bool is_valid = has_linearization(history, {});
    ASSERT_EQ(check(history).verdict, is_valid ? Verdict::linearizable : Verdict::violated)
        << "seed " << seed << "; replay: dynakv_sim_tests --gtest_filter='*BruteForce'";
    violated_count += is_valid ? 0 : 1;
  }
  EXPECT_GT(violated_count, kSeedCount / 8);
  EXPECT_LT(violated_count, kSeedCount * 7 / 8);
}

TYPED_TEST(LinearizabilityOf, ALongHistoryIsDecidedWithinTheDefaultBound) {
  Random random(1);
  const Finding finding = check(draw_history<TypeParam>(random, 5000, 4, 200));
  EXPECT_EQ(finding.verdict, Verdict::linearizable) << finding.explanation;
}

TEST(Linearizability, FindsALateViolationBehindManyIncrementsInDoubt) {
  History<CounterModel> history;
  for (std::int64_t i = 1; i <= 1000; ++i) {
    history.push_back(add_of(1, i, 2 * i, i % 20 == 1 ? Time() : 2 * i + 1));
  }
  EXPECT_EQ(check(history).verdict, Verdict::linearizable);
  history.push_back(add_of(0, 999, 3000, 3001));
  EXPECT_EQ(check(history).verdict, Verdict::violated);
}

}  // namespace
}  // namespace dynakv::linearizability
