#include "dynakv/node/http/http_hosts.h"

#include <gtest/gtest.h>

#include <string>

namespace dynakv {
namespace {

bool is_served(const HttpHosts& hosts, const std::string& path, const std::string& host) {
  return !hosts.refusal({.method = "GET", .path = path, .host = host}).has_value();
}

TEST(HttpHosts, ANetworkPortIsScrapedUnderAnyNameButShowsKeysOnlyUnderItsOwn) {
  const HttpHosts hosts("0.0.0.0:7480", {"0.0.0.0:7480", "db1.example:7400"});
  for (const char* path : {"/", "/metrics", "/status", "/health/ready"}) {
    EXPECT_TRUE(is_served(hosts, path, "service.example:7480")) << path;
  }
  for (const char* path : {"/owners/b/k", "/versions/b/k"}) {
    EXPECT_FALSE(is_served(hosts, path, "service.example:7480")) << path;
    EXPECT_TRUE(is_served(hosts, path, "DB1.example:7480")) << path;
  }
}

TEST(HttpHosts, ALoopbackPortOfEitherFamilyRestrictsMetricsToo) {
  for (const char* bound : {"127.0.0.2:7480", "[::1]:7480"}) {
    const HttpHosts hosts(bound, {});
    EXPECT_FALSE(is_served(hosts, "/metrics", "service.example")) << bound;
    EXPECT_TRUE(is_served(hosts, "/metrics", "")) << "HTTP/1.0 needs no Host";
  }
}

}  // namespace
}  // namespace dynakv
