// Runs random schedules of layouts that change, and looks for a broken promise: an acknowledged
// write that a read can miss or that the store itself erased, two layouts after the same one, a
// change that does not end. docs/internals/layouts.md has the rules in words.
//
// Usage: dynakv_layout_model [--n 3] [--w 2] [--r 2] [--schedules 100000] [--first 1]
//                            [--events 200] [--without RULE | each | none]
// --first is the seed of the first schedule. Schedules that break a promise are counted, and the
// first one is told in as few events as were found to do. "each" leaves out every rule in turn, and
// prints the first schedule that then breaks a promise. The exit status is 1 when one was broken
// with all rules.
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <string_view>
#include <type_traits>

#include "tools/layout_story.h"

namespace {

using dynakv::layout_model::Cluster;
using dynakv::layout_model::kRules;
using dynakv::layout_model::Schedule;
using dynakv::layout_model::Search;
using dynakv::layout_model::Step;

struct Figures {
  std::uint64_t broken = 0;
  std::uint64_t first_broken = 0;
  /// Sums over all schedules.
  std::uint64_t layouts = 0;
  std::uint64_t switches = 0;
  std::uint64_t writes = 0;
  std::uint64_t lost_copies = 0;
};

void add(const Cluster& cluster, Figures& figures) {
  figures.layouts += static_cast<std::uint64_t>(cluster.layout_count);
  for (int i = 0; i < cluster.layout_count; ++i) {
    const bool is_used = cluster.said_known[static_cast<std::size_t>(i)] != 0;
    figures.switches += is_used && cluster.layout(i).step == Step::switched;
  }
  figures.writes += static_cast<std::uint64_t>(dynakv::layout_model::count(cluster.acked));
  for (const std::uint8_t losses : cluster.losses) figures.lost_copies += losses;
}

void tell_broken(const Search& search, std::uint64_t seed) {
  Schedule schedule;
  const char* violation = search.run(seed, &schedule).violation;
  schedule = search.shrink(seed, std::move(schedule));
  std::printf("seed %llu: %s\n%s", static_cast<unsigned long long>(seed), violation,
              tell(search, seed, schedule).c_str());
}

Figures run(const Search& search, std::uint64_t first, std::uint64_t count) {
  Figures figures;
  for (std::uint64_t seed = first; seed < first + count; ++seed) {
    const Cluster cluster = search.run(seed);
    add(cluster, figures);
    if (cluster.violation == nullptr) continue;
    if (figures.broken++ == 0) figures.first_broken = seed;
  }
  return figures;
}

struct Arguments {
  Search search;
  std::uint64_t first = 1;
  std::uint64_t schedules = 100000;
  bool without_each = false;
};

bool parse(std::string_view name, const char* value, Arguments& arguments) {
  const auto number = std::strtoull(value, nullptr, 10);
  auto& options = arguments.search.options;
  if (name == "--without") {
    arguments.without_each = std::string_view(value) == "each";
    for (std::size_t i = 0; i < kRules.size(); ++i) {
      if (kRules[i].name == value) options.left_out |= 1U << i;
    }
    return options.left_out != 0 || arguments.without_each || std::string_view(value) == "none";
  }
  const auto set = [number](auto& target) {
    target = static_cast<std::remove_reference_t<decltype(target)>>(number);
    return true;
  };
  if (name == "--n") return set(options.n);
  if (name == "--w") return set(options.w);
  if (name == "--r") return set(options.r);
  if (name == "--events") return set(arguments.search.events);
  if (name == "--first") return set(arguments.first);
  return name == "--schedules" && set(arguments.schedules);
}

void run_without_each(Arguments arguments) {
  for (std::size_t i = 0; i < kRules.size(); ++i) {
    arguments.search.options.left_out = 1U << i;
    const std::uint64_t end = arguments.first + arguments.schedules;
    std::uint64_t seed = arguments.first;
    while (seed < end && arguments.search.run(seed).violation == nullptr) ++seed;
    const std::string found = seed < end ? "seed " + std::to_string(seed) : "no schedule";
    std::printf("%-13s %s\n", std::string(kRules[i].name).c_str(), found.c_str());
    std::fflush(stdout);
  }
}

int usage() {
  std::fprintf(stderr,
               "usage: dynakv_layout_model [--n 3] [--w 2] [--r 2] [--schedules 100000]\n"
               "                           [--first 1] [--events 200]\n"
               "                           [--without RULE | each | none]\nrules:\n");
  for (const auto& rule : kRules) {
    std::fprintf(stderr, "  %-13s %s\n", std::string(rule.name).c_str(),
                 std::string(rule.text).c_str());
  }
  return 2;
}

}  // namespace

int main(int argc, char** argv) {
  Arguments arguments;
  for (int i = 1; i < argc; i += 2) {
    if (i + 1 >= argc || !parse(argv[i], argv[i + 1], arguments)) return usage();
  }
  const auto& options = arguments.search.options;
  const bool fits = options.n >= 1 && options.n <= 5 && options.w >= 1 && options.w <= 3 &&
                    options.r >= 1 && options.r <= 3 && options.w + options.r > options.n &&
                    options.w <= options.n && options.r <= options.n;
  if (!fits) return usage();
  if (arguments.without_each) {
    run_without_each(arguments);
    return 0;
  }

  const auto start = std::chrono::steady_clock::now();
  const Figures figures = run(arguments.search, arguments.first, arguments.schedules);
  const std::chrono::duration<double> took = std::chrono::steady_clock::now() - start;
  if (figures.broken != 0) tell_broken(arguments.search, figures.first_broken);
  const auto mean = [&arguments](std::uint64_t sum) {
    return static_cast<double>(sum) / static_cast<double>(arguments.schedules);
  };
  std::printf(
      "N=%d W=%d R=%d: %llu schedules, %llu broken, %.0f s; each had %.1f layouts, "
      "%.2f switches, %.1f acknowledged writes, %.1f lost copies\n",
      options.n, options.w, options.r, static_cast<unsigned long long>(arguments.schedules),
      static_cast<unsigned long long>(figures.broken), took.count(), mean(figures.layouts),
      mean(figures.switches), mean(figures.writes), mean(figures.lost_copies));
  return figures.broken != 0 && options.left_out == 0 ? 1 : 0;
}
