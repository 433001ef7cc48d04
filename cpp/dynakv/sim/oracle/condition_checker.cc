// I48: of two conditional puts to a key with siblings, at most one is acknowledged unless one of
// them has seen the other.
#include <algorithm>
#include <map>
#include <vector>

#include "dynakv/protocol/messages/client/write_reply.h"
#include "dynakv/sim/oracle/checker.h"

namespace dynakv::checks {
namespace {

class ConditionChecker final : public Checker {
 public:
  using Checker::Checker;

  void on_acknowledged(const Started& started, const WriteReply& reply,
                       const Acked& acked) override {
    const PlannedKind kind = started.planned.kind;
    if (kind != PlannedKind::if_absent && kind != PlannedKind::if_context) return;
    // The previous release reports no rivals.
    if (cluster().is_register(started.key) || !plan().simulation.wire_versions.empty() ||
        plan().may_lose_data()) {
      return;
    }
    const Winner latest{reply.dot, reply.context, acked.in};
    std::vector<Winner>& winners = winners_[started.key];
    for (const Winner& earlier : winners) {
      if (!do_majorities_meet(earlier, latest) || has_yielded(started.key, earlier, latest) ||
          has_yielded(started.key, latest, earlier)) {
        continue;
      }
      report("I48", started.value + " and " +
                        history().of(started.key).events.at(earlier.dot).value +
                        " have both won a condition on " + started.key.text());
    }
    winners.push_back(latest);
  }

 private:
  struct Winner {
    Dot dot;
    Context seen;
    Datacenters in;
  };

  static bool do_majorities_meet(const Winner& one, const Winner& other) {
    return (one.in.empty() && other.in.empty()) ||
           std::ranges::any_of(one.in, [&other](int each) { return other.in.contains(each); });
  }

  /// The other write has seen this one, or may have found the key without its value.
  bool has_yielded(const SimKey& key, const Winner& one, const Winner& other) const {
    const KeyHistory& past = history().of(key);
    const Event& event = past.events.at(one.dot);
    return other.seen.covers(one.dot) || history().may_be_gone(past, event);
  }

  std::map<SimKey, std::vector<Winner>> winners_;
};

}  // namespace

std::unique_ptr<Checker> make_condition_checker(const Evidence& evidence) {
  return std::make_unique<ConditionChecker>(evidence);
}

}  // namespace dynakv::checks
