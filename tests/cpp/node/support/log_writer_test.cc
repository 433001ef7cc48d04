#include "dynakv/node/support/log_writer.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <array>
#include <string>

namespace dynakv {
namespace {

TEST(LogWriter, DropsLinesWhileNobodyReadsAndKeepsTheOrderOfTheRest) {
  std::array<int, 2> ends{};
  ASSERT_EQ(::pipe(ends.data()), 0);
  std::string accepted;
  {
    LogWriter writer(ends[1]);
    for (int number = 0; number < 4000; ++number) {
      const std::string line = std::to_string(number) + std::string(1000, ' ') + '\n';
      if (writer.add(line)) accepted += line;
    }
    EXPECT_GT(accepted.size(), LogWriter::kQueuedBytesMax - 1005);
    EXPECT_LE(accepted.size(), 2 * LogWriter::kQueuedBytesMax);
    std::string received(accepted.size(), '\0');
    for (std::size_t size = 0; size < received.size();) {
      const ssize_t count = ::read(ends[0], &received[size], received.size() - size);
      ASSERT_GT(count, 0);
      size += static_cast<std::size_t>(count);
    }
    EXPECT_TRUE(received == accepted);
    EXPECT_TRUE(writer.add("there is room again\n"));
  }
  for (const int end : ends) ::close(end);
}

}  // namespace
}  // namespace dynakv
