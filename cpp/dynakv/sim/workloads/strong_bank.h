// Clients that transfer amounts between the accounts of one strong partition, in transactions.
//
// The balances add up to zero. An account without a balance is deleted, so tombstones come and go.
#pragma once

#include <functional>
#include <memory>

#include "dynakv/domain/strong/transaction.h"
#include "dynakv/sim/workloads/strong_caller.h"

namespace dynakv {

class StrongBank {
 public:
  /// The partition is a collection, or a single-partition bucket with an empty key. The caller must
  /// outlive the bank, which must not move once it is used.
  StrongBank(StrongCaller& caller, Bytes keyspace, Bytes key, Bytes name)
      : caller_(caller),
        keyspace_(std::move(keyspace)),
        key_(std::move(key)),
        name_(std::move(name)) {}

  const Bytes& name() const { return name_; }
  /// A transfer after reading two accounts or all, or an audit from a snapshot.
  void use(int client);
  /// Audits the bank. `ended` is told whether that has succeeded.
  void read_all(const std::function<void(bool)>& ended);
  /// The same for deleting all accounts, which the history does not record.
  void delete_all(const std::function<void(bool)>& ended);

 private:
  struct Visit {
    int client = 0;
    strong::Transaction transaction;
    checks::StrongItems seen;
    /// Of a snapshot: the call that began it.
    checks::StrongCall first_call;
    /// The accounts of a transfer; empty for an audit.
    Bytes from;
    Bytes to;
    std::function<void(bool)> ended = [](bool) {};
    /// Repeated attempts for one page can fill a node with a small limit, which refuses the next.
    int overload_retries = 0;
  };
  using Result = std::function<void(const checks::StrongCall&, strong::TransactionResult)>;

  /// A failure ends the visit, and `then` is not called.
  void read(const std::shared_ptr<Visit>& visit, const strong::Transaction& request, Result then);
  void read_account(const std::shared_ptr<Visit>& visit, const Bytes& account);
  void read_page(const std::shared_ptr<Visit>& visit, const Bytes& start);
  void commit(const std::shared_ptr<Visit>& visit);
  WriteOperation operation_of(const strong::Transaction& request) const;

  StrongCaller& caller_;
  Bytes keyspace_;
  Bytes key_;
  Bytes name_;
};

}  // namespace dynakv
