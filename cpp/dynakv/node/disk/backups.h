// Makes backups of a node's store beside its loop: a directory that shares its files with the
// store, made without a pause, at the wish of a client.
//
// It holds everything that was acknowledged before it was asked for. A node can be started in it
// (NodeOptions::accept_backup), and StoredCopies reads it.
//
// Threads: all calls belong to one thread; the work is done on another.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "dynakv/node/support/helper.h"
#include "dynakv/protocol/machine/outbox.h"
#include "dynakv/protocol/storage/store.h"

namespace dynakv {

class Backups {
 public:
  /// `directory` holds the node's backups, each under its name. `notify` is called on the other
  /// thread when take_answers() has something.
  Backups(DurableStore& store, std::string directory, std::function<void()> notify)
      : store_(store), directory_(std::move(directory)), notify_(std::move(notify)) {}

  /// Begins the backup, or refuses it: one is made at a time.
  void begin(const Origin& client, const BackupRequest& request);
  /// Answers to clients: where the backup is, or why there is none.
  std::vector<Send> take_answers();

 private:
  /// On the other thread.
  Status save();

  DurableStore& store_;
  const std::string directory_;
  const std::function<void()> notify_;
  Origin client_;
  /// Where the backup goes that is being made; it stays the same until that has ended.
  std::string target_;
  std::vector<Send> answers_;
  /// Last: it uses the others. Null until somebody wishes a backup.
  std::unique_ptr<Helper> helper_;
};

}  // namespace dynakv
