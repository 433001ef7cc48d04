#include "dynakv/base/buffered_writer.h"

#include <gtest/gtest.h>

#include "dynakv/base/byte_io.h"
#include "dynakv/base/random.h"

namespace dynakv {
namespace {

TEST(BufferedWriter, WritesWhatByteWriterDoesWhereverItsRoomEnds) {
  const auto write = [](auto& out, std::size_t first_bytes) {
    Random random(first_bytes);
    out.string(Bytes(first_bytes, 'x'));
    for (int i = 0; i < 100; ++i) {
      const std::uint64_t number = random.next();
      out.varint(number >> random.below(64));
      out.fixed(number);
      out.fixed(static_cast<std::uint8_t>(number));
      out.string(random.bytes(random.below(i % 20 == 19 ? 1000 : 3)));
    }
  };
  for (std::size_t first_bytes = 0; first_bytes < 600; ++first_bytes) {
    Bytes expected = "before";
    Bytes written = expected;
    ByteWriter plain(expected);
    BufferedWriter buffered(&written);
    write(plain, first_bytes);
    write(buffered, first_bytes);
    buffered.flush();
    ASSERT_EQ(written, expected) << first_bytes;
  }
}

}  // namespace
}  // namespace dynakv
