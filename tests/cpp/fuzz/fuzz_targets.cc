#include "tests/cpp/fuzz/fuzz_targets.h"

#include <array>
#include <cstring>
#include <memory>
#include <optional>
#include <utility>

#include "dynakv/adapters/beast/beast_http.h"
#include "dynakv/adapters/json/json_parser.h"
#include "dynakv/adapters/openssl/openssl_digest.h"
#include "dynakv/adapters/openssl/openssl_tls.h"
#include "dynakv/adapters/wire/wire_codec.h"
#include "dynakv/adapters/wire/wire_sampler.h"
#include "dynakv/base/check.h"
#include "dynakv/domain/index/index_entries.h"
#include "dynakv/domain/index/index_query.h"
#include "dynakv/domain/layout/bucket_indexes.h"
#include "dynakv/domain/layout/layout_steps.h"
#include "dynakv/domain/layout/next_layout.h"
#include "dynakv/domain/object/context_token.h"
#include "dynakv/domain/object/object_format.h"
#include "dynakv/node/resp/connection/resp_parser.h"
#include "dynakv/node/resp/connection/resp_writer.h"
#include "dynakv/protocol/client/feed/feed_reader.h"
#include "dynakv/protocol/messages/any_message.h"
#include "dynakv/protocol/messages/membership/hello_padding.h"
#include "dynakv/protocol/storage/hint_table.h"
#include "dynakv/protocol/storage/store_keys.h"
#include "tests/cpp/fuzz/http_connection_target.h"
#include "tests/cpp/fuzz/lua_script_target.h"
#include "tests/cpp/fuzz/resp_connection_target.h"
#include "tests/cpp/fuzz/shared_rings.h"
#include "tests/cpp/fuzz/strong_target.h"
#include "tests/cpp/support/certificates.h"
#include "tests/cpp/support/core_cluster.h"
#include "tests/cpp/support/temp_directory.h"

