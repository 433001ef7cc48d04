// Which items the present owners hold of a large strong partition that this node has given away.
//
// The digests of a busy partition never match (HeldSlots). But an owner's applied stamp promises
// all items up to it, or later versions. After an accepted loss, it does so only for later items.
#pragma once

#include <cstddef>
#include <optional>

#include "dynakv/domain/strong/partition_name.h"
#include "dynakv/protocol/routing/replication.h"
#include "dynakv/protocol/strong/replica/voter_state.h"

namespace dynakv {

class HeldItems {
 public:
  struct Dependencies {
    const Identity& identity;
    const ClusterView& view;
    const strong::VoterState& voter;
    const HandoverOptions& options;
  };
  explicit HeldItems(const Dependencies& dependencies) : uses_(dependencies) {}

  void forget() { state_ = {}; }
  /// This copy is being handed over singly. After many items of one partition, its owners are
  /// asked.
  void note_single(const KeyRef& key, BytesView object, RequestIds& ids, Outbox& out);
  void handle_reply(const Origin& from, const StrongPage& page);

  /// Whether a majority of each group of owners has the object, or a later version.
  bool contains(BytesView store_key, BytesView object) const;
  /// The store key is among the items of the partition for which they have answered.
  bool is_within(BytesView store_key) const {
    return state_.held != 0 && store_key.starts_with(state_.head) && store_key != state_.head;
  }

 private:
  struct Question {
    RequestId id{};
    /// Owners count if they have these effects, and those have at least `lowest`.
    strong::Stamp wanted = 0;
    strong::Stamp lowest = 0;
    Replication holders;
  };
  struct State {
    /// Its store key.
    Bytes head;
    std::uint32_t loss_accepted_at = 0;
    std::size_t asks_at_count = 0;
    std::size_t single_count = 0;
    strong::Stamp held = 0;
    std::optional<Question> question;
  };

  Dependencies uses_;
  State state_;
};

}  // namespace dynakv
