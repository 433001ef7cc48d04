#include "sim_run/frontends/commands.h"

#include <algorithm>
#include <array>
#include <string>
#include <utility>

namespace dynakv::frontend_sim {
namespace {

constexpr std::array<BytesView, 3> kElements{"x", "y", "z"};
constexpr int kStringCount = 3;
/// Keys are replaced after so many writes. Otherwise one removal in doubt would excuse every loss
/// for the rest of the run, and later writes would hide what an error did.
constexpr int kWritesPerKey = 12;

Bytes key_name(KeyUse use, int number) { return static_cast<char>(use) + std::to_string(number); }

}  // namespace

Access* CommandSource::add(Access::Kind kind, Bytes key, Bytes element) {
  if (kind != Access::Kind::read) ++write_counts_[use_of(key)];
  return &history_.emplace_back(Access{.kind = kind,
                                       .key = std::move(key),
                                       .element = std::move(element),
                                       .connection = connection_,
                                       .number = history_.size()});
}

Access* CommandSource::add_write(Random& random, Bytes key, Bytes element) {
  Access* write = add(Access::Kind::write, std::move(key), std::move(element));
  Bytes& value = write->value.emplace();
  if (use_of(write->key) == KeyUse::set) return write;
  value = "v" + std::to_string(write->number);
  // A parser that loses its place takes this for the end of something.
  if (random.chance(1, 4)) value += "\r\n\r\n$1\r\n";
  if (random.chance(1, 8)) value.append(random.below(1500), '.');
  return write;
}

Bytes CommandSource::current_key(KeyUse use, int write_count) const {
  const auto count = write_counts_.find(use);
  return key_name(use, count == write_counts_.end() ? 0 : count->second / write_count);
}

Command CommandSource::draw(Random& random, bool for_redis) {
  const std::uint64_t choice = random.below(for_redis ? 100 : 92);
  if (choice < 32) return draw_string(random, for_redis);
  if (choice < 46) return draw_collection(random, KeyUse::hash);
  if (choice < 60) return draw_collection(random, KeyUse::set);
  if (choice < 72) return draw_counter(random, KeyUse::counter);
  if (choice < 80) return draw_counter(random, KeyUse::hash_of_counters);
  if (choice < 92) return draw_expiring(random, for_redis);
  return draw_log(random);
}

Command CommandSource::draw_string(Random& random, bool for_redis) {
  const Bytes prefix = current_key(KeyUse::string, kStringCount * kWritesPerKey) + "-";
  const Bytes key = prefix + std::to_string(random.below(kStringCount));
  const std::uint64_t choice = random.below(for_redis ? 100 : 90);
  if (choice < 35) return {.accesses = {add(Access::Kind::read, key)}};
  if (choice < 65) return {.accesses = {add_write(random, key)}};
  if (choice < 73) return {.accesses = {add(Access::Kind::remove, key)}};
  if (choice >= 90) {
    return {Command::Verb::exchange, {add(Access::Kind::read, key), add_write(random, key)}};
  }
  Command command{Command::Verb::many_keys};
  for (int i = 0; i < kStringCount; ++i) {
    const Bytes each = prefix + std::to_string(i);
    command.accesses.push_back(choice < 83 ? add(Access::Kind::read, each)
                                           : add_write(random, each));
  }
  return command;
}

Command CommandSource::draw_collection(Random& random, KeyUse use) {
  const Bytes key = current_key(use, 2 * kWritesPerKey);
  const Bytes element(kElements.at(random.below(kElements.size())));
  const std::uint64_t choice = random.below(100);
  if (choice < 40) return {.accesses = {add_write(random, key, element)}};
  if (choice < 55) return {.accesses = {add(Access::Kind::remove, key, element)}};
  if (choice < 75) return {.accesses = {add(Access::Kind::read, key, element)}};
  Command command{Command::Verb::whole_key};
  for (const BytesView each : kElements) {
    const Access::Kind kind = choice < 96 ? Access::Kind::read : Access::Kind::remove;
    command.accesses.push_back(add(kind, key, Bytes(each)));
  }
  return command;
}

Command CommandSource::draw_counter(Random& random, KeyUse use) {
  const Bytes key = current_key(use, checks::kIncrementsPerCounter);
  const Bytes element = use == KeyUse::counter ? "" : "n";
  if (random.chance(1, 3)) return {.accesses = {add(Access::Kind::read, key, element)}};
  const int index = write_counts_[use] % checks::kIncrementsPerCounter;
  Access* increment = add(Access::Kind::increment, key, element);
  increment->amount = checks::amount_of_increment(index);
  return {.accesses = {increment}};
}

Command CommandSource::draw_expiring(Random& random, bool for_redis) {
  const int count = write_counts_[KeyUse::expiring];
  if (count > 0 && random.chance(2, 3)) {
    const auto number = static_cast<int>(random.between(std::max(0, count - 3), count - 1));
    return {.accesses = {add(Access::Kind::read, key_name(KeyUse::expiring, number))}};
  }
  Access* write = add_write(random, key_name(KeyUse::expiring, count));
  write->ttl = for_redis ? milliseconds(random.between(1, 3000)) : seconds(random.between(1, 3));
  if (random.chance(1, 4)) write->ttl = seconds(1'000'000);
  return {.accesses = {write}};
}

Command CommandSource::draw_log(Random& random) {
  const Bytes key = current_key(KeyUse::log, kWritesPerKey);
  if (random.chance(1, 3)) return {.accesses = {add(Access::Kind::read, key)}};
  Access* append = add(Access::Kind::append, key);
  append->value = std::to_string(append->number) + ",";
  return {.accesses = {append}};
}

Command CommandSource::draw_healthy(Random& random, bool may_read) {
  const Bytes key = key_name(KeyUse::healthy_counter, static_cast<int>(random.below(2)));
  if (may_read && random.chance(1, 2)) return {.accesses = {add(Access::Kind::read, key)}};
  Access* increment = add(Access::Kind::increment, key);
  increment->amount = random.between(1, 9);
  return {.accesses = {increment}};
}

}  // namespace dynakv::frontend_sim
