// Makes backups of a node's store beside its loop: a directory that shares its files with the
// store, made without a pause, at the wish of a client.
//
// It holds everything that was acknowledged before it was asked for. A node can be started in it
// (NodeOptions::accept_backup), and StoredCopies reads it.
//
// A request whose name is ".completed-SECONDS" makes no backup. It reports that a cluster backup
// which began that many seconds ago is complete (LastBackup).
//
// Threads: all calls belong to one thread; the work is done on another.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "dynakv/node/disk/last_backup.h"
#include "dynakv/node/support/helper.h"
#include "dynakv/node/support/node_options.h"
#include "dynakv/protocol/machine/outbox.h"
#include "dynakv/protocol/storage/store.h"

namespace dynakv {

class Backups {
 public:
  /// `notify` is called on the other thread when take_answers() has something.
  Backups(DurableStore& store, const NodeOptions& options, std::function<void()> notify)
      : store_(store),
        directory_(backup_directory(options)),
        notify_(std::move(notify)),
        last_backup_(store.is_on_disk() ? options.data_dir : "") {}

  /// Begins the backup, or refuses it: one is made at a time.
  void begin(const Origin& client, const BackupRequest& request);
  /// Answers to clients: where the backup is, or why there is none.
  std::vector<Send> take_answers();
  const LastBackup& last_backup() const { return last_backup_; }

 private:
  /// On the other thread.
  Status save();

  DurableStore& store_;
  const std::string directory_;
  const std::function<void()> notify_;
  LastBackup last_backup_;
  Origin client_;
  /// Where the backup goes that is being made; it stays the same until that has ended.
  std::string target_;
  std::vector<Send> answers_;
  /// Last: it uses the others. Null until somebody wishes a backup.
  std::unique_ptr<Helper> helper_;
};

}  // namespace dynakv
