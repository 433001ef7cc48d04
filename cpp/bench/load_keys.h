// The keys and values of a load: repeatable from one seed, with values that name their keys.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <random>
#include <string>
#include <string_view>

namespace dynakv::bench {

enum class LoadKind { kPut, kGet };

/// kSequential touches every key once per `keys` operations: it fills a store for gets.
enum class KeyOrder { kSequential, kUniform };

struct LoadOptions {
  /// For each client.
  int in_flight = 64;
  std::uint64_t operations = 0;
  std::uint64_t keys = 100'000;
  /// The number of the first key.
  std::uint64_t first_key = 0;
  std::size_t value_bytes = 100;
  LoadKind kind = LoadKind::kPut;
  KeyOrder distribution = KeyOrder::kUniform;
  std::uint64_t seed = 1;
};

class LoadKeys {
 public:
  explicit LoadKeys(const LoadOptions& options)
      : order_(options.distribution), keys_(options.keys), random_(options.seed) {}

  /// A number below LoadOptions::keys.
  std::uint64_t next() { return (order_ == KeyOrder::kUniform ? random_() : sequence_++) % keys_; }

 private:
  KeyOrder order_;
  std::uint64_t keys_;
  std::mt19937_64 random_;
  std::uint64_t sequence_ = 0;
};

inline constexpr std::size_t kKeyBytes = 16;

/// Different numbers give different keys.
std::array<char, kKeyBytes> key_bytes(std::uint64_t number);

/// Writes the key's number over the first bytes of `value`.
void fill_value(std::uint64_t number, std::string* value);
bool is_value_of(std::uint64_t number, std::string_view value);

}  // namespace dynakv::bench
