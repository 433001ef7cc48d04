// What flows remember, against a plain map, and what goes first at the bound.
#include "dynakv/protocol/client/session_memory.h"

#include <gtest/gtest.h>

#include <map>
#include <set>
#include <utility>

#include "dynakv/base/hash.h"
#include "dynakv/base/random.h"

namespace dynakv {
namespace {

SeenVersion context_of(std::uint64_t number) {
  SeenVersion seen{{}, {Dot{static_cast<ActorId>(7), number}}};
  seen.context.advance(seen.live.front());
  return seen;
}

SeenVersion random_context(Random& random) {
  SeenVersion seen;
  std::set<Dot> live;
  for (std::uint64_t dots = random.below(4); dots > 0; --dots) {
    const Dot dot{static_cast<ActorId>(random.below(3)), 1 + random.below(9)};
    random.chance(1, 2) ? seen.context.advance(dot) : seen.context.add_isolated(dot);
    if (random.chance(1, 2)) live.insert(dot);
  }
  seen.live.assign(live.begin(), live.end());
  seen.is_written = !live.empty() && random.chance(1, 2);
  return seen;
}

constexpr FlowId kFlow{1};

TEST(SessionMemory, RemembersReplacesAndForgets) {
  SessionMemory memory(10);
  EXPECT_EQ(memory.find(kFlow, 5), nullptr);
  memory.set(kFlow, 5, context_of(1));
  memory.set(kFlow, 5, context_of(2));
  memory.set(FlowId{2}, 5, context_of(3));
  ASSERT_NE(memory.find(kFlow, 5), nullptr);
  EXPECT_EQ(*memory.find(kFlow, 5), context_of(2));
  memory.set(kFlow, 5, {});
  EXPECT_EQ(memory.find(kFlow, 5), nullptr);
  EXPECT_EQ(*memory.find(FlowId{2}, 5), context_of(3));
  memory.set(FlowId{}, 5, context_of(4));
  EXPECT_EQ(memory.find(FlowId{}, 5), nullptr) << "no flow remembers nothing";
}

TEST(SessionMemory, KeepsEveryDotOfARun) {
  SeenVersion context;
  for (std::uint64_t count = 5; count < 8; ++count) {
    context.context.add_isolated(Dot{static_cast<ActorId>(7), count});
  }
  SessionMemory memory(10);
  memory.set(kFlow, 1, context);
  EXPECT_EQ(*memory.find(kFlow, 1), context);
}

TEST(SessionMemory, AtTheBoundWhatIsUsedStays) {
  SessionMemory memory(4);
  for (std::uint64_t scope = 0; scope < 4; ++scope) memory.set(kFlow, scope, context_of(1));
  for (std::uint64_t scope = 4; scope < 100; ++scope) {
    ASSERT_NE(memory.find(kFlow, 2), nullptr) << scope;
    memory.set(kFlow, scope, context_of(1));
    EXPECT_EQ(memory.size(), 4u);
  }
  EXPECT_EQ(memory.find(kFlow, 0), nullptr);
  EXPECT_NE(memory.find(kFlow, 99), nullptr);
}

TEST(SessionMemory, AtTheBoundTheNewestStay) {
  SessionMemory memory(10);
  for (std::uint64_t scope = 0; scope < 100; ++scope) {
    memory.set(kFlow, scope, context_of(1));
    for (std::uint64_t recent = scope < 5 ? 0 : scope - 4; recent <= scope; ++recent) {
      EXPECT_NE(memory.find(kFlow, recent), nullptr) << recent << " of " << scope;
    }
  }
}

TEST(SessionMemory, LongContextsCountForMore) {
  SeenVersion pair = context_of(5);
  pair.context.advance({static_cast<ActorId>(8), 1});
  SessionMemory memory(10);
  for (std::uint64_t scope = 0; scope < 100; ++scope) memory.set(kFlow, scope, pair);
  EXPECT_EQ(memory.size(), 3u) << "two dots count as three";
  for (std::uint64_t scope = 0; scope < 100; ++scope) memory.set(kFlow, scope, context_of(1));
  EXPECT_EQ(memory.size(), 10u);
  memory.set(kFlow, 99, pair);
  EXPECT_EQ(memory.size(), 8u);
  EXPECT_EQ(*memory.find(kFlow, 99), pair);
  SessionMemory small(1);
  small.set(kFlow, 1, pair);
  EXPECT_EQ(*small.find(kFlow, 1), pair) << "the last one is kept whatever it counts";
  small.set(kFlow, 2, context_of(1));
  EXPECT_EQ(small.size(), 1u);
}

TEST(SessionMemory, AMillionKeysOfOneLoad) {
  constexpr std::uint64_t kCount = 1'000'000;
  SessionMemory memory(1 << 20);
  for (std::uint64_t i = 0; i < kCount; ++i)
    memory.set(kFlow, hash64_of_pair(i, 0), context_of(i + 1));
  std::uint64_t known = 0;
  for (std::uint64_t i = 0; i < kCount; ++i) {
    const SeenVersion* found = memory.find(kFlow, hash64_of_pair(i, 0));
    known += found != nullptr && *found == context_of(i + 1) ? 1 : 0;
  }
  EXPECT_EQ(known, kCount);
}

TEST(SessionMemory, NeverSaysWhatItWasNotTold) {
  for (std::uint64_t seed = 0; seed < 20; ++seed) {
    Random random(seed);
    SessionMemory memory(1 + random.below(40));
    std::map<std::pair<FlowId, std::uint64_t>, SeenVersion> truth;
    for (int i = 0; i < 5000; ++i) {
      const auto flow = static_cast<FlowId>(1 + random.below(5));
      const std::uint64_t scope = random.below(30);
      if (random.chance(1, 50)) {
        memory.forget(flow);
        std::erase_if(truth, [&](const auto& entry) { return entry.first.first == flow; });
      } else if (random.chance(1, 2)) {
        const SeenVersion context = random_context(random);
        memory.set(flow, scope, context);
        truth[{flow, scope}] = context;
        const SeenVersion* kept = memory.find(flow, scope);
        ASSERT_EQ(kept == nullptr ? SeenVersion{} : *kept, context) << "seed " << seed;
      }
      const SeenVersion* found = memory.find(flow, scope);
      if (found == nullptr) continue;
      ASSERT_EQ(*found, (truth[{flow, scope}])) << "seed " << seed;
    }
    for (std::uint64_t flow = 1; flow <= 5; ++flow) memory.forget(static_cast<FlowId>(flow));
    EXPECT_EQ(memory.size(), 0u);
  }
}

}  // namespace
}  // namespace dynakv
