// I12: a session reads its own writes and deletes, its reads are monotonic, and a healed cluster
// refuses it only for data that was really lost. Registers have no session guarantees.
#include <algorithm>
#include <map>

#include "dynakv/protocol/messages/client/write_reply.h"
#include "dynakv/sim/oracle/checker.h"

namespace dynakv::checks {
namespace {

class SessionChecker final : public Checker {
 public:
  using Checker::Checker;

  void on_read(const Started& started, const GetReply& reply, const Object& object) override {
    if (started.flow == FlowId{} || cluster().is_register(started.key)) return;
    const bool is_all_there_is =
        reply.all_answered && cluster().bucket_of(started.key).mode == QuorumMode::strict;
    if (!is_all_there_is && !covers_session(started, object)) {
      report("I12", "a read of " + started.key.text() + " went back behind its flow");
    }
    check_removals(started, reply, object);
  }

  void on_acknowledged(const Started& started, const WriteReply& reply, const Acked&) override {
    if (started.flow == FlowId{}) return;
    Reached& known = reached_[{started.flow, started.key}];
    std::set<Dot>& left = known.left ? *known.left : known.left.emplace();
    for (const Context& seen : history().writes().at(started.value).applied) {
      std::erase_if(left, [&](const Dot& dot) { return seen.covers(dot); });
      known.covered.join(seen);
    }
    // The context that a conditional write returns covers the write itself.
    left.insert(reply.dot);
  }

  void on_error(const Started& started, const ErrorReply& reply) override {
    const bool is_read = started.planned.kind == PlannedKind::get;
    if (is_read && reply.error.code == ErrorCode::stale) check_stale(started);
  }

  void check_settled() override { is_healed_ = true; }

 private:
  /// Whether the object covers the context that the operation's session holds.
  bool covers_session(const Started& started, const Object& object) const {
    const Context* saw = history().context_of({started.flow, started.key});
    return saw == nullptr || history().has_seen(started.key, object, *saw);
  }

  /// The read returns no value that its session deleted or saw removed.
  void check_removals(const Started& started, const GetReply& reply, const Object& object) {
    Reached& known = reached_[{started.flow, started.key}];
    if (const Sibling* back = known.find_gone(object)) {
      // The removal was lost with a disk, or the value was restored after its tombstone was reaped.
      const bool is_excused =
          reply.all_answered && (cluster().bucket_of(started.key).mode == QuorumMode::strict ||
                                 reply.forgotten.covers(back->dot));
      if (!is_excused) {
        report("I12", "a read of " + started.key.text() + " shows " + back->payload.value +
                          ", which its flow knew to be removed");
      }
    }
    known.covered = object.context();
    known.left.emplace();
    for (const Sibling& sibling : object.siblings()) known.left->insert(sibling.dot);
  }

  void check_stale(const Started& started) {
    const bool is_promised =
        is_healed_ && !plan().exceeds_loss_budget && !cluster().has_lasting_damage();
    const std::vector<NodeId> owners = cluster().owners_of(started.key);
    const auto is_whole = [this](const NodeId& owner) { return cluster().whole_owner(owner) >= 0; };
    const auto copy = cluster().common_copy(started.key);
    if (!is_promised || !copy || !std::ranges::all_of(owners, is_whole)) return;
    if (!covers_session(started, *copy)) return;
    if (reached_[{started.flow, started.key}].find_gone(*copy) != nullptr) return;
    report("I12", "a healed cluster refused a read of " + started.key.text() +
                      " as stale, although it has lost nothing that the flow saw");
  }

  /// Each session's last read of a key, updated by its writes since.
  std::map<SessionKey, Reached> reached_;
  bool is_healed_ = false;
};

}  // namespace

std::unique_ptr<Checker> make_session_checker(const Evidence& evidence) {
  return std::make_unique<SessionChecker>(evidence);
}

}  // namespace dynakv::checks
