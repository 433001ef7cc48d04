// Executes one request of a transaction (domain/strong/transaction.h) on a draft.
//
// While the head's stamp is unchanged, a read skips the validation.
#pragma once

#include <cstddef>

#include "dynakv/domain/strong/transaction.h"
#include "dynakv/protocol/strong/execution/draft.h"
#include "dynakv/protocol/strong/execution/outcome.h"

namespace dynakv::strong {

/// The keys that a transaction can name.
/// Of the stored records that one request validates, replaces or deletes.
inline constexpr std::size_t kTransactionStoredBytesMax = std::size_t{64} << 20;

struct TransactionScope {
  /// Of the names of their records.
  BytesView prefix;
  std::size_t key_bytes_max = 0;
  std::size_t value_bytes_max = 0;
};

/// The caller rolls the draft back after an error. Errors: condition_failed, if a check fails;
/// stale, if the snapshot has ended; key_too_large; value_too_large; invalid_argument.
WriteOutcome run_transaction(const Transaction& transaction, const TransactionScope& scope,
                             Draft& draft);

}  // namespace dynakv::strong
