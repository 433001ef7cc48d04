#include <string>
#include <vector>

#include "dynakv/adapters/wire/wire_codec.h"
#include "dynakv/base/hash.h"
#include "dynakv/base/random.h"
#include "dynakv/domain/layout/ring.h"
#include "dynakv/domain/object/object_format.h"
#include "bench/rows.h"
#include "bench/samples.h"

namespace dynakv::bench {
namespace {

RowPlan join_row(const BenchOptions& options, std::uint64_t siblings) {
  const std::uint64_t count = options.count(1'000'000);
  const std::string name = siblings == 1 ? "join_1" : "join_3";
  return {.name = name,
          .what = "join of two objects that differ in one write; 3 actors, siblings: " +
                  std::to_string(siblings),
          .store = [=](int) {
            const Object older = object_of(siblings, 100);
            const Object newer = after_one_write(older);
            return measure(count, [&] {
              for (std::uint64_t i = 0; i < count; ++i) {
                Object joined = newer;
                joined.join(older);
                keep(joined);
              }
            });
          }};
}

void run_object_rows(Report& report) {
  const BenchOptions& options = report.options();
  report.run(join_row(options, 1));
  report.run(join_row(options, 3));
  const std::uint64_t count = options.count(3'000'000);
  const Object object = object_of(1, 100);
  const Bytes encoded = encode_object(object);
  report.run({.name = "object_encode", .what = "object of 100 B, 3 actors", .store = [&](int) {
                return measure(count, [&] {
                  for (std::uint64_t i = 0; i < count; ++i) keep(encode_object(object));
                });
              }});
  report.run({.name = "object_decode", .what = "the same", .store = [&](int) {
                return measure(count, [&] {
                  for (std::uint64_t i = 0; i < count; ++i) keep(decode_object(encoded));
                });
              }});
}

Layout layout_of(std::size_t nodes) {
  std::vector<Member> members(nodes);
  Random random(nodes);
  for (std::size_t i = 0; i < nodes; ++i) {
    members[i].id = {random.next(), random.next()};
    members[i].name = "n" + std::to_string(i);
  }
  return first_layout(std::move(members), BucketProperties{}, {}).value();
}

void run_ring_rows(Report& report) {
  const BenchOptions& options = report.options();
  const std::uint64_t lookups = options.count(20'000'000);
  if (report.wants("ring_lookup")) {
    const Ring ring = Ring::build(layout_of(10));
    report.run({.name = "ring_lookup",
                .what = "hash of a 16 B key and its preference list, 10 nodes, N=3",
                .store = [&](int) {
                  Bytes key(16, 'k');
                  return measure(lookups, [&] {
                    for (std::uint64_t i = 0; i < lookups; ++i) {
                      ++key[i & 15];
                      keep(ring.preference_list(slot_of(token_of_key(key)), 3));
                    }
                  });
                }});
  }
  for (const std::size_t nodes : {3, 10, 100, 1000}) {
    const std::string name = "ring_build_" + std::to_string(nodes);
    if (!report.wants(name)) continue;
    const Layout layout = layout_of(nodes);
    const std::uint64_t builds = nodes >= 1000 ? 1 : 3;
    report.run({.name = name, .what = "the whole table", .store = [&](int) {
                  return measure(builds, [&] {
                    for (std::uint64_t i = 0; i < builds; ++i) keep(Ring::build(layout));
                  });
                }});
  }
}

Sample encode_run(std::uint64_t count, const std::function<void(std::string&)>& encode) {
  constexpr std::size_t kBufferBytes = 64 << 10;
  std::string out;
  return measure(count, [&] {
    for (std::uint64_t i = 0; i < count; ++i) {
      if (out.size() > kBufferBytes) out.clear();
      encode(out);
    }
    keep(out);
  });
}

void run_codec_rows(Report& report) {
  const std::uint64_t count = report.options().count(5'000'000);
  const Message message = replica_put();
  report.run({.name = "codec_encode",
              .what = "ReplicaPut, 16 B key, object of 100 B, with checksum",
              .store = [&](int) {
                return encode_run(count,
                                  [&](std::string& out) { (void)encode_message(message, out); });
              }});
  Bytes frame;
  require(encode_message(message, frame), "encode");
  report.run({.name = "codec_decode", .what = "the same", .store = [&](int) {
                FrameReader reader;
                reader.accept(Sender::member);
                return measure(count, [&] {
                  for (std::uint64_t i = 0; i < count; ++i) decode_once(reader, frame);
                });
              }});
}

}  // namespace

void run_value_rows(Report& report) {
  run_object_rows(report);
  run_ring_rows(report);
  run_codec_rows(report);
}

}  // namespace dynakv::bench
