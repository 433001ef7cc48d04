// Executes the steps of a recount (domain/strong/recount_step.h). Each does about one page of work.
#pragma once

#include "dynakv/domain/strong/transaction.h"
#include "dynakv/protocol/strong/execution/draft.h"
#include "dynakv/protocol/strong/execution/outcome.h"

namespace dynakv::strong {

/// REQUIRES: the transaction has a recount step, and the draft is of a single-partition bucket.
/// Errors: stale, if the snapshot has ended; invalid_argument; corruption; value_too_large.
WriteOutcome run_recount(const Transaction& transaction, Draft& draft);

}  // namespace dynakv::strong
