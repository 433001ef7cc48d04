#include "bench/report.h"

#include <rocksdb/version.h>
#include <sys/utsname.h>

#include <algorithm>
#include <cstdio>
#include <fstream>
#include <thread>
#include <utility>
#include <nlohmann/json.hpp>

#include "bench/verdict.h"

namespace dynakv::bench {
namespace {

using Json = nlohmann::ordered_json;

/// Rounds done at the most for each that is kept.
constexpr int kTriesForEachRound = 2;

std::string format(const char* pattern, double value) {
  char text[64];
  std::snprintf(text, sizeof(text), pattern, value);
  return text;
}

/// Three significant digits, or all before the point.
std::string number(double value) {
  if (value >= 100) return format("%.0f", value);
  if (value >= 10) return format("%.1f", value);
  return format(value >= 1 ? "%.2f" : "%.3f", value);
}

std::string text_of(const Spread& spread) {
  return number(spread.median) + " [" + number(spread.min) + " .. " + number(spread.max) + "]";
}

Json json_of(const Spread& spread) { return {spread.median, spread.min, spread.max}; }

template <typename Get>
Spread spread_by(const std::vector<Sample>& samples, Get get) {
  std::vector<double> values;
  for (const Sample& sample : samples) values.push_back(get(sample));
  return spread_of(std::move(values));
}

double rate_of(const Sample& sample) { return sample.operations_per_second(); }
double cpu_of(const Sample& sample) { return sample.cpu_us_per_operation(); }
double p50_of(const Sample& sample) { return sample.p50_us; }
double p99_of(const Sample& sample) { return sample.p99_us; }

template <typename Get>
std::vector<double> ratios_of(const Row& row, Get get) {
  std::vector<double> ratios;
  for (std::size_t i = 0; i < row.stores.size(); ++i) {
    ratios.push_back(get(row.stores[i]) / get(row.floors[i]));
  }
  return ratios;
}

/// Those that the goal is about.
std::vector<double> main_ratios_of(const Row& row) {
  return ratios_of(row, row.plan.compare == Compare::rate ? rate_of : p50_of);
}

/// REQUIRES: the row has a goal.
const char* verdict_of(const Row& row) {
  return verdict_on({*row.plan.goal, row.plan.compare == Compare::rate},
                    median_interval(main_ratios_of(row)));
}

void print_samples(const std::string& label, const std::vector<Sample>& samples) {
  std::printf("    %-30s %s /s   CPU %s us", label.c_str(),
              text_of(spread_by(samples, rate_of)).c_str(),
              text_of(spread_by(samples, cpu_of)).c_str());
  if (samples.front().p50_us > 0) {
    std::printf("   p50 %s us   p99 %s us", text_of(spread_by(samples, p50_of)).c_str(),
                text_of(spread_by(samples, p99_of)).c_str());
  }
  std::printf("\n");
}

Json json_samples(const std::vector<Sample>& samples) {
  Json json{{"per_second", json_of(spread_by(samples, rate_of))},
            {"cpu_us", json_of(spread_by(samples, cpu_of))}};
  if (samples.front().p50_us > 0) {
    json["p50_us"] = json_of(spread_by(samples, p50_of));
    json["p99_us"] = json_of(spread_by(samples, p99_of));
  }
  return json;
}

Json json_row(const Row& row) {
  const RowPlan& plan = row.plan;
  Json json{{"name", plan.name},
            {"what", plan.what},
            {"rounds", row.stores.size()},
            {"noisy_rounds", row.noisy_rounds},
            {"operations", row.stores.front().operations},
            {"store", json_samples(row.stores)}};
  if (!plan.floor) return json;
  const std::vector<double> ratios = main_ratios_of(row);
  json.update({{"floor_name", plan.floor_name},
               {"floor", json_samples(row.floors)},
               {"ratio", json_of(spread_of(ratios))},
               {"cpu_ratio", json_of(spread_of(ratios_of(row, cpu_of)))}});
  if (const auto within = median_interval(ratios))
    json["median_within"] = {within->low, within->high};
  if (plan.goal) json.update({{"goal", *plan.goal}, {"verdict", verdict_of(row)}});
  return json;
}

std::string cpu_model() {
  std::ifstream file("/proc/cpuinfo");
  for (std::string line; std::getline(file, line);) {
    const std::size_t colon = line.find(": ");
    if (line.starts_with("model name") && colon != std::string::npos) return line.substr(colon + 2);
  }
  return "unknown CPU";
}

std::string machine() {
  utsname system{};
  (void)::uname(&system);
  return std::to_string(std::thread::hardware_concurrency()) + " cores, " + cpu_model() + ", " +
         system.sysname + " " + system.release;
}

}  // namespace

Report::Report(BenchOptions options) : options_(std::move(options)) {}

bool Report::wants(const std::string& name) const {
  const std::string& only = options_.only;
  if (only.find(',') == std::string::npos) return name.find(only) != std::string::npos;
  return ("," + only + ",").find("," + name + ",") != std::string::npos;
}

bool Report::wants_any(const std::vector<std::string>& names) const {
  for (const std::string& name : names) {
    if (wants(name)) return true;
  }
  return false;
}

void Report::run(const RowPlan& plan) {
  if (!wants(plan.name)) return;
  Row row{.plan = plan};
  if (plan.floor) (void)plan.floor(0);
  (void)plan.store(0);
  const int rounds = options_.rounds * (options_.quick ? 1 : plan.round_factor);
  const int tries_max = rounds * kTriesForEachRound;
  for (int round = 1; static_cast<int>(row.stores.size()) < rounds; ++round) {
    const double others = cpu_seconds_of_others();
    const double begin = wall_seconds_now();
    Sample floor;
    if (plan.floor) floor = plan.floor(round);
    const Sample store = plan.store(round);
    const double foreign =
        (cpu_seconds_of_others() - others) / std::max(wall_seconds_now() - begin, 1e-3);
    const bool noisy = foreign > kForeignCoresMax;
    const int tries_left = tries_max - round;
    const int missing = rounds - static_cast<int>(row.stores.size());
    if (noisy && !options_.quick && tries_left >= missing) {
      ++row.rounds_done_again;
      continue;
    }
    if (noisy) ++row.noisy_rounds;
    if (plan.floor) row.floors.push_back(floor);
    row.stores.push_back(store);
  }
  print(row);
  json_rows_.push_back(json_row(row).dump());
}

void Report::print(const Row& row) const {
  if (options_.json) return;
  if (json_rows_.empty()) {
    std::printf(
        "median [least .. most] of %d rounds, each: floor, then store; CPU of the whole process "
        "for each operation\n\n",
        options_.rounds);
  }
  const RowPlan& plan = row.plan;
  std::printf("%s: %s\n", plan.name.c_str(), plan.what.c_str());
  if (plan.round_factor > 1) std::printf("    in %zu rounds\n", row.stores.size());
  if (plan.floor) print_samples(plan.floor_name, row.floors);
  print_samples(plan.floor ? "DynaKV" : "", row.stores);
  if (plan.floor) {
    const bool by_rate = plan.compare == Compare::rate;
    const std::vector<double> ratios = main_ratios_of(row);
    std::printf("    %-30s %s", by_rate ? "ratio of rates" : "ratio of medians",
                text_of(spread_of(ratios)).c_str());
    std::printf("   of CPU %s", text_of(spread_of(ratios_of(row, cpu_of))).c_str());
    if (const auto interval = median_interval(ratios)) {
      std::printf("\n    %-30s %s .. %s", "its median, 90 % sure", number(interval->low).c_str(),
                  number(interval->high).c_str());
    }
    if (plan.goal) {
      std::printf("   goal %s %s: %s", by_rate ? ">=" : "<=", number(*plan.goal).c_str(),
                  verdict_of(row));
    }
    std::printf("\n");
  }
  if (row.rounds_done_again > 0 || row.noisy_rounds > 0) {
    std::printf("    other processes were busy: %d rounds done again, %d kept\n",
                row.rounds_done_again, row.noisy_rounds);
  }
  std::fflush(stdout);
}

void Report::begin() const {
  if (options_.json) return;
  std::printf("%s\n%s, RocksDB %s\n\n", options_.command_line.c_str(), machine().c_str(),
              rocksdb::GetRocksVersionAsString().c_str());
  std::fflush(stdout);
}

std::string Report::json() const {
  Json json{{"command", options_.command_line},
            {"machine", machine()},
            {"rocksdb", rocksdb::GetRocksVersionAsString()},
            {"rounds", options_.rounds},
            {"rows", Json::array()}};
  for (const std::string& row : json_rows_) json["rows"].push_back(Json::parse(row));
  return json.dump(1) + "\n";
}

void Report::end() const {
  if (options_.json) std::fputs(json().c_str(), stdout);
  if (options_.keep.empty()) return;
  std::ofstream file(options_.keep);
  file << json() << std::flush;
  require(file.good(), "cannot write " + options_.keep);
}

}  // namespace dynakv::bench
