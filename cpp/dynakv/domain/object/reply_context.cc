#include "dynakv/domain/object/reply_context.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "dynakv/domain/canary.h"
#include "dynakv/domain/object/object_kinds.h"

namespace dynakv {
namespace {

Context seen_and_written(const Context& seen, std::optional<Dot> dot, const ObjectOutline& before) {
  const auto& found = before.dots;
  // What this write superseded stays in: the writer's next put may land where only that is known,
  // and must replace it there too (I3, I8).
  Context reply = seen;
  if (canary(DomainCanary::superseded_dots_dropped)) {
    Context kept;
    for (const Dot& entry : reply.vector().entries()) kept.advance(entry);
    for (const DotRun& run : reply.isolated()) {
      const bool superseded = std::any_of(found.begin(), found.end(),
                                          [&](const Dot& each) { return run.contains(each); });
      if (!superseded) kept.add_isolated(run);
    }
    reply = std::move(kept);
  }
  if (dot && canary(DomainCanary::reply_dot_in_vector)) reply.advance(*dot);
  if (!dot) return reply;
  // Between the actor's last event of this key and the new one it made only events of other keys,
  // which no context of this key can mean. So a writer that has seen the last one has seen all. A
  // register does not remember the last one.
  const Dot last{dot->actor, before.context.highest_counter_of(dot->actor)};
  const bool follows = is_causal(before.kind) && last.counter < dot->counter && seen.covers(last);
  reply.add_isolated({dot->actor, follows ? last.counter + 1 : dot->counter, dot->counter});
  return reply;
}

Context all_but_unread(const Context& seen, std::optional<Dot> dot, const Object& after) {
  std::vector<Dot> unread;
  for (const Sibling& sibling : after.siblings()) {
    if (!seen.covers(sibling.dot)) unread.push_back(sibling.dot);
  }
  if (canary(DomainCanary::short_reply_covers_unread)) unread.clear();
  Context reply = after.context().without(unread);
  // A marker without its attempt would void the only value of that write which some node has.
  for (const Sibling& sibling : after.siblings()) {
    if (!reply.covers(sibling.dot)) reply.drop_marker(marker_in(reply, sibling.payload.write_id));
  }
  if (dot) reply.add_isolated(*dot);
  return reply;
}

}  // namespace

Context reply_context(const Context& seen, std::optional<Dot> dot, const ObjectOutline& before,
                      const Object& after, std::uint64_t write_id) {
  const bool has_seen_all =
      std::ranges::all_of(before.dots, [&](const Dot& each) { return seen.covers(each); }) ||
      canary(DomainCanary::reply_shows_object_context);
  Context reply = has_seen_all ? after.context() : seen_and_written(seen, dot, before);
  if (!has_seen_all && reply.isolated().size() > kFewReplyRuns) {
    reply = all_but_unread(seen, dot, after);
  }
  if (dot) reply.advance(marker_in(after.context(), write_id));
  return reply;
}

}  // namespace dynakv
