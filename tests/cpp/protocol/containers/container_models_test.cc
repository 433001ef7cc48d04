// Random operations on each type of container give the results of a standard container.
#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "dynakv/domain/strong/partition_name.h"
#include "dynakv/protocol/containers/list.h"
#include "dynakv/protocol/containers/sorted_set.h"
#include "dynakv/protocol/containers/stream.h"
#include "tests/cpp/support/seeds.h"
#include "tests/cpp/support/strong_table.h"

namespace dynakv::strong {
namespace {

/// One of 50, on both sides of the length at which a name is shortened.
Bytes drawn_element(Random& random) {
  const std::uint64_t number = random.below(50);
  const std::size_t size = number % 5 == 0 ? kElementNameBytesMax - 2 + number / 10 : number;
  return std::to_string(number) + Bytes(size, 'x');
}

/// Bounds within a sequence of this size.
std::pair<std::size_t, std::size_t> drawn_span(Random& random, std::size_t size) {
  const std::size_t first = random.below(size + 1);
  return {first, first + random.below(size - first + 1)};
}

struct ListModel {
  static constexpr DataType kType = DataType::list;

  void change(Container& container, Random& random) {
    const List list(container);
    const bool at_head = random.chance(1, 2);
    const ListEnd end = at_head ? ListEnd::head : ListEnd::tail;
    const Bytes element = drawn_element(random);
    const auto [first, last] = drawn_span(random, model.size());
    const auto at = [this](std::size_t index) {
      return model.begin() + static_cast<std::ptrdiff_t>(index);
    };
    const std::uint64_t choice = model.empty() ? 20 : random.below(40);
    if (choice == 0) {
      list.trim(first, last);
      model = {at(first), at(last)};
    } else if (choice == 1) {
      const std::vector<Bytes> added(random.below(4), element);
      list.replace(first, last, added);
      model.erase(at(first), at(last));
      for (const Bytes& each : added) model.insert(at(first), each);
    } else if (choice < 5 && first < model.size()) {
      EXPECT_EQ(list.at(first), model[first]);
      list.set(first, model[first] = element);
    } else if (choice < 12) {
      EXPECT_EQ(list.pop(end), at_head ? model.front() : model.back());
      at_head ? model.pop_front() : model.pop_back();
    } else {
      list.push(end, element);
      at_head ? model.push_front(element) : model.push_back(element);
    }
  }
  void compare(Container& container, Random& random) const {
    for (const auto& [first, last] : {drawn_span(random, model.size()), {0, model.size()}}) {
      std::size_t count = 0;
      List(container).walk(first, last, random.chance(1, 2) ? ListEnd::head : ListEnd::tail,
                           [&](std::size_t index, BytesView element) {
                             ++count;
                             return element == model.at(index);
                           });
      EXPECT_EQ(count, last - first);
    }
  }

  std::deque<Bytes> model;
};

struct FieldsModel {
  static constexpr DataType kType = DataType::map;

  void change(Container& container, Random& random) {
    const Bytes name = drawn_element(random);
    if (random.chance(1, 2)) {
      EXPECT_EQ(Fields(container).erase(name), model.erase(name) == 1);
      return;
    }
    const Bytes value = drawn_element(random);
    EXPECT_EQ(Fields(container).put(name, value).value(),
              model.insert_or_assign(name, value).second);
  }
  void compare(Container& container, Random& random) const {
    const Fields fields(container);
    std::map<Bytes, Bytes> found;
    std::uint64_t cursor = 0;
    do {
      cursor = fields.scan(cursor, [&](BytesView name, BytesView value) {
        EXPECT_TRUE(found.emplace(name, value).second);
        return random.chance(9, 10);
      });
    } while (cursor != 0);
    EXPECT_TRUE(found == model);
    const Bytes name = drawn_element(random);
    EXPECT_EQ(fields.find(name).has_value(), model.contains(name));
    EXPECT_TRUE(model.empty() || model.contains(fields.draw(random).first));
  }

  std::map<Bytes, Bytes> model;
};

struct SortedSetModel {
  static constexpr DataType kType = DataType::sorted_set;

