// I3, I5: objects and contexts reflect exactly what their writers had seen, in messages, in reads
// and on disk.
#include <algorithm>
#include <map>
#include <set>

#include "dynakv/protocol/messages/client/write_request.h"
#include "dynakv/sim/oracle/checker.h"

namespace dynakv::checks {
namespace {

class CausalityChecker final : public Checker {
 public:
  using Checker::Checker;

  // I3: a session's context covers no live event that the session was never shown. Its next put
  // would otherwise remove that event unread.
  void on_write_sent(const WriteRequest& request, const Write& write) override {
    if (write.reads_first) return;
    const KeyHistory& past = history().of(write.key);
    const auto& shown = shown_[{write.flow, write.key}];
    for (const auto& [dot, event] : past.events) {
      if (!event.superseders.empty() || !request.context.covers(dot) || shown.contains(dot)) {
        continue;
      }
      if (const auto maker = history().writes().find(event.value);
          maker != history().writes().end() && maker->second.flow == write.flow) {
        continue;
      }
      if (history().may_be_gone(past, event)) continue;
      report("I3", "the writer of " + write.value + " was handed a context that covers " +
                       event.value + " of " + write.key.text() + ", which it was never shown");
    }
  }

  void on_object_sent(const SimKey& key, const Object& object) override {
    check_object_order(key, object, "a coordinator's object");
  }

  void on_read(const Started& started, const GetReply&, const Object& object) override {
    check_object_order(started.key, object, "a read");
    check_holes(started.key, object, "a read");
    if (started.flow == FlowId{}) return;
    for (const Sibling& sibling : object.siblings()) {
      shown_[{started.flow, started.key}].insert(sibling.dot);
    }
  }

  void check_disks() override {
    for (const auto& [key, past] : history().keys()) {
      for (int node = 0; node < simulation().node_count(); ++node) check_copy(node, key);
    }
  }

 private:
  void check_copy(int node, const SimKey& key) {
    const auto copy = cluster().copy_of(node, key);
    if (!copy) return;
    const std::string where = "the copy on node " + std::to_string(node);
    check_object_order(key, *copy, where);
    check_holes(key, *copy, where);
  }

  // I3: an object that covers an event holds no sibling that the event's writer had seen.
  void check_object_order(const SimKey& key, const Object& object, const std::string& where) {
    const KeyHistory& past = history().of(key);
    for (const Sibling& sibling : object.siblings()) {
      const auto event = past.events.find(sibling.dot);
      const auto unknown = event == past.events.end()
                               ? RunHistory::superseders_of(past, sibling.dot)
                               : std::vector<const Write*>{};
      const auto& superseders = event == past.events.end() ? unknown : event->second.superseders;
      for (const Write* superseder : superseders) {
        // The dots of earlier tries do not show that a later try of the same write was applied.
        if (superseder->value == sibling.payload.value) continue;
        const auto& dots = superseder->dots;
        if (std::any_of(dots.begin(), dots.end(), [&](const Dot& dot) {
              return dot != sibling.dot && object.context().covers(dot);
            })) {
          report("I3", where + " of " + key.text() + " shows " + sibling.payload.value +
                           ", which the writer of " + superseder->value + " had seen");
        }
      }
    }
  }

  // I5: an object holds every event that its context covers, unless it was superseded or expired.
  void check_holes(const SimKey& key, const Object& object, const std::string& where) {
    const KeyHistory& past = history().of(key);
    const auto& siblings = object.siblings();
    for (const auto& [dot, event] : past.events) {
      if (!event.superseders.empty() || !object.context().covers(dot)) continue;
      const bool held = std::any_of(siblings.begin(), siblings.end(),
                                    [&, d = dot](const Sibling& s) { return s.dot == d; });
      if (!held && !history().may_be_gone(past, event)) {
        report("I5", where + " covers " + event.value + " of " + key.text() + " (" +
                         to_string(dot) + ") without holding it");
      }
    }
  }

  /// The events that each session has read.
  std::map<SessionKey, std::set<Dot>> shown_;
};

}  // namespace

std::unique_ptr<Checker> make_causality_checker(const Evidence& evidence) {
  return std::make_unique<CausalityChecker>(evidence);
}

}  // namespace dynakv::checks
