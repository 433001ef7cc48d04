#include "dynakv/node/frontend/data_service.h"

#include <gtest/gtest.h>

#include <utility>
#include <vector>

#include "dynakv/node/frontend/task.h"
#include "tests/cpp/support/core_cluster.h"

namespace dynakv {
namespace {

NodeOptions with_in_flight_bytes(std::size_t bytes) {
  NodeOptions options{.name = "n0"};
  options.protocol.admission.in_flight_bytes_max = bytes;
  return options;
}

class DataServiceMemory : public ::testing::Test {
 protected:
  DataServiceMemory() { service_.begin_turn(cluster_.now, cluster_.core(0)); }

  /// Starts a put of this size that gets no answer.
  void hold(std::size_t bytes) { tasks_.emplace_back(put(bytes)).start(); }

  testing::CoreCluster cluster_{3};
  const NodeOptions options_ = with_in_flight_bytes(16'000);
  DataService service_{options_, Random(1)};

 private:
  Task<> put(std::size_t bytes) {
    WriteOperation write;
    write.bucket = "default";
    write.key = "k";
    write.value = Bytes(bytes - write.key.size(), 'v');
    AnyOperation operation = std::move(write);
    (void)co_await service_.run_unchecked({&operation, 1});
  }

  std::vector<Task<>> tasks_;
};

TEST_F(DataServiceMemory, AFewSmallValuesNeverHoldUpALargeOne) {
  EXPECT_FALSE(service_.lacks_memory_for(20'000));
  hold(999);
  EXPECT_FALSE(service_.lacks_memory_for(20'000));
  hold(1);
  EXPECT_TRUE(service_.lacks_memory_for(20'000));
}

TEST_F(DataServiceMemory, ValuesInFlightMayTakeAQuarterOfTheLimit) {
  hold(1500);
  EXPECT_FALSE(service_.lacks_memory_for(2500));
  EXPECT_TRUE(service_.lacks_memory_for(2501));
}

}  // namespace
}  // namespace dynakv
