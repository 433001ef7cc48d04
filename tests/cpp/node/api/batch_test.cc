#include <gtest/gtest.h>

#include <optional>
#include <string>

#include "dynakv/node/api/http_api.h"
#include "dynakv/node/http/http_connection.h"
#include "tests/cpp/support/core_cluster.h"

namespace dynakv {
namespace {

TEST(HttpBatch, ItEndsBeforeItsConnectionAlthoughNoOperationIsAnswered) {
  testing::CoreCluster cluster(3);
  const NodeOptions options{.name = "n0"};
  DataService service(options, Random(1));
  HttpApi api(service, std::size_t{1} << 20, [] { return std::size_t{0}; });
  const std::string put = R"({"op": "put", "bucket": "b", "key": "k", "value": "v"})";
  api.add({},
          {.method = "POST",
           .path = "/v1/batch",
           .query = "timeout=19",
           .body = R"({"operations": [)" + put + "," + put + "," + put + "]}"},
          {});
  const Instant end = cluster.now.steady + kHttpPageMax;
  std::optional<HttpApi::Response> response;
  for (Now now = cluster.now; !response; now.steady = now.steady + milliseconds(100)) {
    ASSERT_LT(now.steady, end);
    service.begin_turn(now, cluster.core(0));
    service.advance();
    response = api.next_response();
  }
  const std::string& results = response->answer.text;
  EXPECT_LT(results.find(R"("in_doubt":true)"), results.find("not run")) << results;
  EXPECT_NE(results.find("not run"), std::string::npos) << results;
}

}  // namespace
}  // namespace dynakv