namespace dynakv::fuzz {
namespace {

constexpr std::uint64_t kSampleSeed = 7;
constexpr NodeId kStranger{5, 5};

Object sample_object() {
  Object object(ObjectKind::siblings);
  object.put({}, {ActorId{1}, 3}, {"milk", "text/plain", {}, 0, 9});
  object.put({}, {ActorId{2}, 1}, {"tea", "", {}, 1'900'000'000'000, 8});
  return object;
}

Layout sample_layout() {
  std::vector<Member> members;
  for (std::uint64_t i = 1; i <= 3; ++i) {
    members.push_back({.id = {i, i}, .name = "n" + std::to_string(i), .address = "h:1"});
  }
  return first_layout(members, {}, {{"votes", {.kind = ObjectKind::last_write_wins}}}).value();
}

// ---------------------------------------------------------------- the wire

std::vector<Bytes> sample_frames() {
  MessageSampler sampler(kSampleSeed);
  std::vector<Bytes> frames;
  for (std::size_t type = 0; type < kMessageRows.size(); ++type) {
    Bytes frame(1, static_cast<char>(type));
    if (encode_message(sampler.message(type), frame)) frames.push_back(std::move(frame));
  }
  return frames;
}

/// The same frames with what their header must say of them (wire_codec.h). Without that, each
/// change would only find the checksum.
Bytes sealed(BytesView frames) {
  constexpr std::size_t kLengthOffset = 16;
  constexpr std::size_t kCrcOffset = 20;
  Bytes out(frames);
  for (std::size_t at = 0; at + kFrameHeaderBytes <= out.size();) {
    char* header = out.data() + at;
    std::memcpy(header, "DKV1", 4);
    header[4] = static_cast<char>(kWireVersion);
    std::uint32_t length = 0;
    std::memcpy(&length, header + kLengthOffset, sizeof(length));
    length = std::min(length, static_cast<std::uint32_t>(out.size() - at - kFrameHeaderBytes));
    std::memcpy(header + kLengthOffset, &length, sizeof(length));
    const std::uint32_t crc =
        crc32c({header + kFrameHeaderBytes, length}, crc32c({header, kCrcOffset}));
    std::memcpy(header + kCrcOffset, &crc, sizeof(crc));
    at += kFrameHeaderBytes + length;
  }
  return out;
}

/// The first byte says who sends it, and how the rest is cut.
void read_frames(BytesView changed) {
  if (changed.empty()) return;
  const Bytes frames = Bytes(changed.substr(0, 1)) + sealed(changed.substr(1));
  BytesView input = frames;
  const auto choice = static_cast<std::uint8_t>(input.front());
  constexpr std::array kSenders = {Sender::client, Sender::node, Sender::member};
  FrameReader reader;
  if (choice % 4 != 0) reader.accept(kSenders[choice % 4 - 1u]);
  input.remove_prefix(1);
  const std::size_t cut = choice < 128 ? input.size() : input.size() / 2;
  for (const BytesView part : {input.substr(0, cut), input.substr(cut)}) {
    reader.feed(part, choice % 8 != 7);
    for (;;) {
      auto next = reader.next();
      if (!next) return;
      if (!next->has_value()) break;
      Bytes again;
      DYNAKV_CHECK(encode_message(**next, again));
    }
  }
}

/// A message of a client that a running node takes.
void ask_node(BytesView input) {
  static testing::CoreCluster cluster(1, [] {
    BucketProperties alone;
    alone.n = 1;
    alone.r = alone.w = QuorumSize::count(1);
    return alone;
  }());
  FrameReader reader;
  reader.accept(Sender::client);
  const Bytes frames = sealed(input.substr(std::min<std::size_t>(1, input.size())));
  reader.feed(frames);
  while (auto next = reader.next()) {
    if (!next->has_value()) return;
    if (auto* head = data_head_of((*next)->body)) head->layout = cluster.layout.version;
    Outbox out;
    cluster.core(0).handle_message(cluster.now, kStranger, std::move(**next), out);
    cluster.end_step(0, out);
    cluster.queue.clear();
    DYNAKV_CHECK(!cluster.core(0).failure());
  }
}

// ---------------------------------------------------------------- values

std::vector<Bytes> sample_objects() {
  Object tombstone = sample_object();
  tombstone.remove(tombstone.context());
  Object lww(ObjectKind::last_write_wins);
  lww.put({}, {ActorId{1}, 1}, {"v"});
  return {encode_object(sample_object()), encode_object(tombstone), encode_object(lww)};
}

void read_object(BytesView input) {
  const auto object = decode_object(input);
  const auto outline = decode_outline(input);
  DYNAKV_CHECK(object.has_value() == outline.has_value());
  if (SimpleObject simple; !input.empty() && decode_simple_object(input, simple)) {
    DYNAKV_CHECK(object && encode_object(simple) == input);
  }
  if (!object) return;
  DYNAKV_CHECK(encode_object(*object) == input);
  Object joined = *object;
  joined.join(*object);
  DYNAKV_CHECK(joined == *object);
}

std::vector<Bytes> sample_contexts() {
  Bytes bytes;
  ByteWriter out(bytes);
  encode_context(sample_object().context(), out);
  return {bytes};
}

void read_context(BytesView input) {
  ByteReader in(input);
  const Context context = decode_context(in);
  if (!in.finished()) return;
  Bytes again;
  ByteWriter out(again);
  encode_context(context, out);
  DYNAKV_CHECK(again == input && context.descends(context));
}

/// Without the checksum at its end.
std::vector<Bytes> sample_tokens() {
  Bytes token = encode_token({sample_object().context(), 42});
  token.resize(token.size() - sizeof(std::uint32_t));
  return {token};
}

void read_token(BytesView input) {
  (void)decode_token(input);
  Bytes bytes(input);
  ByteWriter(bytes).fixed(crc32c(input));
  const auto token = decode_token(bytes);
  if (!token) return;
  // A token of an older version is written in the current one.
  const Bytes current = encode_token(*token);
  if (current[1] == bytes[1]) DYNAKV_CHECK(current == bytes);
  const auto again = decode_token(current);
  DYNAKV_CHECK(again && again->scope == token->scope && again->context == token->context);
}

Layout layout_with_feed() {
  Layout layout = sample_layout();
  layout.buckets.at("votes").feed_bytes = kFeedBytesMin;
  return layout;
}

/// Without the checksum at their ends.
std::vector<Bytes> sample_cursors() {
  std::vector<Bytes> samples;
  FeedCursor cursor = FeedCursor::at_start(layout_with_feed(), "votes", false);
  cursor.position_in({1, 1}, 7, false).offset = 300;
  for (const ScanPosition& scan :
       {ScanPosition{}, ScanPosition{ScanPosition::Stage::items, "place", item_key("a", "b")}}) {
    cursor.scan = scan;
    const Bytes encoded = encode_cursor(cursor);
    samples.push_back(encoded.substr(0, encoded.size() - sizeof(std::uint32_t)));
  }
  return samples;
}

void read_cursor(BytesView input) {
  static const Layout kLayout = layout_with_feed();
  (void)decode_cursor(input, "votes");
  Bytes bytes(input);
  ByteWriter(bytes).fixed(crc32c(input));
  const auto cursor = decode_cursor(bytes, "votes");
  if (!cursor) return;
  DYNAKV_CHECK(decode_cursor(encode_cursor(*cursor), "votes") == cursor.value());
  (void)FeedReader({.bucket = "votes"}, *cursor).next({}, kLayout);
}

// ---------------------------------------------------------------- indexes

/// An index, a line break, and a value.
std::vector<Bytes> sample_indexed_values() {
  return {
      "a.b|c,t:time,d:decimal\n"
      R"({"a":[{"b":[1,-2.5e3,"x\u0000"]},{"c":null}],)"
      R"("t":"2026-01-02T03:04:05.6+01:00","d":"1E+2"})",
      "n\\.m\n"
      R"({"n.m":[NaN,1e999,"\ud83d",true,[0]],"n.m":{}})"};
}

/// A query for everything returns a value at exactly one of its entries, if it has any.
void extract_entries(BytesView input) {
  const std::size_t line_end = std::min(input.find('\n'), input.size());
  const BytesView value = input.substr(line_end);
  (void)IndexQuery::make(parse_json, "a:time,b", {Bytes(input), Bytes(value)});
  const auto index = parse_index(input.substr(0, line_end));
  if (!index) return;
  DYNAKV_CHECK(parse_index(index->name).value().name == index->name);
  IndexExtractor extractor(parse_json);
  extractor.add(*index);
  Object object;
  object.put({}, {ActorId{9}, 1}, {Bytes(value)});
  const auto entries = extractor.entries_of("key", encode_object(object)).value().front();
  for (const bool is_reversed : {false, true}) {
    IndexQuery query =
        IndexQuery::make(parse_json, index->name, {.is_reversed = is_reversed}).value();
    const auto is_place = [&](const Bytes& entry) {
      DYNAKV_CHECK(key_of_entry(entry) == "key");
      return query.admits(entry, {&value, 1});
    };
    // Each entry costs a parse.
    if (entries.size() > 64) continue;
    DYNAKV_CHECK(std::ranges::count_if(entries, is_place) == (entries.empty() ? 0 : 1));
  }
}

// ---------------------------------------------------------------- layouts

Layout with_users() { return with_user(sample_layout(), "alice", {{Right::admin, "*"}}).value(); }

std::vector<Bytes> sample_layouts() {
  const Bytes digest(kPasswordDigestBytes, 'x');
  return {encode_layout(sample_layout()), encode_layout(with_users()),
          encode_layout(layout_with_feed()),
          encode_layout(with_index(sample_layout(), "orders", "a.b|c,t:time").value()),
          encode_layout(with_password(with_users(), "alice", digest).value())};
}

void read_layout(BytesView input) {
  const auto layout = decode_layout(input);
  // The oldest format is read, and not written.
  if (layout && input.front() != 1) DYNAKV_CHECK(encode_layout(*layout) == input);
}

std::vector<Bytes> sample_next_layouts() { return {encode_next(sample_layout(), with_users())}; }

void read_next_layout(BytesView input) {
  static const Layout parent = sample_layout();
  const auto next = decode_next(parent, input);
  if (next && has_same_places(parent, *next)) (void)check_next(parent, *next);
}

// ---------------------------------------------------------------- disks

/// Records of a node that has been in use: which one, and then the bytes that take its place.
const std::vector<std::pair<Bytes, Bytes>>& sample_records() {
  static const std::vector<std::pair<Bytes, Bytes>> records = [] {
    testing::CoreCluster cluster(3);
    (void)cluster.put(0, "k", "v");
    cluster.crash(2);
    (void)cluster.put(0, "k", "w");
    const auto written = cluster.node(0).store->written(Space::node_state);
    return std::vector<std::pair<Bytes, Bytes>>(written.begin(), written.end());
  }();
  return records;
}

std::vector<Bytes> sample_states() {
  std::vector<Bytes> inputs;
  for (std::size_t i = 0; i < sample_records().size(); ++i) {
    inputs.push_back(Bytes(1, static_cast<char>(i)) + sample_records()[i].second);
  }
  return inputs;
}

/// A node that starts with this record serves, or says why it does not.
void start_with_record(BytesView input) {
  if (input.empty()) return;
  const auto place = static_cast<std::uint8_t>(input.front()) % sample_records().size();
  MemoryStore store;
  for (std::size_t i = 0; i < sample_records().size(); ++i) {
    const auto& [key, value] = sample_records()[i];
    store.put(Space::node_state, key, i == place ? input.substr(1) : BytesView(value));
  }
  DYNAKV_CHECK(store.write_step().has_value());
  NodeCoreOptions options;
  options.name = "n0";
  options.address = "n0:1";
  options.ring_source = shared_ring;
  options.parse_json = parse_json;
  NodeCore core(options, store, Random(1));
  Outbox out;
  (void)core.start({Instant{1'000'000'000}, WallTime{1'700'000'000'000}}, {"boot-1", "place-1"},
                   out);
}

std::vector<Bytes> sample_keys() {
  return {object_key({"default", "k"}), hint_key({1, 2}, object_key({"b", "key"}))};
}

void read_store_key(BytesView input) {
  if (const auto parts = parse_object_key(input)) {
    DYNAKV_CHECK(object_key({parts->bucket, parts->key}).size() == input.size());
  }
  (void)parse_hint_key(input);
  (void)object_of_hint(input);
}

// ---------------------------------------------------------------- doors

std::vector<Bytes> sample_logins() {
  return {encode_padding({kWireVersion, {"shop", "secret"}}), "c2hvcDpzZWNyZXQ="};
}

void read_login(BytesView input) {
  const HelloPadding said = decode_padding(input);
  const HelloPadding again = decode_padding(encode_padding(said));
  DYNAKV_CHECK(again.login.user == said.login.user && again.login.password == said.login.password);
  const auto plain = decode_base64(input);
  DYNAKV_CHECK(!plain || plain->size() <= input.size());
}

std::vector<Bytes> sample_http() {
  return {"GET /metrics HTTP/1.1\r\nHost: n1\r\nAuthorization: Basic c2hvcDpz\r\n\r\n",
          "GET / HTTP/1.0\r\nConnection: close\r\n\r\n"};
}

void read_http(BytesView input) {
  HttpReader reader;
  const std::size_t cut = input.size() / 3;
  for (const BytesView part : {input.substr(0, cut), input.substr(cut)}) {
    reader.feed(part);
    for (;;) {
      const auto next = reader.next();
      if (!next) return;
      if (!next->has_value()) break;
      Bytes response;
      encode_http(**next, {}, {}, response);
      DYNAKV_CHECK(!response.empty());
    }
  }
}

std::vector<Bytes> sample_http_bodies() {
  return {
      "PUT /v1/buckets/b/keys/k?w=1 HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\n\r\nab"
      "GET /v1/buckets HTTP/1.0\r\n\r\n",
      "POST /v1/batch HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: "
      "chunked\r\n\r\n2\r\n{}\r\n0\r\n\r\n"};
}

void read_http_bodies(BytesView input) {
  constexpr std::size_t kBodyBytesMax = 64;
  HttpReader reader(kBodyBytesMax);
  const std::size_t cut = input.size() / 3;
  for (const BytesView part : {input.substr(0, cut), input.substr(cut)}) {
    reader.feed(part);
    for (;;) {
      const auto next = reader.next();
      if (!next) return;
      if (!next->has_value()) break;
      DYNAKV_CHECK((*next)->body.size() <= kBodyBytesMax);
    }
    DYNAKV_CHECK(reader.unread_bytes() <= kHttpLineBytesMax);
    DYNAKV_CHECK(reader.partial().body.size() <= kBodyBytesMax);
  }
}

std::vector<Bytes> sample_resp() {
  return {"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$9\r\nlong text\r\n*1\r\n$4\r\nPING\r\n",
          "SET \"a\\x41\\n\" 'b\\'c'\r\n\r\n*0\r\nGET a\n"};
}

std::vector<RespRequest> parse_in_parts(BytesView input, std::size_t part_bytes) {
  RespParser parser;
  std::vector<RespRequest> requests;
  for (std::size_t at = 0; at < input.size(); at += part_bytes) {
    parser.feed(input.substr(at, part_bytes));
    while (auto request = parser.next({.argument_bytes_max = 8})) {
      requests.push_back(std::move(*request));
      if (requests.back().kind == RespRequest::Kind::malformed) return requests;
    }
  }
  return requests;
}

/// Where the input is cut makes no difference, and a command survives its encoding.
void read_resp(BytesView input) {
  const std::vector<RespRequest> requests = parse_in_parts(input, input.size() + 1);
  DYNAKV_CHECK(requests == parse_in_parts(input, 1));
  for (const RespRequest& request : requests) {
    if (request.kind != RespRequest::Kind::command) continue;
    RespWriter encoded;
    encoded.bulks(request.arguments);
    RespParser parser;
    parser.feed(encoded.bytes);
    DYNAKV_CHECK(parser.next({}) == request);
  }
}

std::vector<Bytes> sample_handshakes() {
  // The beginning of a client's hello.
  return {Bytes("\x16\x03\x01\x00\x05\x01\x00\x00\x01\x03", 10), "GET / HTTP/1.1\r\n\r\n"};
}

void begin_tls(BytesView input) {
  static const TempDirectory directory;
  static const auto filters =
      load_tls(TestAuthority(directory.path()).certify("n1"), nullptr).value();
  const auto filter = filters->begin(false);
  Bytes plain;
  Bytes sealed;
  const Status opened = filter->open(input, plain);
  (void)filter->seal({}, sealed);
  DYNAKV_CHECK(plain.empty() && !(opened && filter->is_ready()));
}

constexpr std::array kTargets = {
    Target{"frames", read_frames, sample_frames},
    Target{"node", ask_node, sample_frames},
    Target{"object", read_object, sample_objects},
    Target{"context", read_context, sample_contexts},
    Target{"token", read_token, sample_tokens},
    Target{"cursor", read_cursor, sample_cursors},
    Target{"index", extract_entries, sample_indexed_values},
    Target{"layout", read_layout, sample_layouts},
    Target{"next_layout", read_next_layout, sample_next_layouts},
    Target{"node_state", start_with_record, sample_states, 500},
    Target{"store_key", read_store_key, sample_keys},
    Target{"login", read_login, sample_logins},
    Target{"http", read_http, sample_http},
    Target{"http_body", read_http_bodies, sample_http_bodies},
    Target{"http_connection", run_http_connection, sample_http_connections, 300},
    Target{"lua_script", run_lua_script, sample_lua_scripts, 1000},
    Target{"resp", read_resp, sample_resp},
    Target{"resp_connection", run_resp_connection, sample_resp_connections, 50},
    Target{"strong_connection", run_strong_connection, sample_strong_connections, 100},
    Target{"strong_record", read_strong_record, sample_strong_records},
    Target{"strong_writes", write_to_strong_buckets, sample_strong_writes, 300},
    Target{"tls", begin_tls, sample_handshakes, 5000},
};

}  // namespace

std::span<const Target> targets() { return kTargets; }

}  // namespace dynakv::fuzz
