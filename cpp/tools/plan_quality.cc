// Prints how well the planner changes who owns the slots, and what the ring's draft (placement.h)
// makes of the same changes.
//
// Usage: dynakv_plan_quality [NODES...]     (3 10 100 1000)
//
// Each number of nodes is shown twice: all alike, and in three zones with capacities of 50, 100 and
// 200. The changes follow each other: a node joins, one dies and is replaced, one gets twice its
// capacity, one leaves. above is the heaviest node's distance from its fair share, in slots; moved
// counts the copies of slots that a node gets and did not have, least how many any plan must move.
#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <vector>

#include "dynakv/base/random.h"
#include "dynakv/domain/layout/placement.h"
#include "dynakv/domain/layout/plan_report.h"
#include "dynakv/domain/layout/planner.h"
#include "dynakv/domain/layout/shares.h"

namespace {

using dynakv::Assignment;
using dynakv::Layout;
using dynakv::Member;
using dynakv::PlanReport;

constexpr std::size_t kCopies = 3;

class Table {
 public:
  Table(std::size_t nodes, bool is_mixed) : random_(nodes), is_mixed_(is_mixed) {
    for (std::size_t i = 0; i < nodes; ++i) {
      layout_.members.push_back(make_member());
    }
  }

  void print() {
    print_row("begin");
    layout_.members.push_back(make_member());
    print_row("join");
    layout_.members[1].id = {random_.next(), random_.next()};
    print_row("replace");
    layout_.members[0].capacity_percent *= 2;
    print_row("capacity");
    layout_.members.erase(layout_.members.begin() + 2);
    print_row("leave");
  }

 private:
  Member make_member() {
    const std::size_t index = layout_.members.size();
    Member member;
    member.id = {random_.next(), random_.next()};
    if (is_mixed_) {
      member.zone = "dc1/r" + std::to_string(index % 3);
      member.capacity_percent = 50U << random_.below(3);
    }
    return member;
  }

  void print_row(const char* change) {
    const std::vector<dynakv::Place> places = dynakv::places_of(layout_);
    const auto start = std::chrono::steady_clock::now();
    const Assignment next = dynakv::plan_assignment(planned_, places, kCopies);
    const std::chrono::duration<double, std::milli> took = std::chrono::steady_clock::now() - start;
    const std::vector<dynakv::PlanPart> all = {{places, kCopies}};
    const PlanReport plan = dynakv::report_plan(planned_, next, all);
    const Assignment draft{next.members, kCopies, dynakv::place_slots(places, kCopies)};
    const PlanReport other = dynakv::report_plan(drafted_, draft, all);
    std::printf("%6zu  %-5s  %-8s  %6.1f %6zu %6zu %6.0f  %8.1f %6zu\n", places.size(),
                is_mixed_ ? "mixed" : "alike", change, above_share(plan), plan.moved,
                plan.moved_least, took.count(), above_share(other), other.moved);
    planned_ = next;
    drafted_ = draft;
  }

  static double above_share(const PlanReport& report) {
    return report.heaviest_slots -
           static_cast<double>(report.heaviest_share) / static_cast<double>(dynakv::kPartsPerSlot);
  }

  dynakv::Random random_;
  bool is_mixed_;
  Layout layout_;
  Assignment planned_;
  Assignment drafted_;
};

}  // namespace

int main(int argc, char** argv) {
  std::vector<std::size_t> sizes;
  for (int i = 1; i < argc; ++i) {
    sizes.push_back(std::strtoul(argv[i], nullptr, 10));
  }
  if (sizes.empty()) {
    sizes = {3, 10, 100, 1000};
  }
  if (*std::min_element(sizes.begin(), sizes.end()) < kCopies) {
    std::fprintf(stderr, "usage: dynakv_plan_quality [NODES...]   (each at least 3)\n");
    return 2;
  }
  std::printf("                          planned                       drafted\n");
  std::printf(" nodes         change     above  moved  least     ms     above  moved\n");
  for (const std::size_t nodes : sizes) {
    for (const bool is_mixed : {false, true}) {
      Table(nodes, is_mixed).print();
    }
  }
  return 0;
}
