#include "dynakv/domain/layout/layout_steps.h"

#include <algorithm>
#include <map>
#include <span>
#include <utility>
#include <vector>

#include "dynakv/base/byte_io.h"
#include "dynakv/domain/layout/bucket_copies.h"
#include "dynakv/domain/layout/datacenters.h"
#include "dynakv/domain/layout/dead_members.h"
#include "dynakv/domain/layout/next_layout.h"
#include "dynakv/domain/layout/slot_moves.h"

namespace dynakv {
namespace {

/// How encode_next() says it.
enum class Form : std::uint8_t {
  whole,
  next_stage,
  given_up,
  life,
  /// Without the owners of slots, which are those of the parent.
  same_places,
};

/// So many of these owners know that reads have switched, that the others are too few for a
/// majority of their datacenter.
bool is_known_in_each(std::span<const std::uint16_t> owners, const std::vector<bool>& knows,
                      const std::vector<std::uint16_t>& datacenters) {
  std::map<std::uint16_t, std::pair<std::size_t, std::size_t>> counts;  // owners, and who knows
  for (const std::uint16_t owner : owners) {
    auto& [count, known] = counts[datacenters[owner]];
    ++count;
    known += knows[owner] ? 1 : 0;
  }
  return std::all_of(counts.begin(), counts.end(), [](const auto& each) {
    const auto& [count, known] = each.second;
    return count - known <= count / 2;
  });
}

/// Of each slot enough of the owners before know that reads have switched, so that the others are
/// too few to answer one among themselves.
bool is_switch_known(const Layout& layout, const std::vector<bool>& knows) {
  std::vector<std::pair<std::size_t, std::size_t>> quorums;  // n, and how many must know
  const auto add = [&](const BucketProperties& bucket) {
    const auto n =
        std::min<std::size_t>(static_cast<std::size_t>(bucket.n), layout.move.others.copies);
    const auto r = static_cast<std::size_t>(bucket.r.resolve(bucket.n).value_or(1));
    quorums.emplace_back(n, n - std::min(r, n) + 1);
  };
  for (const auto& [name, bucket] : layout.buckets) add(layout.other_properties_of(name));
  std::sort(quorums.begin(), quorums.end());
  quorums.erase(std::unique(quorums.begin(), quorums.end()), quorums.end());
  const std::vector<std::uint16_t> datacenters = datacenters_of(layout.members);
  const bool counts_by_datacenter = has_datacenters(layout.members);
  for (std::size_t slot = 0; slot < kSlotCount; ++slot) {
    const auto before = layout.move.others.owners_of(slot);
    for (const auto& [n, required] : quorums) {
      const auto owners = before.first(n);
      if (counts_by_datacenter && !is_known_in_each(owners, knows, datacenters)) return false;
      const auto count = std::count_if(owners.begin(), owners.end(),
                                       [&](std::uint16_t owner) { return knows[owner]; });
      if (static_cast<std::size_t>(count) < required) return false;
    }
  }
  return true;
}

/// How the layout goes on without members that never come, where they have places.
std::optional<Layout> step_without_lost(const Layout& layout,
                                        const std::vector<MemberProgress>& progress) {
  const std::vector<bool> owns = owners_in(layout.assignment);
  const std::vector<bool> owns_too = owners_in(layout.move.others);
  std::vector<NodeId> lost;
  bool is_only_coming = layout.move.stage == MoveStage::moving;
  for (std::size_t i = 0; i < owns.size(); ++i) {
    const bool has_places = owns[i] || (i < owns_too.size() && owns_too[i]);
    if (!progress[i].has_left || !has_places) continue;
    lost.push_back(layout.members[i].id);
    is_only_coming = is_only_coming && !owns[i];
  }
  if (lost.empty()) return std::nullopt;
  if (is_only_coming) return without_move(layout);
  // With too few nodes this must wait for another one.
  auto next = without_dead(layout, lost, layout);
  return next ? std::optional(std::move(*next)) : std::nullopt;
}

}  // namespace

Status check_move(const Layout& parent, const Layout& next, const Ring* ring) {
  const auto is = [&](const Layout& allowed) { return have_same_digest(allowed, next); };
  const std::vector<NodeId> gone = missing_members(parent, next);
  if (!gone.empty()) {
    const std::vector<NodeId> idle = idle_members(parent);
    const bool have_left = parent.move.stage == MoveStage::settled &&
                           std::includes(idle.begin(), idle.end(), gone.begin(), gone.end()) &&
                           is(without_members(parent, gone));
    return have_left ? Status{} : check_without_dead(parent, next, ring);
  }
  if (parent.move.stage == MoveStage::moving && is(without_move(parent))) return {};
  if (parent.move.stage != MoveStage::settled) {
    return is(with_next_stage(parent))
               ? Status{}
               : fail(ErrorCode::invalid_argument,
                      "slots are moving; other changes must wait for the move to finish");
  }
  if (!next.move.buckets.empty()) return check_copies(parent, next, ring);
  if (next.move.stage == MoveStage::moving) {
    Layout planned = next;
    planned.assignment = next.move.others;
    const auto begun = with_move(parent, planned, ring);
    if (!begun) return fail(begun.error());
    return is(*begun)
               ? Status{}
               : fail(ErrorCode::invalid_argument,
                      "the proposed layout does not start a valid move from the current layout");
  }
  return fail(ErrorCode::invalid_argument, "members can be added or removed only by a slot move");
}

Bytes encode_next(const Layout& parent, const Layout& next) {
  Bytes bytes;
  ByteWriter out(bytes);
  const auto is_short = [&](Form form, const Layout& layout) {
    if (!have_same_digest(layout, next)) return false;
    out.fixed(static_cast<std::uint8_t>(form));
    return true;
  };
  if (parent.move.stage != MoveStage::settled &&
      is_short(Form::next_stage, with_next_stage(parent))) {
    return bytes;
  }
  if (parent.move.stage == MoveStage::moving && is_short(Form::given_up, without_move(parent))) {
    return bytes;
  }
  for (const Member& member : next.members) {
    const Member* before = parent.find(member.id);
    if (before == nullptr || before->life == member.life) continue;
    if (!is_short(Form::life, with_life(parent, member.id, member.life))) break;
    out.fixed(member.id.high);
    out.fixed(member.id.low);
    out.fixed(member.life);
    return bytes;
  }
  const bool is_in_place = has_same_places(parent, next);
  out.fixed(static_cast<std::uint8_t>(is_in_place ? Form::same_places : Form::whole));
  if (!is_in_place) return bytes + encode_layout(next);
  Layout rest = next;
  rest.assignment = {};
  rest.move = {};
  return bytes + encode_layout(rest);
}

Result<Layout> decode_next(const Layout& parent, BytesView bytes) {
  ByteReader in(bytes);
  const auto form = static_cast<Form>(in.fixed<std::uint8_t>());
  if (!in.ok()) return fail(ErrorCode::corruption, "the encoded successor layout is empty");
  if (form == Form::whole) return decode_layout(bytes.substr(1));
  if (form == Form::same_places) {
    auto next = decode_layout(bytes.substr(1));
    if (!next) return next;
    next->assignment = parent.assignment;
    next->move = parent.move;
    return next;
  }
  NodeId id;
  std::uint64_t life = 0;
  if (form == Form::life) {
    id.high = in.fixed<std::uint64_t>();
    id.low = in.fixed<std::uint64_t>();
    life = in.fixed<std::uint64_t>();
    if (parent.find(id) == nullptr) in.refuse();
  }
  const bool is_moving = parent.move.stage == MoveStage::moving;
  if (in.finished() && form == Form::life) return with_life(parent, id, life);
  if (in.finished() && form == Form::given_up && is_moving) return without_move(parent);
  if (in.finished() && form == Form::next_stage && parent.move.stage != MoveStage::settled) {
    return with_next_stage(parent);
  }
  return fail(ErrorCode::corruption, "the encoded successor layout is malformed");
}

std::optional<Layout> due_step(const Layout& layout,
                               const std::function<MemberProgress(const NodeId&)>& progress_of) {
  std::vector<MemberProgress> progress;
  progress.reserve(layout.members.size());
  for (const Member& member : layout.members) progress.push_back(progress_of(member.id));
  if (auto next = step_without_lost(layout, progress)) return next;
  const auto knows = [&](std::size_t i) { return progress[i].layout >= layout.version; };
  if (layout.move.stage == MoveStage::moving) {
    const std::vector<bool> is_to_own = owners_in(layout.move.others);
    for (std::size_t i = 0; i < is_to_own.size(); ++i) {
      if (is_to_own[i] && !(knows(i) && progress[i].is_complete)) return std::nullopt;
    }
    return with_next_stage(layout);
  }
  if (layout.move.stage == MoveStage::switched) {
    std::vector<bool> known;
    for (std::size_t i = 0; i < progress.size(); ++i) known.push_back(knows(i));
    return is_switch_known(layout, known) ? std::optional(with_next_stage(layout)) : std::nullopt;
  }
  std::vector<NodeId> leaving = idle_members(layout);
  std::erase_if(leaving, [&](const NodeId& id) {
    const auto i = static_cast<std::size_t>(layout.find(id) - layout.members.data());
    return !progress[i].has_left && !(knows(i) && progress[i].is_clear);
  });
  return leaving.empty() ? std::nullopt : std::optional(without_members(layout, leaving));
}

}  // namespace dynakv
