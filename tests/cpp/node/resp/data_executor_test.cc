// A data command gives the same reply wherever it runs: at its owners, or at the front end because
// they are of an older release.
#include "dynakv/node/resp/execution/data_executor.h"

#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "dynakv/node/resp/execution/interpreter.h"
#include "dynakv/protocol/messages/any_message.h"
#include "tests/cpp/support/core_cluster.h"
#include "tests/cpp/support/seeds.h"

namespace dynakv::resp {
namespace {

using dynakv::testing::CoreCluster;

/// Four nodes, and a front end on the first.
class ExecutorRig {
 public:
  explicit ExecutorRig(const Interpreter* interpreter)
      : cluster_(4, {}, {{"db0", {.kind = ObjectKind::crdt}}}, {}, interpreter) {
    cluster_.filter = [this](const NodeId&, const NodeId& to, const Message& message) {
      if (to != service_.id()) return true;
      received_bytes += message_bytes(message.body);
      service_.receive(Message(message));
      return false;
    };
  }

  /// Starts all commands at once, and returns their replies.
  std::vector<Bytes> run_all(const std::vector<std::string>& lines) {
    service_.begin_turn(cluster_.now, cluster_.core(0));
    std::vector<Bytes> replies(lines.size());
    std::vector<Task<>> tasks;
    for (std::size_t i = 0; i < lines.size(); ++i) {
      tasks.emplace_back(reply_to(lines[i], replies[i])).start();
    }
    for (service_.advance(); service_.has_requests(); service_.advance()) {
      while (auto request = service_.take_request()) {
        cluster_.queue.push_back({service_.id(), cluster_.id(0), std::move(*request)});
      }
      cluster_.run();
    }
    return replies;
  }
  Bytes run(const std::string& line) { return run_all({line}).front(); }

  std::size_t received_bytes = 0;

 private:
  Task<> reply_to(std::string line, Bytes& encoded) {
    std::vector<Bytes> words;
    std::istringstream in(line);
    for (Bytes word; in >> word;) words.push_back(word);
    const ArgumentViews arguments = views_of(words);
    RespWriter reply;
    DataExecutor executor(database_, *find_command(words.front()), arguments, reply);
    try {
      co_await executor.run();
      encoded = reply.bytes;
    } catch (const std::exception& error) {
      encoded = error.what();
    }
  }

  CoreCluster cluster_;
  const NodeOptions options_{.name = "n0", .creates_strong_databases = false};
  DataService service_{options_, Random(1)};
  const Caller caller_{service_};
  Pacer pacer_{[] { return true; }};
  const Database database_{caller_, 0, pacer_};
};

TEST(DataExecutor, OlderOwnersGiveTheSameReplies) {
  const std::vector<std::string> forms = {
      "set K V",         "set K V nx",      "set K V xx get",
      "set K V keepttl", "setex K 100 V",   "setnx K V",
      "get K",           "getdel K",        "getex K persist",
      "getset K V",      "append K V",      "setrange K 2 V",
      "incr K",          "incrbyfloat K V", "mset K V K V K V",
      "mget K K K",      "del K K",         "exists K K",
      "expire K 50",     "expire K 70 gt",  "persist K",
      "ttl K",           "type K",          "rename K K",
      "renamenx K K",    "hset K V V V V",  "hsetnx K V V",
      "hincrby K V 2",   "hdel K V V",      "hmget K V V",
      "hgetall K",       "hlen K",          "hrandfield K -400",
      "sadd K V V",      "srem K V",        "spop K",
      "smembers K",      "smove K K V",     "sscan K 0 match V"};
  const std::uint64_t seed = test::seed_from_environment().value_or(1);
  SCOPED_TRACE(test::replay_command(seed));
  Random random(seed);
  ExecutorRig newer(&command_interpreter());
  ExecutorRig older(nullptr);
  for (int i = 0; i < 1500; ++i) {
    std::string line = forms[random.below(forms.size())];
    for (char& letter : line) {
      if (letter == 'K') letter = "abcdef"[random.below(6)];
      if (letter == 'V') letter = "123x"[random.below(4)];
    }
    const Bytes reply = newer.run(line);
    ASSERT_FALSE(reply.empty()) << line;
    ASSERT_EQ(older.run(line), reply) << line;
  }
}

TEST(DataExecutor, ConcurrentCommandsLoseNoChange) {
  for (const Interpreter* interpreter :
       std::vector<const Interpreter*>{&command_interpreter(), nullptr}) {
    ExecutorRig rig(interpreter);
    for (const char* line : {"append text x", "incr number"}) {
      std::vector<Bytes> replies = rig.run_all(std::vector<std::string>(9, line));
      std::ranges::sort(replies);
      for (std::size_t i = 0; i < 9; ++i)
        EXPECT_EQ(replies[i], ":" + std::to_string(i + 1) + "\r\n");
    }
  }
}

TEST(DataExecutor, AFieldIsReadWithoutItsHash) {
  ExecutorRig rig(&command_interpreter());
  for (const std::string key : {"a", "b", "c", "d"}) {
    std::string fill = "hset " + key;
    for (int i = 0; i < 1000; ++i) fill += " f" + std::to_string(i) + " " + std::to_string(i);
    ASSERT_EQ(rig.run(fill), ":1000\r\n");
  }
  rig.received_bytes = 0;
  const std::vector<Bytes> expected = {"$1\r\n1\r\n", "$1\r\n2\r\n", "$1\r\n3\r\n", ":1000\r\n"};
  EXPECT_EQ(rig.run_all({"hget a f1", "hget b f2", "hget c f3", "hlen d"}), expected);
  EXPECT_LT(rig.received_bytes, 5000U);
}

TEST(CommandInterpreter, RefusesWhatIsNoCommandOnItsKey) {
  ObjectSnapshot snapshot("k", Object(), {}, 10);
  const auto error_of = [&](BytesView operation) {
    const auto result = command_interpreter().run(operation, snapshot.partition(), {100});
    return result ? std::nullopt : std::optional(result.error().code);
  };
  const auto encoded = [](const ArgumentViews& words) { return encode_command(words, false, 0); };
  const Bytes valid = encoded({"get", "k"});
  EXPECT_EQ(error_of(valid), std::nullopt);
  for (std::size_t size = 0; size < valid.size(); ++size) {
    EXPECT_EQ(error_of(BytesView(valid).substr(0, size)), ErrorCode::invalid_argument);
  }
  EXPECT_EQ(error_of(encoded({"get", "other"})), ErrorCode::invalid_argument);
  EXPECT_EQ(error_of(encoded({"rename", "k", "other"})), ErrorCode::invalid_argument);
  EXPECT_EQ(error_of(encoded({"get"})), ErrorCode::version_mismatch);
  EXPECT_EQ(error_of(encoded({"flushall"})), ErrorCode::invalid_argument);
  EXPECT_EQ(error_of(encoded({"info"})), ErrorCode::version_mismatch);
  EXPECT_EQ(error_of(encoded({"future", "k"})), ErrorCode::version_mismatch);
  EXPECT_FALSE(snapshot.partition().has_steps());
}

}  // namespace
}  // namespace dynakv::resp
