// The store of real nodes under a simulated disk: the very RocksDbStore, on files in memory that
// forget what a real disk forgets.
//
// It flushes after a number of written bytes that is drawn from the seed, and never because a
// memtable is full: how full one is depends on the heights of skip list nodes, which no seed
// decides. Its compactions follow from the flushes, and its upkeep runs in virtual time.
#pragma once

#include "dynakv/sim/cluster/sim_store.h"
#include "sim_run/memory_files.h"

namespace dynakv {

struct RocksDbSimOptions {
  /// False: a file system without fallocate(), on which the WAL can run out of space.
  bool can_allocate = true;
  FileFaults faults;
};
std::unique_ptr<SimStore> new_rocksdb_sim_store_with(Random random, RocksDbSimOptions options);

/// For SimulationOptions::store.
std::unique_ptr<SimStore> new_rocksdb_sim_store(Random random);

}  // namespace dynakv
