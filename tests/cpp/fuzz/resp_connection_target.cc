#include "tests/cpp/fuzz/resp_connection_target.h"

#include <cstdint>
#include <cstdlib>
#include <string>
#include <utility>

#include "dynakv/base/check.h"
#include "dynakv/node/resp/connection/pipeline.h"
#include "dynakv/node/resp/execution/interpreter.h"
#include "tests/cpp/fuzz/single_node.h"

namespace dynakv::fuzz {
namespace {

struct ClientHabits {
  std::size_t piece_bytes = 0;
  std::size_t output_room = 0;
  /// The time slice is over at every so-manyth question.
  unsigned slice_length = 0;
  bool is_evicted = false;
  /// Null: the front end runs the commands itself, as it does for owners of an older release.
  const Interpreter* interpreter = nullptr;
  /// Empty: the first write creates it, after two scans that take longer than most inputs.
  BytesView first_database = "db0";
  bool is_strong = false;
};

/// One node with one connection. Each input gets a new one, so that a failure can be replayed.
class RespNode final : FrontendHost, ConnectionProblems {
 public:
  explicit RespNode(const ClientHabits& habits) : habits_(habits) {
    service_.set_slice([this] { return ++slice_questions_ % habits_.slice_length == 0; });
    cluster_.filter = [this](const NodeId&, const NodeId& to, const Message& message) {
      if (to == service_.id()) service_.receive(Message(message));
      return to != service_.id();
    };
  }

  Bytes converse(BytesView input) {
    while (!input.empty()) {
      const BytesView piece = input.substr(0, habits_.piece_bytes);
      input.remove_prefix(piece.size());
      pipeline_.feed(piece);
      is_woken_ = true;
      turn();
    }
    if (habits_.is_evicted) pipeline_.cancel();
    is_woken_ = true;
    // Longer than any timeout or delay; a command that waits beyond it was forgotten.
    constexpr int kQuietTurnCountMax = 1000;
    // A blocking command renews its wait a few times, and then its client leaves.
    constexpr int kWaitTurnCount = 5;
    for (int quiet = 0; is_woken_ || !pipeline_.is_idle();) {
      quiet = turn() ? 0 : quiet + 1;
      DYNAKV_CHECK(quiet < kQuietTurnCountMax);
      if (quiet == 0) continue;
      is_woken_ = pipeline_.is_delayed();
      if (quiet == kWaitTurnCount) pipeline_.end_input();
      cluster_.advance(milliseconds(100));
    }
    pipeline_.cancel();
    DYNAKV_CHECK(pipeline_.held_bytes() == 0 && service_.held_bytes() == 0);
    return std::move(output_);
  }

 private:
  /// False if nothing happened.
  bool turn() {
    service_.begin_turn(cluster_.now, cluster_.core(0));
    service_.advance();
    const bool was_woken = std::exchange(is_woken_, false);
    if (was_woken) {
      const std::size_t before = output_.size();
      pipeline_.advance(output_, habits_.output_room);
      is_woken_ = is_woken_ || output_.size() - before >= habits_.output_room;
    }
    service_.advance();
    const bool has_requests = service_.has_requests();
    while (auto request = service_.take_request()) {
      cluster_.queue.push_back({service_.id(), cluster_.id(0), std::move(*request)});
    }
    cluster_.run();
    DYNAKV_CHECK(!cluster_.core(0).failure());
    return was_woken || is_woken_ || has_requests;
  }

  const NodeCore& core() const override { return *cluster_.nodes.front()->core; }
  NodeStatus status() const override {
    return {.id = core().id(), .slots = core().slots_owned(), .counters = core().counters()};
  }
  void handle_connection_exception(const std::string&, const std::string& what) override {
    check_failed(__FILE_NAME__, __LINE__, what.c_str());
  }

