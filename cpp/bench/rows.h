// The rows of the benchmark by file. Each function runs those that the report wants.
#pragma once

#include "bench/report.h"

namespace dynakv::bench {

/// Three real nodes on RocksDB and sockets, with different loads and options.
void run_cluster_rows(Report& report);

/// Batched writes and saved Merkle trees, each against a cluster without them.
void run_option_rows(Report& report);

/// Two nodes that share a machine, beside one.
void run_shard_rows(Report& report);

/// Three nodes with a million keys, some of which differ, and one that is wiped. Only when asked
/// for: --only antientropy, or a part of it, --only recovery or --only deletes.
void run_anti_entropy_rows(Report& report);

/// A node joins three others with a million keys. Only when asked for: --only moves.
void run_move_rows(Report& report);

/// Thirty million small keys. Only when asked for: --only load.
void run_load_rows(Report& report);

/// Values of 10 KB to 1 MiB. Only when asked for: --only large.
void run_large_rows(Report& report);

/// Five times as many puts as three nodes can bear. Only when asked for: --only overload.
void run_overload_rows(Report& report);

/// Simulated clusters of 100 and 1,000 nodes at rest. Only when asked for: --only wide.
void run_wide_rows(Report& report);

}  // namespace dynakv::bench
