// What the commands on sorted sets share.
#pragma once

#include <span>
#include <vector>

#include "dynakv/node/resp/data/data_commands.h"
#include "dynakv/protocol/containers/sorted_set.h"

namespace dynakv::resp {

struct Scored {
  Bytes member;
  double score = 0;
};

inline strong::SortedSet sorted_set_at(const DataCall& call, BytesView key) {
  return strong::SortedSet(call.container(key, DataType::sorted_set));
}

/// The members with these ranks in that direction.
std::vector<Scored> members_by_rank(const strong::SortedSet& set, IndexRange ranks,
                                    bool is_reversed);
/// In RESP3, each member and its score are an array of their own.
void reply_with_members(RespWriter& reply, std::span<const Scored> members, bool has_scores);
/// Replaces the call's first key, and replies with the number of members.
void store_members(DataCall& call, std::span<const Scored> members);
/// REQUIRES: they are distinct members of the key.
void remove_members(const DataCall& call, BytesView key, std::span<const Scored> members);

}  // namespace dynakv::resp
