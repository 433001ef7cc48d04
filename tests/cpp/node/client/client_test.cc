#include "dynakv/node/client/client.h"

#include <gtest/gtest.h>
#include <poll.h>

#include <set>

#include "dynakv/domain/object/object_format.h"
#include "dynakv/protocol/messages/admin/status_messages.h"
#include "dynakv/protocol/messages/client/write_reply.h"
#include "tests/cpp/node/test_cluster.h"

namespace dynakv {
namespace {

bool is_readable(int descriptor, Duration timeout) {
  pollfd one{.fd = descriptor, .events = POLLIN, .revents = 0};
  return ::poll(&one, 1, static_cast<int>(timeout.milliseconds())) == 1;
}

TEST(Client, SaysWhyEachContactPointGaveNothing) {
  NodeOptions options;
  options.name = "alone";
  options.storage = StorageKind::memory;
  const auto node = Node::start(options);  // in no cluster
  ASSERT_TRUE(node.has_value());
  const std::vector<std::string> contacts = {"127.0.0.1:1", (*node)->address()};
  const auto client = Client::connect(contacts, {}, milliseconds(300));
  ASSERT_FALSE(client.has_value());
  EXPECT_EQ(client.error().code, ErrorCode::no_nodes_available);
  EXPECT_NE(client.error().message.find("127.0.0.1:1: Connection refused"), std::string::npos)
      << client.error().message;
  EXPECT_NE(client.error().message.find("has not joined a cluster yet"), std::string::npos);
  EXPECT_EQ(Client::connect({}, {}, seconds(1)).error().code, ErrorCode::invalid_argument);
  EXPECT_EQ(Client::connect({"nowhere"}, {}, seconds(1)).error().code, ErrorCode::invalid_argument);
}

TEST(Client, WaitsForAClusterThatFormsWhileItConnects) {
  TestCluster cluster(1);
  auto started = Node::start(cluster.options[0]);
  ASSERT_TRUE(started.has_value());
  Node& node = **started;
  std::thread later([&] {
    EXPECT_TRUE(wait_until([&] { return node.status().counters.at("node.reads") > 1; }));
    BucketProperties one{.n = 1, .r = QuorumSize::count(1), .w = QuorumSize::count(1)};
    EXPECT_TRUE(node.bootstrap({node.member()}, one, {}).has_value());
  });
  const auto client = Client::connect({node.address()}, {}, kTestTimeout);
  later.join();
  EXPECT_TRUE(client.has_value());
}

TEST(Client, FinishedBatchesWakeAnEventLoopOnce) {
  TestCluster cluster(3);
  ASSERT_NO_FATAL_FAILURE(cluster.start());
  const auto client = cluster.client();
  ASSERT_NE(client, nullptr);
  EXPECT_FALSE(is_readable(client->completion_fd(), {}));
  std::set<std::uint64_t> waiting;
  for (std::uint64_t tag = 1; tag <= 100; ++tag) {
    client->submit({put_of(std::to_string(tag), "v"), get_of("x")}, tag);
    waiting.insert(tag);
  }
  EXPECT_TRUE(client->submit({get_of("x")})->wait_for(kTestTimeout));  // not in the queue
  while (!waiting.empty()) {
    ASSERT_TRUE(is_readable(client->completion_fd(), kTestTimeout));
    for (const auto& batch : client->drain()) {
      EXPECT_TRUE(batch->done());
      EXPECT_EQ(batch->operation_count(), 2u);
      EXPECT_EQ(waiting.erase(batch->tag()), 1u);
      EXPECT_EQ(batch->take_results().size(), 2u);
    }
  }
  EXPECT_FALSE(is_readable(client->completion_fd(), {}));
  EXPECT_TRUE(client->drain().empty());
}

TEST(Client, ACorkSavesWakesAndLosesNothing) {
  TestCluster cluster(1);
  ASSERT_NO_FATAL_FAILURE(cluster.start());
  const auto client = cluster.client();
  ASSERT_NE(client, nullptr);
  const std::uint64_t wakes = client->counters().wakes;
  client->set_corked(true);
  // Nobody takes it out, as where an event loop is held up.
  client->submit({get_of("k")}, 1);
  ASSERT_TRUE(wait_until([&] { return client->counters().operations_ended == 1; }));
  EXPECT_EQ(client->counters().wakes, wakes);
  // Unless a turn for something else comes in between, the end of the cork wakes the client.
  EXPECT_TRUE(wait_until([&] {
    client->set_corked(true);
    const auto batch = client->submit({get_of("k")}, 2);
    client->set_corked(false);
    return wait_until([&] { return batch->done(); }) && client->counters().wakes > wakes;
  }));
  client->set_corked(true);
  const auto last = client->submit({get_of("k")}, 3);
  client->close();
  EXPECT_TRUE(last->done());
}

TEST(Client, AnEmptyBatchIsDone) {
  TestCluster cluster(1);
  ASSERT_NO_FATAL_FAILURE(cluster.start());
  const auto client = cluster.client();
  ASSERT_NE(client, nullptr);
  EXPECT_TRUE(client->submit({})->wait_for(kTestTimeout));
  client->submit({}, 9);
  EXPECT_TRUE(is_readable(client->completion_fd(), kTestTimeout));
  EXPECT_EQ(client->drain().front()->tag(), 9u);
}

TEST(Client, CancelEndsWhatHasNotEnded) {
  TestCluster cluster(3);
  for (NodeOptions& node : cluster.options) node.development = true;
  ASSERT_NO_FATAL_FAILURE(cluster.start());
  const auto client = cluster.client();
  ASSERT_NE(client, nullptr);
  // The first write to a node waits for its clock, and until then is not in doubt.
  ASSERT_TRUE(client->submit({put_of("k", "first")})->wait_for(kTestTimeout));
  for (auto& node : cluster.nodes) ASSERT_TRUE(node->pause().has_value());
  const auto batch = client->submit({get_of("k"), put_of("k", "v")});
  EXPECT_FALSE(batch->wait_for(milliseconds(1)));
  batch->cancel();
  ASSERT_TRUE(batch->wait_for(seconds(2)));
  EXPECT_EQ(code_of(batch->results()[0]), ErrorCode::closed);
  EXPECT_FALSE(get_as<ErrorReply>(batch->results()[0].outcome).in_doubt);
  EXPECT_EQ(code_of(batch->results()[1]), ErrorCode::closed);
  EXPECT_TRUE(get_as<ErrorReply>(batch->results()[1].outcome).in_doubt);
  batch->cancel();
  EXPECT_EQ(client->in_flight(), 0u);
}

TEST(Client, WhatIsAskedAfterASubmissionDoesNotOvertakeIt) {
  constexpr FlowId kFlow{1};
  TestCluster cluster(1);
  ASSERT_NO_FATAL_FAILURE(cluster.start());
  const auto client = cluster.client();
  ASSERT_NE(client, nullptr);
  Operation put = put_of("k", "v");
  std::get<WriteOperation>(put).options.flow = kFlow;
  (void)run(*client, {put});
  // Corked, it reaches the client's thread together with what comes next.
  client->set_corked(true);
  const auto second = client->submit({put}, 1);
  client->forget_flow(kFlow);
  ASSERT_TRUE(second->wait_for(kTestTimeout));
  EXPECT_FALSE(get_as<WriteReply>(second->results()[0].outcome).has_siblings);

  const auto third = client->submit({put}, 2);
  third->cancel();
  ASSERT_TRUE(third->wait_for(kTestTimeout));
  const auto* error = get_if<ErrorReply>(&third->results()[0].outcome);
  EXPECT_TRUE(error == nullptr || error->in_doubt) << "it was sent";
}

TEST(Client, EachOperationOfALargeBatchHasItsOwnReply) {
  TestCluster cluster(3);
  ASSERT_NO_FATAL_FAILURE(cluster.start());
  const auto client = cluster.client();
  ASSERT_NE(client, nullptr);
  constexpr std::size_t kCount = 333;
  const auto value_of = [](std::size_t i) { return "value " + std::to_string(i); };
  std::vector<Operation> puts, gets;
  for (std::size_t i = 0; i < kCount; ++i) {
    const Bytes key = std::to_string(i);
    const OperationOptions options{.flow = FlowId{i % 3}};
    puts.emplace_back(
        WriteOperation{.bucket = "default", .key = key, .value = value_of(i), .options = options});
    gets.emplace_back(GetOperation{"default", key, options});
  }
  (void)run(*client, puts);
  const std::vector<Reply> written = run(*client, puts);
  const std::vector<Reply> got = run(*client, gets);
  ASSERT_EQ(written.size(), kCount);
  ASSERT_EQ(got.size(), kCount);
  for (std::size_t i = 0; i < kCount; ++i) {
    const Bytes& object = get_as<GetReply>(got[i].outcome).object;
    EXPECT_TRUE(object.ends_with(value_of(i))) << i;
    const bool has_flow = i % 3 != 0;
    EXPECT_EQ(decode_object(object).value().siblings().size(), has_flow ? 1u : 2u) << i;
  }
}

TEST(Client, CloseEndsEverythingAndLaterBatchesAtOnce) {
  TestCluster cluster(3);
  ASSERT_NO_FATAL_FAILURE(cluster.start());
  auto client = cluster.client();
  ASSERT_NE(client, nullptr);
  for (auto& node : cluster.nodes) node->kill();
  std::vector<std::shared_ptr<Batch>> batches;
  for (std::uint64_t i = 0; i < 20; ++i) batches.push_back(client->submit({get_of("k")}, i));
  client->close();
  client->close();
  for (const auto& batch : batches) {
    ASSERT_TRUE(batch->done());
    EXPECT_NE(code_of(batch->results()[0]), ErrorCode{});
  }
  EXPECT_EQ(client->drain().size(), 20u);
  const auto late = client->submit({get_of("k"), put_of("k", "v")});
  ASSERT_TRUE(late->done());
  EXPECT_EQ(code_of(late->results()[1]), ErrorCode::closed);
  EXPECT_FALSE(get_as<ErrorReply>(late->results()[1].outcome).in_doubt);
  client.reset();
  late->cancel();  // of a client that is gone
}

TEST(Client, ThreadsShareIt) {
  TestCluster cluster(3);
  ASSERT_NO_FATAL_FAILURE(cluster.start());
  const auto client = cluster.client();
  ASSERT_NE(client, nullptr);
  std::vector<std::thread> threads;
  for (int t = 0; t < 4; ++t) {
    threads.emplace_back([&, t] {
      for (int i = 0; i < 50; ++i) {
        const Bytes key = std::to_string(t) + "/" + std::to_string(i);
        const auto put = client->submit({put_of(key, key)});
        ASSERT_TRUE(put->wait_for(kTestTimeout));
        const auto got = client->submit({get_of(key)});
        ASSERT_TRUE(got->wait_for(kTestTimeout));
        EXPECT_EQ(values_of(got->results()[0]), std::vector<Bytes>{key});
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
  // The counters are published at the end of the client's turn.
  EXPECT_TRUE(wait_until([&] {
    const ClientCounters counters = client->counters();
    return counters.operations_started == 400 && counters.operations_ended == 400;
  }));
}

// A thread that waits takes the client's turns. What nobody waits for must go on all the same.
TEST(Client, RequestsEndWhoeverWaitsForThem) {
  TestCluster cluster(3);
  ASSERT_NO_FATAL_FAILURE(cluster.start());
  const auto client = cluster.client();
  ASSERT_NE(client, nullptr);
  const auto ask_and_wait = [&] {
    for (int i = 0; i < 5; ++i) EXPECT_EQ(text_of(run(*client, {get_of("x")}).front()), "no error");
  };
  for (std::uint64_t round = 1; round <= 30; ++round) {
    ask_and_wait();
    const auto only_looked_at = client->submit({get_of("x")});
    EXPECT_TRUE(wait_until([&] { return only_looked_at->done(); }));
    ask_and_wait();
    client->submit({get_of("x")}, round);
    EXPECT_TRUE(is_readable(client->completion_fd(), kTestTimeout));
    EXPECT_EQ(client->drain().size(), 1u);
    ask_and_wait();
    std::thread other(ask_and_wait);
    ask_and_wait();
    other.join();
    ask_and_wait();
    client->forget_flow(FlowId{round});
  }
  ask_and_wait();
  const auto unfinished = client->submit({get_of("x")});
  client->close();
  EXPECT_TRUE(unfinished->done());
}

TEST(Client, ALargeValueComesBackAndATooLargeOneIsRefused) {
  TestCluster cluster(3);
  for (NodeOptions& node : cluster.options)
    node.protocol.admission.value_bytes_max = kValueBytesHardMax;
  ASSERT_NO_FATAL_FAILURE(cluster.start());
  const auto client = cluster.client({.timeout = kTestTimeout});
  ASSERT_NE(client, nullptr);
  const Bytes large(kValueBytesHardMax, 'L');
  const Reply put = run(*client, {put_of("large", large)}).front();
  EXPECT_EQ(code_of(put), ErrorCode{}) << text_of(put);
  EXPECT_EQ(values_of(run(*client, {get_of("large")}).front()), std::vector<Bytes>{large});
  const Reply refused = run(*client, {put_of("larger", large + Bytes(2u << 20, 'x'))}).front();
  EXPECT_EQ(code_of(refused), ErrorCode::value_too_large) << text_of(refused);
  EXPECT_TRUE(values_of(run(*client, {get_of("larger")}).front()).empty());
}

TEST(Client, SiblingsTooLargeForOneMessageAreAnErrorNotAHang) {
  TestCluster cluster(1);
  NodeOptions& node = cluster.options[0];
  node.protocol.admission.value_bytes_max = kValueBytesHardMax;
  node.protocol.coordinators.object_bytes_max = 2 * kMessageBytesMax;  // or puts would be refused
  ASSERT_NO_FATAL_FAILURE(cluster.start());
  const auto client = cluster.client({.timeout = kTestTimeout});
  ASSERT_NE(client, nullptr);
  // Without a flow each put is concurrent with the others.
  const Operation put = put_of("k", Bytes(kValueBytesHardMax, 'x'));
  for (std::size_t bytes = 0; bytes <= kMessageBytesMax; bytes += kValueBytesHardMax) {
    ASSERT_EQ(text_of(run(*client, {put}).front()), "no error");
  }
  EXPECT_EQ(code_of(run(*client, {get_of("k")}).front()), ErrorCode::value_too_large);
  EXPECT_EQ(code_of(run(*client, {put_of("other", "v")}).front()), ErrorCode{});
  EXPECT_GT(cluster.nodes[0]->status().counters.at("node.frames_too_large"), 0u);
}

TEST(Client, StatusOfEachNode) {
  TestCluster cluster(2);
  ASSERT_NO_FATAL_FAILURE(cluster.start());
  const auto client = cluster.client();
  ASSERT_NE(client, nullptr);
  for (const auto& node : cluster.nodes) {
    const Reply reply = run(*client, {StatusOperation{.node = node->id()}}).front();
    const auto* status = get_if<StatusReply>(&reply.outcome);
    ASSERT_NE(status, nullptr) << text_of(reply);
    EXPECT_EQ(status->node, node->id());
    EXPECT_EQ(status->name, node->name());
    EXPECT_TRUE(status->ready);
  }
}

}  // namespace
}  // namespace dynakv
