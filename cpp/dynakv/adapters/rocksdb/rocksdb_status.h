// rocksdb::Status ends here: the one place that turns it into our errors (INVARIANTS §1.6).
#pragma once

#include <rocksdb/status.h>

#include <string>

#include "dynakv/base/result.h"
#include "dynakv/protocol/storage/store.h"

namespace dynakv {

/// No space is disk_full; Corruption (a checksum, a missing or impossible file) is corruption;
/// every other failure is storage. REQUIRES: !status.ok(), and not NotFound, which is an answer.
Error error_of(const rocksdb::Status& status, const std::string& what);

/// Out of space on the disk, or beyond a limit or quota of it.
bool is_no_space(const rocksdb::Status& status);

/// The disk or the file system has found a block unreadable.
bool is_media_error(const rocksdb::Status& status);

/// RocksDB could open CURRENT only at its second attempt, and has blamed direct I/O for that.
bool is_passing_open_error(const rocksdb::Status& status);

/// Why `directory` was not opened. As error_of, with three exceptions: a directory in use is
/// invalid_argument, and the message names the process; missing files are corruption, and the
/// message says what to do; unknown column families are version_mismatch.
Error open_error(const rocksdb::Status& status, const std::string& directory);

/// The version_mismatch for a directory that a later release wrote; `evidence` says how that shows.
Error newer_format_error(const std::string& directory, const std::string& evidence);

}  // namespace dynakv
