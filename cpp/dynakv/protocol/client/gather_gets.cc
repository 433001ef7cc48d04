#include "dynakv/protocol/client/gather_gets.h"

#include <algorithm>
#include <utility>

#include "dynakv/protocol/messages/client/get_request.h"
#include "dynakv/protocol/messages/client/multi_get_messages.h"

namespace dynakv {
namespace {

/// Gets to one node, by the places of their effects.
struct Gathering {
  std::size_t first = 0;
  std::vector<std::size_t> others;
};

/// Null for everything that is not to be gathered.
const GetRequest* get_in(const Effect& effect) {
  const auto* send = std::get_if<Send>(&effect);
  if (send == nullptr || send->to.size() != 1) return nullptr;
  const auto* get = get_if<GetRequest>(&send->message.body);
  return get != nullptr && !get->head.explain ? get : nullptr;
}

bool has_same_terms(const GetRequest& a, const GetRequest& b) {
  return a.r == b.r && a.read_repair == b.read_repair && a.head.mode == b.head.mode &&
         a.head.layout == b.head.layout && a.head.time_left == b.head.time_left &&
         a.head.bucket == b.head.bucket && a.context_only == b.context_only &&
         a.accepts_one_owner == b.accepts_one_owner && a.head.may_move == b.head.may_move &&
         a.is_direct == b.is_direct && a.original_r == b.original_r;
}

SingleGet single_of(Send& send) {
  auto& get = get_as<GetRequest>(send.message.body);
  return {send.message.id, get.head.key, std::exchange(get.operation, {})};
}

/// The first get's effect becomes that of all, and the others become empty.
void unite(std::vector<Effect>& effects, const Gathering& gathering) {
  Send& first = std::get<Send>(effects[gathering.first]);
  MultiGet all;
  all.gets.reserve(1 + gathering.others.size());
  all.gets.push_back(single_of(first));
  all.terms = std::move(get_as<GetRequest>(first.message.body));
  all.terms.head.key.clear();
  for (const std::size_t place : gathering.others) {
    Send& other = std::get<Send>(effects[place]);
    all.gets.push_back(single_of(other));
    other.to.clear();
  }
  first.message = {RequestId{}, std::move(all)};
}

}  // namespace

void gather_gets(std::vector<Effect>& effects, std::size_t count_min) {
  std::vector<Gathering> gatherings;
  for (std::size_t place = 0; place < effects.size(); ++place) {
    const GetRequest* get = get_in(effects[place]);
    if (get == nullptr) continue;
    const NodeId& to = std::get<Send>(effects[place]).to.front();
    const auto fits = [&](const Gathering& each) {
      const Send& first = std::get<Send>(effects[each.first]);
      return first.to.front() == to && each.others.size() + 1 < kMultiGetMax &&
             has_same_terms(get_as<GetRequest>(first.message.body), *get);
    };
    // The newest first: older ones are full, or on other terms.
    const auto found = std::find_if(gatherings.rbegin(), gatherings.rend(), fits);
    if (found != gatherings.rend()) {
      found->others.push_back(place);
    } else {
      gatherings.push_back({place, {}});
    }
  }
  for (const Gathering& gathering : gatherings) {
    if (gathering.others.size() + 1 >= count_min) unite(effects, gathering);
  }
  std::erase_if(effects, [](const Effect& effect) {
    const auto* send = std::get_if<Send>(&effect);
    return send != nullptr && send->to.empty();
  });
}

}  // namespace dynakv
