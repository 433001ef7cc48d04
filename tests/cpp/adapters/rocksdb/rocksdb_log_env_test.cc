// The log goes over zeros that are there already, so that its syncs need not save a new size.
#include "dynakv/adapters/rocksdb/wal/rocksdb_log_env.h"

#include "tests/cpp/adapters/rocksdb/rocksdb_testing.h"

namespace dynakv {
namespace {

void write_and_sync(RocksDbStore& store, int key, std::size_t value_bytes) {
  store.put(Space::objects, "key " + std::to_string(key), Bytes(value_bytes, 'v'));
  ASSERT_TRUE(store.write_step());
  ASSERT_TRUE(store.sync());
}

TEST(RocksDbLog, IsAsLargeAfterASmallStepAsBefore) {
  const TempDirectory directory;
  const auto store = open_or_die(small_options(directory.path()));
  const std::string log = find_file(directory.path(), "", ".log");
  write_and_sync(*store, 0, 100);
  const auto size = std::filesystem::file_size(log);
  EXPECT_GE(size, RocksDbOptions().log_zero_bytes);
  for (int i = 1; i < 50; ++i) write_and_sync(*store, i, 100);
  EXPECT_EQ(std::filesystem::file_size(log), size);
  const Bytes content = read_file(log);
  EXPECT_LT(content.find_last_not_of('\0'), 50u * 200) << "the rest is zeros";
}

TEST(RocksDbLog, GrowsWithLargeStepsThatWouldUseTheZerosUpAtOnce) {
  const TempDirectory directory;
  RocksDbOptions options = small_options(directory.path());
  options.memtable_bytes = 64u << 20;  // one log for all
  const auto store = open_or_die(options);
  const std::size_t large = options.log_zero_bytes;
  for (int i = 0; i < 10; ++i) write_and_sync(*store, i, large);
  const Bytes content = read_file(find_file(directory.path(), "", ".log"));
  EXPECT_LT(content.size(), 12 * large);
}

/// Nothing can be written in place: there is no room, or the file system cannot do it.
class NothingInPlace final : public rocksdb::EnvWrapper {
 public:
  class File final : public rocksdb::RandomRWFileWrapper {
   public:
    explicit File(std::unique_ptr<rocksdb::RandomRWFile> file)
        : RandomRWFileWrapper(file.get()), file_(std::move(file)) {}
    rocksdb::Status Write(std::uint64_t, const rocksdb::Slice&) override {
      return rocksdb::Status::NoSpace("planted");
    }

   private:
    std::unique_ptr<rocksdb::RandomRWFile> file_;
  };

  NothingInPlace() : EnvWrapper(rocksdb::Env::Default()) {}
  const char* Name() const override { return "NothingInPlace"; }
  rocksdb::Status NewRandomRWFile(const std::string& name,
                                  std::unique_ptr<rocksdb::RandomRWFile>* file,
                                  const rocksdb::EnvOptions& options) override {
    const bool is_log = name.ends_with(".log");
    if (is_log && !opens) return rocksdb::Status::NotSupported("planted");
    const rocksdb::Status status = EnvWrapper::NewRandomRWFile(name, file, options);
    if (status.ok() && is_log) *file = std::make_unique<File>(std::move(*file));
    return status;
  }

  bool opens = true;
};

TEST(RocksDbLog, GoesOnWithoutZerosWhereTheyFindNoRoom) {
  const TempDirectory directory;
  NothingInPlace env;
  RocksDbOptions options = small_options(directory.path());
  options.env = &env;
  for (int i = 0; i < 4; ++i) {
    env.opens = i % 2 == 0;
    const auto store = open_or_die(options);
    ASSERT_NE(store, nullptr);
    for (int key = 0; key < i; ++key) {
      EXPECT_EQ(*store->get(Space::objects, "key " + std::to_string(key)), Bytes(100, 'v'));
    }
    write_and_sync(*store, i, 100);
    EXPECT_LT(std::filesystem::file_size(find_file(directory.path(), "", ".log")), 1000u);
  }
}

}  // namespace
}  // namespace dynakv
