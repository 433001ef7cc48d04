// A node joins three others that hold a million keys: how long the moves take, and what those who
// use the cluster notice.
#include <algorithm>
#include <cstdio>
#include <string>
#include <vector>

#include "dynakv/domain/layout/next_layout.h"
#include "dynakv/domain/layout/slot_moves.h"
#include "bench/replicas.h"
#include "bench/rows.h"

namespace dynakv::bench {
namespace {

/// Times as long as RocksDB alone takes the same objects.
constexpr double kMoveGoal = 2;
/// Times as long as the same nodes take at rest.
constexpr double kMoveForegroundGoal = 2;

Layout layout_of(const Node& node) {
  return good(decode_layout(node.encoded_layout()), "a node has no layout");
}

void begin_join(const Replicas& replicas, const Member& newcomer) {
  const Layout layout = layout_of(*replicas.nodes().front());
  std::vector<Member> members = layout.members;
  members.push_back(newcomer);
  const Layout planned = good(next_layout(layout, members), "no plan");
  const Layout next = good(with_move(layout, planned), "no move");
  const auto client = good(Client::connect(replicas.addresses(), {}, kPatience), "no client");
  const auto batch = client->submit({StatusOperation{.next_layout = encode_layout(next)}});
  require(batch->wait_for(kPatience), "the change did not end");
  const auto replies = batch->results();
  const auto* error = get_if<ErrorReply>(&replies.front().outcome);
  require(error == nullptr, error == nullptr ? "" : "refused: " + error->error.message);
}

bool all_have(const Replicas& replicas, MoveStage stage) {
  return std::all_of(replicas.nodes().begin(), replicas.nodes().end(),
                     [&](const auto& node) { return layout_of(*node).move.stage == stage; });
}

/// One more node joins. Returns the seconds until it is read.
double join(Replicas& replicas, const Member& newcomer) {
  const double begun = wall_seconds_now();
  begin_join(replicas, newcomer);
  wait_until("the newcomer is read", [&] { return all_have(replicas, MoveStage::settled); });
  return wall_seconds_now() - begun;
}

/// Returns the seconds until the others have erased what they gave away.
double clear(const Replicas& replicas) {
  const double begun = wall_seconds_now();
  wait_until("nothing is left over", [&] { return replicas.sum_of("leftovers") == 0; });
  return wall_seconds_now() - begun;
}

/// `alone`: the seconds in which RocksDB takes what the newcomer gets.
void measure_speed(Replicas& replicas, double alone) {
  const double taken = join(replicas, replicas.start_newcomer());
  tell("a node joins, and has its share, against RocksDB alone", taken / alone, "x", kMoveGoal);
  std::printf("    the others have erased it %.1f s later\n", clear(replicas));
}

void measure_foreground(Replicas& replicas) {
  const Member newcomer = replicas.start_newcomer();
  const double p99 = replicas.p99_at_rest();
  std::printf("    p99 of puts and gets at rest: %.2f ms\n", p99);
  Foreground meanwhile(replicas.addresses());
  std::printf("    while clients use the nodes, one more has its share after %.1f s\n",
              join(replicas, newcomer));
  tell("p99 of puts and gets meanwhile", meanwhile.p99() / p99, "x", kMoveForegroundGoal);
  Foreground since(replicas.addresses());
  std::printf("    the others have erased it %.1f s later\n", clear(replicas));
  tell("p99 of puts and gets since", since.p99() / p99, "x", kMoveForegroundGoal);
}

}  // namespace

void run_move_rows(Report& report) {
  if (report.options().only != "moves") return;  // it takes minutes
  const std::uint64_t keys = report.options().count(1'000'000);
  std::printf("moves: three nodes with %llu keys of %zu B each; every put and get must succeed\n",
              static_cast<unsigned long long>(keys), kObjectBytes);
  Replicas replicas;
  const double alone = replicas.fill(keys);
  std::printf("    RocksDB alone takes the objects of a node in %.1f s\n", alone);
  replicas.start();
  (void)replicas.seconds_until_equal();
  measure_speed(replicas, alone * 3 / 4);
  measure_foreground(replicas);
  replicas.stop();
}

}  // namespace dynakv::bench
