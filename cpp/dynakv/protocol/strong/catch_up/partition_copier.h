// Brings this node's replica of a partition up to date after it has missed effects.
//
// A copy reads, page by page and from one other owner, the records that changed after the replica's
// applied stamp. It proves the lowest applied stamp that the source had at any page. The sources
// are tried in turn until the replica has the base of its head.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "dynakv/protocol/machine/copy_pacer.h"
#include "dynakv/protocol/machine/page_timeout.h"
#include "dynakv/protocol/strong/acceptor/acceptor.h"

namespace dynakv::strong {

enum class PageMerge : std::uint8_t { merged, fenced, no_space, failed };
/// Nothing is merged of a page that predates a reap round of one of its keys.
PageMerge merge_page(const Shared& shared, const StrongPage& page);

class PartitionCopier final : public Machine {
 public:
  PartitionCopier(const Shared& shared, CopyPacer& pacer) : shared_(shared), pacer_(pacer) {}

  /// Begins the copies that PartitionStore has asked for. Ends each step.
  void flush(Now now, Outbox& out);
  /// The source of the partition's copy, if that began before this time and has made progress;
  /// otherwise nil.
  NodeId source_since(const PartitionName& partition, Instant time) const;

  /// A copy of it is in progress, or waits for its turn.
  bool is_behind(const PartitionName& partition) const {
    return copies_.contains(partition) || shared_.partitions.lagging().contains(partition);
  }
  std::size_t behind_count() const { return copies_.size() + shared_.partitions.lagging().size(); }

  MachineInputs inputs() const override {
    return {.timers = {TimerKind::partition_copier}, .waiter = Waiter::partition_copier};
  }
  void handle_message(Now now, const NodeId& from, Message&& message, Outbox& out) override;
  void handle_peer_down(Now now, const NodeId& peer, Outbox& out) override;
  void handle_timer(Now now, TimerId timer, Outbox& out) override;
  /// Copies outlast a layout that changes no owner and clears nothing.
  void handle_new_layout(Now now, const LayoutNews& news, Outbox& out) override;
  void add_to(Counters& counters) const override {
    counters["recovered_records"] += recovered_count_;
    counters["strong_catch_ups"] += copy_count_;
    counters["strong_partitions_behind"] += behind_count();
  }

 private:
  struct Copy {
    /// The last one is being read.
    std::vector<NodeId> sources;
    /// Every earlier source has answered, and had nothing more.
    bool has_heard_all = true;
    Instant begun_at;
    /// See PartitionStore::note_lagging().
    Stamp wanted = 0;
    /// When the copy began.
    std::uint32_t loss_accepted_at = 0;
    Stamp since = 0;
    Stamp lowest = 0;
    Bytes from;
    /// Zero while it waits for the pacer, a layout or a new connection.
    RequestId asked{};
    Instant asked_at;
    PageTimeout timeout;
  };
  using Copies = std::map<PartitionName, Copy>;

  void ask(Now now, Copies::iterator copy, bool follows_epoch, Outbox& out);
  /// Ends the copy if no source is left.
  void begin_source(Now now, Copies::iterator copy, Outbox& out);
  void end_source(Now now, Copies::iterator copy, bool has_answered, Outbox& out);
  void handle_page(Now now, Copies::iterator copy, const StrongPage& page, Outbox& out);
  /// Only before the first page, since another source starts from the beginning.
  void avoid_sick_source(Copy& copy) const;
  void follow_losses();

  const Shared& shared_;
  CopyPacer& pacer_;
  RequestIds ids_{Waiter::partition_copier};
  Copies copies_;
  std::uint64_t revision_ = 0;
  LayoutVersion layout_{};
  bool is_armed_ = false;
  /// After the disk has refused a page.
  Instant not_before_;
  std::uint64_t copy_count_ = 0;
  std::uint64_t recovered_count_ = 0;
};

}  // namespace dynakv::strong
