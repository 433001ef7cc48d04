// Clients of the single keys and the locks of a strong bucket.
#pragma once

#include <cstdint>
#include <functional>
#include <set>

#include "dynakv/domain/strong/lock_request.h"
#include "dynakv/sim/workloads/strong_caller.h"

namespace dynakv {

class StrongKeys {
 public:
  /// The caller must outlive it.
  explicit StrongKeys(StrongCaller& caller) : caller_(caller) {}

  /// A random read, write, compare-and-set or delete; some writes have a TTL.
  void use_register(int client, const Bytes& key);
  /// A read or an increment.
  void use_counter(int client, const Bytes& key);
  /// Acquires the lock, and then extends, releases or abandons it.
  void use_lock(int client, const Bytes& name);

  /// Those that were used.
  const std::set<Bytes>& keys() const { return keys_; }
  /// `ended` is told whether the read has succeeded.
  void read_key(const Bytes& key, const std::function<void(bool)>& ended);
  /// The same for a delete, which the history does not record.
  void delete_key(const Bytes& key, const std::function<void(bool)>& ended);

 private:
  struct Holding {
    int client = 0;
    Bytes name;
    std::uint64_t token = 0;
    /// The lock's value in the history, which changes with each extension.
    Bytes lease;
    bool has_failed = false;
  };
  using Reader = std::function<void(bool has_read, const Bytes& value, std::uint64_t version)>;

  void read(int client, const Bytes& key, Reader then);
  /// `step` has the expectation; the write is added.
  void write(int client, WriteOperation operation, checks::StrongStep step);
  void request_lock(Holding holding, const strong::LockRequest& request);
  void hold(const Holding& holding);

  StrongCaller& caller_;
  std::set<Bytes> keys_;
};

}  // namespace dynakv
