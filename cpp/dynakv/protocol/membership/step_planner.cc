#include "dynakv/protocol/membership/step_planner.h"

#include <algorithm>

#include "dynakv/domain/layout/dead_members.h"
#include "dynakv/domain/layout/layout_steps.h"
#include "dynakv/domain/layout/slot_moves.h"

namespace dynakv {
namespace {

constexpr Duration kFeedPatience = seconds(30);

}  // namespace

std::optional<Layout> StepPlanner::step_at(Instant now) const {
  const Layout& layout = view_.layout();
  const auto first = std::ranges::find_if(
      layout.members, [this](const Member& member) { return is_up(member.id); });
  if (first->id != identity_.id()) return std::nullopt;
  auto step = due_step(layout, [this](const NodeId& id) {
    const MemberState* state = membership_.find(id);
    if (state == nullptr) return MemberProgress{};
    return MemberProgress{state->layout, state->ready && !state->recovering, !state->has_leftovers,
                          state->has_left()};
  });
  if (step && (removes_needed_spare(*step) || waits_for_feeds(now, *step))) return std::nullopt;
  return step;
}

bool StepPlanner::removes_needed_spare(const Layout& step) const {
  const Layout& layout = view_.layout();
  const auto staying_up = std::ranges::count_if(
      step.members, [this](const Member& member) { return is_up(member.id); });
  return staying_up < layout.copies_max() &&
         std::ranges::any_of(missing_members(layout, step),
                             [this](const NodeId& id) { return is_up(id); });
}

bool StepPlanner::waits_for_feeds(Instant now, const Layout& step) const {
  const Layout& layout = view_.layout();
  if (!layout.has_feeds() || now - adopted_at_ >= kFeedPatience) return false;
  // Readers must see that a member owns nothing before it goes.
  if (step.members.size() < layout.members.size()) return true;
  return layout.move.stage == MoveStage::switched &&
         std::ranges::any_of(layout.members, [&](const Member& member) {
           const MemberState* state = membership_.find(member.id);
           return is_up(member.id) && state != nullptr &&
                  (state->layout < layout.version || state->recovering);
         });
}

}  // namespace dynakv
