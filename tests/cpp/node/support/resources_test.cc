#include "dynakv/node/support/resources.h"

#include <gtest/gtest.h>
#include <pthread.h>

#include <string>
#include <thread>

#include "dynakv/adapters/system/os.h"

namespace dynakv {
namespace {

TEST(Resources, AThreadHasAsMuchOfItsNameAsTheSystemTakes) {
  std::string seen;
  std::thread([&] {
    os::name_thread("dynakv a-long-name");
    char name[16] = {};
    pthread_getname_np(pthread_self(), name, sizeof(name));
    seen = name;
  }).join();
  EXPECT_EQ(seen, "dynakv a-long-n");
}

}  // namespace
}  // namespace dynakv
