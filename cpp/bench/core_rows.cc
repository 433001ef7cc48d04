#include <string>

#include "bench/core_pump.h"
#include "bench/rows.h"

namespace dynakv::bench {
namespace {

void run_pump_rows(Report& report, int node_count) {
  const std::string suffix = "_n" + std::to_string(node_count);
  if (!report.wants_any({"core_put" + suffix, "core_get" + suffix})) return;
  const std::uint64_t count = report.options().count(node_count == 1 ? 300'000 : 60'000);
  CorePump pump(node_count);
  pump.run_puts(kCoreKeys);
  const std::string shape = " through NodeCore on memory, N=" + std::to_string(node_count) +
                            ", 64 in flight for each node, no sockets, one thread";
  report.run({.name = "core_put" + suffix, .what = "put with context" + shape, .store = [&](int) {
                return measure(count, [&] { pump.run_puts(count); });
              }});
  report.run({.name = "core_get" + suffix, .what = "get" + shape, .store = [&](int) {
                return measure(count, [&] { pump.run_gets(count); });
              }});
}

/// What Merkle trees cost each put.
void run_trees_row(Report& report) {
  if (!report.wants("core_trees")) return;
  const std::uint64_t count = report.options().count(60'000);
  ProtocolOptions protocol;
  protocol.anti_entropy.is_on = false;
  CorePump without(3, protocol);
  CorePump with(3);
  for (CorePump* pump : {&without, &with}) pump->run_puts(kCoreKeys);
  report.run({.name = "core_trees",
              .what = "put as in core_put_n3, with Merkle trees against without",
              .floor_name = "no trees",
              .floor = [&](int) { return measure(count, [&] { without.run_puts(count); }); },
              .store = [&](int) { return measure(count, [&] { with.run_puts(count); }); }});
}

}  // namespace

void run_core_rows(Report& report) {
  run_pump_rows(report, 1);
  run_pump_rows(report, 3);
  run_trees_row(report);
}

}  // namespace dynakv::bench
