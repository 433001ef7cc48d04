#include "dynakv/node/resp/data/scored.h"

namespace dynakv::resp {

std::vector<Scored> members_by_rank(const strong::SortedSet& set, IndexRange ranks,
                                    bool is_reversed) {
  std::vector<Scored> members;
  if (ranks.size() == 0) return members;
  set.walk_from(ranks.first, is_reversed, [&](BytesView member, double score) {
    members.push_back({Bytes(member), score});
    return members.size() < ranks.size();
  });
  return members;
}

void reply_with_members(RespWriter& reply, std::span<const Scored> members, bool has_scores) {
  reply.array(members.size() * (has_scores && !reply.is_resp3 ? 2 : 1));
  for (const auto& [member, score] : members) {
    if (has_scores && reply.is_resp3) reply.array(2);
    reply.bulk(member);
    if (has_scores) reply.real(score);
  }
}

void store_members(DataCall& call, std::span<const Scored> members) {
  call.key().apply({StepKind::clear});
  const strong::SortedSet target = sorted_set_at(call, call.arguments[1]);
  for (const auto& [member, score] : members) value_or_throw(target.set(member, score));
  call.reply.count(members.size());
}

void remove_members(const DataCall& call, BytesView key, std::span<const Scored> members) {
  const strong::SortedSet set = sorted_set_at(call, key);
  if (members.size() == set.size()) return void(Key(call.partition, key).apply({StepKind::clear}));
  for (const Scored& each : members) set.erase(each.member);
}

}  // namespace dynakv::resp