  std::vector<std::pair<double, Bytes>> in_order() const {
    std::set<std::pair<double, Bytes>> ordered;
    for (const auto& [member, score] : model) ordered.emplace(score, member);
    return {ordered.begin(), ordered.end()};
  }
  void trim(const SortedSet& set, Random& random) {
    if (random.chance(1, 2)) {
      const auto [first, end] = drawn_span(random, model.size());
      const auto ordered = in_order();
      for (std::size_t rank = first; rank < end; ++rank) model.erase(ordered[rank].second);
      EXPECT_EQ(set.erase_ranks(first, end), end - first);
      return;
    }
    const auto min = static_cast<double>(random.between(-5, 4));
    const auto max = static_cast<double>(random.between(-4, 5));
    const auto is_removed = [&](const auto& each) {
      return each.second >= min && each.second <= max;
    };
    EXPECT_EQ(set.erase(ScoreRange{min, max}), std::erase_if(model, is_removed));
  }
  void change(Container& container, Random& random) {
    if (random.chance(1, 50)) return trim(SortedSet(container), random);
    const Bytes member = drawn_element(random);
    if (random.chance(1, 2)) {
      EXPECT_EQ(SortedSet(container).erase(member), model.erase(member) == 1);
      return;
    }
    model[member] = static_cast<double>(random.between(-8, 8)) / 2;
    EXPECT_TRUE(SortedSet(container).set(member, model[member]));
  }
  void compare(Container& container, Random& random) const {
    const ScoreRange range{static_cast<double>(random.between(-9, 0)),
                           static_cast<double>(random.between(0, 9)), random.chance(1, 2)};
    const auto ordered = in_order();
    std::vector<std::pair<double, Bytes>> expected;
    std::ranges::copy_if(ordered, std::back_inserter(expected), [&](const auto& each) {
      return (range.excludes_min ? each.first > range.min : each.first >= range.min) &&
             each.first <= range.max;
    });
    const bool is_reversed = random.chance(1, 2);
    if (is_reversed) std::ranges::reverse(expected);
    std::vector<std::pair<double, Bytes>> found;
    SortedSet(container).walk(range, is_reversed, [&](BytesView member, double score) {
      found.emplace_back(score, member);
      return true;
    });
    EXPECT_TRUE(found == expected);
    EXPECT_EQ(SortedSet(container).count(range), expected.size());
    if (ordered.empty()) return;
    const std::size_t rank = random.below(ordered.size());
    const Bytes& member = ordered[is_reversed ? ordered.size() - 1 - rank : rank].second;
    EXPECT_EQ(SortedSet(container).rank(member, is_reversed), rank);
    Bytes at_rank;
    SortedSet(container).walk_from(rank, is_reversed, [&at_rank](BytesView first, double) {
      at_rank = first;
      return false;
    });
    EXPECT_EQ(at_rank, member);
  }

  std::map<Bytes, double> model;
};

struct StreamModel {
  static constexpr DataType kType = DataType::stream;

  void change(Container& container, Random& random) {
    const Stream stream(container);
    const StreamId some{random.below(last.ms + 2), 0};
    const std::uint64_t choice = random.below(20);
    if (choice == 0) {
      const std::size_t count_max = random.below(30);
      const auto end = random.chance(1, 2) ? std::optional(some) : std::nullopt;
      std::size_t count = 0;
      for (;
           count < count_max && !model.empty() && model.begin()->first < end.value_or(kStreamIdMax);
           ++count)
        model.erase(model.begin());
      EXPECT_EQ(stream.trim(end, count_max), count);
    } else if (choice < 6) {
      EXPECT_EQ(stream.erase(some), model.erase(some) == 1);
    } else {
      ++last.ms;
      stream.add(last, model[last] = drawn_element(random));
    }
  }
  void compare(Container& container, Random& random) const {
    const StreamId first{random.chance(1, 2) ? 0 : random.below(last.ms + 1), 0};
    std::map<StreamId, Bytes> found;
    Stream(container).walk(
        first, kStreamIdMax, random.chance(1, 2),
        [&](StreamId id, BytesView words) { return found.emplace(id, words).second; });
    EXPECT_TRUE(found == decltype(model)(model.lower_bound(first), model.end()));
    EXPECT_EQ(Stream(container).last_id(), last);
  }

  std::map<StreamId, Bytes> model;
  StreamId last;
};

/// One command: changes that may be undone, or a copy or move that replaces the key by itself.
template <typename Model>
void run_drawn_command(KeyTable& keys, Model& model, Random& random) {
  if (random.chance(1, 8) && keys.type("k") != DataType::none) {
    random.chance(1, 2) ? keys.copy("k", "other") : keys.rename("k", "other");
    ASSERT_TRUE(keys.commit());
    return keys.rename("other", "k");
  }
  const Model before = model;
  Container& container = keys.container("k", Model::kType);
  for (std::uint64_t left = random.below(random.chance(1, 3) ? 60 : 4); left > 0; --left) {
    model.change(container, random);
  }
  model.compare(container, random);
  if (!random.chance(1, 8)) return;
  ASSERT_TRUE(keys.commit());
  keys.roll_back(0);
  model = before;
}

template <typename Model>
void check_against_model(std::uint64_t seed) {
  SCOPED_TRACE(test::replay_command(seed));
  Random random(seed);
  testing::StrongTable table(testing::drawn_strong_options(random));
  Model model;
  for (int round = 0; round < 60 && !::testing::Test::HasFailure(); ++round) {
    table.run([&](KeyTable& keys) { run_drawn_command(keys, model, random); });
    table.run([&](KeyTable& keys) {
      EXPECT_EQ(keys.size("k"), model.model.size());
      EXPECT_EQ(keys.key_count(), keys.type("k") != DataType::none ? 1U : 0U);
      model.compare(keys.container("k", Model::kType), random);
    });
  }
  table.run([&](KeyTable& keys) {
    random.chance(1, 2) ? keys.flush() : void(keys.apply("k", {StepKind::clear}));
  });
  for (const char tag : {kKeyTag, kElementTag, kGarbageTag})
    EXPECT_EQ(table.live_records(tag), 0U) << tag;
}

template <typename Model>
void check_seeds() {
  if (const auto seed = test::seed_from_environment()) return check_against_model<Model>(*seed);
  for (std::uint64_t seed = 1; seed <= 12; ++seed) check_against_model<Model>(seed);
}

TEST(ContainerModels, List) { check_seeds<ListModel>(); }
TEST(ContainerModels, Fields) { check_seeds<FieldsModel>(); }
TEST(ContainerModels, SortedSet) { check_seeds<SortedSetModel>(); }
TEST(ContainerModels, Stream) { check_seeds<StreamModel>(); }

}  // namespace
}  // namespace dynakv::strong