  const ClientHabits habits_;
  testing::CoreCluster cluster_ =
      single_node(habits_.first_database, habits_.interpreter, habits_.is_strong);
  const NodeOptions options_{
      .name = "n0", .creates_strong_databases = false, .script_timeout = milliseconds(20)};
  DataService service_{options_, Random(1), shared_ring};
  resp::Server server_{.context = {options_, *this, *this, service_}};
  resp::Pipeline pipeline_{{.server = server_, .caller = Caller(service_), .id = 1},
                           [this] { is_woken_ = true; }};
  Bytes output_;
  unsigned slice_questions_ = 0;
  bool is_woken_ = false;
};

/// A script that loops must not look like a hang.
const Interpreter* fuzzed_interpreter() {
  static const auto kInterpreter = resp::make_interpreter(milliseconds(20));
  return kInterpreter.get();
}

/// Checks that the output consists of whole replies, and returns their number.
std::size_t count_replies(BytesView output) {
  std::size_t count = 0;
  std::int64_t elements_owed = 0;
  while (!output.empty()) {
    if (elements_owed == 0) {
      ++count;
    } else {
      --elements_owed;
    }
    const std::size_t end = output.find("\r\n");
    DYNAKV_CHECK(end != BytesView::npos && end > 0);
    const char type = output.front();
    const std::int64_t size = parse_integer(output.substr(1, end - 1)).value_or(-2);
    output.remove_prefix(end + 2);
    if (BytesView("+-:_,#(").find(type) != BytesView::npos || size == -1) continue;
    DYNAKV_CHECK(size >= 0);
    if (type == '$' || type == '=') {
      const auto length = static_cast<std::size_t>(size);
      DYNAKV_CHECK(length < output.size() && output.substr(length, 2) == "\r\n");
      output.remove_prefix(length + 2);
    } else {
      DYNAKV_CHECK(type == '*' || type == '~' || type == '%' || type == '>');
      elements_owed += type == '%' ? 2 * size : size;
    }
  }
  DYNAKV_CHECK(elements_owed == 0);
  return count;
}

}  // namespace

std::vector<Bytes> sample_resp_connections() {
  std::vector<Bytes> samples{
      "\x01*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$2\r\n41\r\nINCR k\nAPPEND k x\nSETRANGE k 9 y\nGET k\n",
      "\x0aHELLO 3\nHSET h a 1 b 2\nHRANDFIELD h -9 WITHVALUES\nHSCAN h 0 MATCH [a-c]*\nINFO\n",
      "\x13SADD s a b\nMULTI\nSPOP s\nSUNIONSTORE t s u\nGET s\nSRANDMEMBER t -20000\nEXEC\n",
      "\x1cMSET a 1 b 2\nKEYS *\nSCAN 0 COUNT 1\nRENAME a c\nCOPY b b DB 1\nFLUSHALL\nDBSIZE\n",
      "\x65SET k v PX 9\nEXPIRE k 5 GT\nAUTH ann secret\nCLIENT LIST ID 1\nRESET\nQUIT\nPING\n"};
  std::string_view group;
  for (const resp::Command& command : resp::commands()) {
    if (std::exchange(group, command.group) != command.group) samples.emplace_back("\x07");
    if (command.name == "quit" || command.name.ends_with("subscribe")) continue;
    Bytes& sample = samples.back().append(command.name);
    for (int i = 1; i < std::abs(command.arity); ++i) sample += i == 1 ? " k" : " 1";
    sample += '\n';
  }
  return samples;
}

void run_resp_connection(BytesView input) {
  if (input.empty()) return;
  const unsigned choice = static_cast<std::uint8_t>(input.front());
  input.remove_prefix(1);
  const ClientHabits odd{.piece_bytes = std::size_t{1} << (choice % 8),
                         .output_room = (choice & 8) != 0 ? 1 : kResponseBytesMax,
                         .slice_length = 1 + choice / 16 % 4,
                         .is_evicted = choice >= 192,
                         .interpreter = fuzzed_interpreter(),
                         .first_database = choice % 16 == 1 ? "" : "db0"};
  const ClientHabits plain{input.size(), kResponseBytesMax, 1u << 30};
  const std::size_t count = count_replies(RespNode(odd).converse(input));
  const std::size_t expected = count_replies(RespNode(plain).converse(input));
  // The number of confirmations and messages is not that of the commands.
  if (resp::lower_case(input).find("subscribe") != Bytes::npos) return;
  DYNAKV_CHECK(odd.is_evicted ? count <= expected : count == expected);
}

std::vector<Bytes> sample_strong_connections() {
  std::vector<Bytes> samples = sample_resp_connections();
  Bytes members;
  for (int i = 0; i < 40; ++i) members += " " + std::to_string(i % 7) + " m" + std::to_string(i);
  samples.push_back(
      "\x02RPUSH l" + members +
      "\nLINSERT l AFTER m3 x\nLREM l -2 1\nLTRIM l 3 -4\nSORT l ALPHA GET # STORE t\n"
      "COPY l c\nRENAME c l\nLMOVE l l LEFT RIGHT\nFLUSHDB\nBLPOP l t 0\nPING\n");
  samples.push_back(
      "\x13HELLO 3\nZADD z" + members +
      "\nZRANGE z (1 5 BYSCORE REV LIMIT 1 2\nZRANGEBYLEX z [m (n\nZPOPMAX z 9\n"
      "ZUNIONSTORE u 2 z z WEIGHTS 1 inf\nZRANDMEMBER u -3\nZREMRANGEBYRANK u 2 -9\n");
  samples.push_back(
      "\x24HSET h" + members +
      "\nWATCH h k\nMULTI\nFLUSHDB\nBITFIELD k SET i5 #3 9\nEVAL \"redis.call('publish', "
      "'c', 'm') return redis.call('hgetall', 'h')\" 0\nEXEC\nPSUBSCRIBE c*\nPING\n");
  return samples;
}

void run_strong_connection(BytesView input) {
  if (input.empty()) return;
  const unsigned choice = static_cast<std::uint8_t>(input.front());
  count_replies(RespNode({.piece_bytes = std::size_t{4} << (choice % 8),
                          .output_room = (choice & 8) != 0 ? 1 : kResponseBytesMax,
                          .slice_length = 1 + choice / 16 % 4,
                          .is_evicted = choice >= 192,
                          .interpreter = fuzzed_interpreter(),
                          .is_strong = true})
                    .converse(input.substr(1)));
}

}  // namespace dynakv::fuzz
