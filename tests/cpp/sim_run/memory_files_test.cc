// Files in memory keep exactly what a disk would.
#include "sim_run/memory_files.h"

#include <gtest/gtest.h>

#include <set>

namespace dynakv {
namespace {

Bytes content(const MemoryFiles& files, const std::string& path) {
  const auto file = files.find(path);
  return file ? files.read(*file, 0, 1000) : Bytes("none");
}

bool append(MemoryFiles& files, const MemoryFiles::FilePtr& file, BytesView data) {
  return files.write(*file, files.size(*file), data);
}

/// A log after a loss of power: whether it was torn, and what it has.
struct Left {
  bool was_torn = false;
  Bytes bytes;
};

/// Of what is written at `offset`, nothing was synced.
Left lose_power_after(std::uint64_t seed, const Bytes& synced, std::size_t offset,
                      const Bytes& record) {
  MemoryFiles files;
  Random random(seed);
  const auto log = files.create("/db/1.log");
  files.sync_names();
  append(files, log, synced);
  EXPECT_TRUE(files.sync(log));
  files.write(*log, offset, record);
  const bool was_torn = files.lose_power(random);
  return {was_torn, files.read(*log, 0, files.size(*log))};
}

TEST(MemoryFiles, AKillKeepsWhatWasWrittenAndNothingOfTheDyingProcess) {
  MemoryFiles files;
  Random random(1);
  const auto log = files.create("/db/1.log");
  append(files, log, "written");
  files.freeze();
  append(files, log, " too late");
  files.create("/db/2.log");
  files.remove("/db/1.log");
  files.thaw(random);
  EXPECT_EQ(content(files, "/db/1.log"), "written");
  EXPECT_EQ(files.names_in("/db"), std::vector<std::string>{"1.log"});
}

TEST(MemoryFiles, ALossOfPowerKeepsWhatWasSyncedAndATornTail) {
  const Bytes synced = "synced ";
  const Bytes tail = "0123456789";
  std::set<std::size_t> sizes;
  int holes = 0;
  for (std::uint64_t seed = 0; seed < 300; ++seed) {
    const auto [was_torn, left] = lose_power_after(seed, synced, synced.size(), tail);
    ASSERT_TRUE(left.starts_with(synced)) << "seed " << seed;
    const Bytes rest = left.substr(synced.size());
    sizes.insert(rest.size());
    EXPECT_EQ(was_torn, !rest.empty() && rest.size() < tail.size());
    if (!tail.starts_with(rest)) {
      ++holes;
      EXPECT_NE(rest.find('\0'), Bytes::npos);
    }
  }
  EXPECT_EQ(sizes.size(), tail.size() + 1) << "each length comes up";
  EXPECT_GT(holes, 10);
}

TEST(MemoryFiles, NamesAreDurableOnceTheDirectoryIsSynced) {
  std::set<Bytes> seen;
  for (std::uint64_t seed = 0; seed < 100; ++seed) {
    MemoryFiles files;
    Random random(seed);
    const auto current = files.create("/db/CURRENT");
    append(files, current, "old");
    ASSERT_TRUE(files.sync(current));
    files.sync_names();
    const auto next = files.create("/db/next");
    append(files, next, "new");
    ASSERT_TRUE(files.sync(next));
    ASSERT_TRUE(files.rename("/db/next", "/db/CURRENT"));
    EXPECT_EQ(content(files, "/db/CURRENT"), "new");
    files.lose_power(random);
    seen.insert(content(files, "/db/CURRENT"));
  }
  EXPECT_EQ(seen, (std::set<Bytes>{"old", "new"}));
}

TEST(MemoryFiles, WritesInPlaceAreLostFromTheLatestOn) {
  std::set<Bytes> seen;
  for (std::uint64_t seed = 0; seed < 100; ++seed) {
    MemoryFiles files;
    Random random(seed);
    const auto mark = files.create("/db/mark");
    append(files, mark, "0");
    ASSERT_TRUE(files.sync(mark));
    files.sync_names();
    files.write(*mark, 0, "1");
    files.write(*mark, 0, "2");
    EXPECT_EQ(files.durable_image()->files.at("/db/mark"), "0");
    files.lose_power(random);
    seen.insert(content(files, "/db/mark"));
  }
  EXPECT_EQ(seen, (std::set<Bytes>{"0", "1", "2"}));
}

// As a log that goes over zeros: later sectors may be there, and earlier ones not.
TEST(MemoryFiles, AWriteInPlaceIsTornBySectors) {
  const Bytes record(1700, 'r');
  int torn = 0;
  int holes = 0;
  for (std::uint64_t seed = 0; seed < 300; ++seed) {
    const auto [was_torn, left] = lose_power_after(seed, Bytes(4096, '\0'), 100, record);
    ASSERT_EQ(left.size(), 4096u);
    const Bytes there = left.substr(100, record.size());
    EXPECT_EQ(was_torn, there != record && there != Bytes(record.size(), '\0')) << "seed " << seed;
    for (std::size_t at = 0; at < left.size(); at += 512) {
      const Bytes sector = left.substr(at, 512);
      const Bytes whole = (Bytes(100, '\0') + record + Bytes(4096, '\0')).substr(at, 512);
      ASSERT_TRUE(sector == whole || sector == Bytes(512, '\0')) << "seed " << seed;
    }
    torn += was_torn ? 1 : 0;
    holes += was_torn && there.back() == 'r' ? 1 : 0;
  }
  EXPECT_GT(torn, 10);
  EXPECT_GT(holes, 3);
}

TEST(MemoryFiles, AFailedSyncMayLoseItsPagesWithTheProcess) {
  std::set<Bytes> seen;
  for (std::uint64_t seed = 0; seed < 50; ++seed) {
    MemoryFiles files;
    Random random(seed);
    const auto log = files.create("/db/1.log");
    append(files, log, "a");
    ASSERT_TRUE(files.sync(log));
    append(files, log, "b");
    files.fail_next_sync();
    EXPECT_FALSE(files.sync(log));
    EXPECT_EQ(content(files, "/db/1.log"), "ab") << "until then they read well";
    files.freeze();
    files.thaw(random);
    seen.insert(content(files, "/db/1.log"));
  }
  EXPECT_EQ(seen, (std::set<Bytes>{"a", "ab"}));
}

TEST(MemoryFiles, AnImageIsWhatIsDurable) {
  MemoryFiles files;
  const auto log = files.create("/db/1.log");
  append(files, log, "synced");
  ASSERT_TRUE(files.sync(log));
  append(files, log, " not");
  files.sync_names();
  files.create("/db/2.log");
  const auto image = files.durable_image();
  EXPECT_EQ(image->files, (std::map<std::string, Bytes>{{"/db/1.log", "synced"}}));
  files.remove("/db/1.log");
  files.restore(*image);
  EXPECT_EQ(content(files, "/db/1.log"), "synced");
  EXPECT_EQ(files.names_in("/db").size(), 1u);
}

TEST(MemoryFiles, WhatFindsNoRoomLeavesItsFirstBytes) {
  MemoryFiles files;
  const auto log = files.create("/db/1.log");
  ASSERT_TRUE(append(files, log, "0123"));
  files.limit_room(6);
  EXPECT_TRUE(append(files, log, "45"));
  EXPECT_TRUE(files.write(*log, 0, "abcd")) << "in place";
  EXPECT_FALSE(append(files, log, "6789x"));
  EXPECT_EQ(content(files, "/db/1.log"), "abcd456789");
  EXPECT_EQ(files.room(), 0u);
  files.limit_room({});
  EXPECT_TRUE(append(files, log, "end"));
}

TEST(MemoryFiles, WhatIsRemovedMakesRoom) {
  MemoryFiles files;
  ASSERT_TRUE(append(files, files.create("/db/1.log"), "0123456789"));
  ASSERT_TRUE(append(files, files.create("/db/2.log"), "012"));
  files.limit_room(1);
  files.rename("/db/2.log", "/db/3.log");
  EXPECT_EQ(files.room(), 1u);
  files.rename("/db/3.log", "/db/1.log");
  EXPECT_EQ(files.room(), 11u);
  files.remove("/db/1.log");
  EXPECT_EQ(files.room(), 14u);
}

}  // namespace
}  // namespace dynakv
