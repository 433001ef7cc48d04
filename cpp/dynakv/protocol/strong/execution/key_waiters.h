// Which operations wait for which keys of a partition, and in which order a write wakes them.
//
// After a write, the key's waiters run one at a time by rank, for as long as the key exists. So one
// pushed element wakes one waiter, and a waiter for another type does not hold up the next.
//
// A request that waits for a lock or a key may be at any proposer, or between two attempts. Its
// sender therefore withdraws it by a retry under the same ticket that takes nothing
// (ClientSession::withdraw). If an earlier attempt has succeeded, the retry returns its receipt.
// Otherwise it leaves a receipt of its own, which stops every earlier attempt, also one at a
// proposer that was paused.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "dynakv/base/bytes.h"
#include "dynakv/domain/strong/key_wait.h"

namespace dynakv::strong {

struct Operation;

class KeyWaiters {
 public:
  using Waiter = std::list<Operation>::iterator;
  /// The rank, and a number that makes it unique.
  using Order = std::pair<std::uint64_t, std::uint64_t>;
  struct Entry {
    std::vector<Bytes> keys;
    Order order;
  };

  Entry add(std::vector<Bytes> keys, const KeyWait& wait, Waiter waiter);
  /// Does nothing if the entry is empty, as it is afterwards.
  void remove(Entry& entry);

  /// Returns whether the key has waiters.
  bool note_written(BytesView key);
  bool has_written_keys() const { return !written_.empty(); }
  /// The waiter to run next, if any.
  std::optional<Waiter> next(const std::function<bool(BytesView key)>& exists);

 private:
  struct Line {
    std::map<Order, Waiter> waiters;
    /// The key is in `written_`, and the waiters up to `last_woken` have had their turn.
    bool is_written = false;
    std::optional<Order> last_woken;
  };

  std::map<Bytes, Line, std::less<>> lines_;
  std::deque<Bytes> written_;
};

}  // namespace dynakv::strong
