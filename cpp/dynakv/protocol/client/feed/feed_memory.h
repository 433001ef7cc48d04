// What a reader last read of the keys that it has read most recently, so that the entries of a
// write's other replicas cause no further read, and no further delivery.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>

#include "dynakv/base/hash.h"
#include "dynakv/base/id_map.h"

namespace dynakv {

/// It holds from half of these to all.
inline constexpr std::size_t kFeedMemoryKeys = 131'072;

class FeedMemory {
 public:
  struct Read {
    /// feed_digest() of the object.
    std::uint64_t digest = 0;
    /// A hash of its visible siblings.
    std::uint64_t state = 0;
  };

  explicit FeedMemory(std::size_t key_count) : generation_size_(key_count / 2) {}

  /// Null if the key is not remembered. `name` is a hash of the key and its keyspace.
  const Read* find(const Hash128& name) const {
    for (const auto& generation : generations_) {
      if (const Kept* kept = generation->get(Name{name.low})) {
        return kept->rest_of_name == name.high ? &kept->read : nullptr;
      }
    }
    return nullptr;
  }

  void note(const Hash128& name, const Read& read) {
    if (const auto at = generations_[0]->find(Name{name.low}); at != generations_[0]->end()) {
      at->second = {name.high, read};
      return;
    }
    if (generations_[0]->size() >= generation_size_) {
      generations_[1] = std::exchange(generations_[0], std::make_unique<Generation>());
    }
    generations_[0]->add(Name{name.low}, Kept{name.high, read});
  }

 private:
  enum class Name : std::uint64_t {};
  struct Kept {
    std::uint64_t rest_of_name = 0;
    Read read;
  };
  using Generation = IdMap<Name, Kept>;

  std::size_t generation_size_;
  /// The newer one comes first.
  std::array<std::unique_ptr<Generation>, 2> generations_{std::make_unique<Generation>(),
                                                          std::make_unique<Generation>()};
};

}  // namespace dynakv
