// I13 and liveness: every operation ends by its deadline, and a write that failed definitely is
// never stored.
#include <string>

#include "dynakv/sim/oracle/checker.h"

namespace dynakv::checks {
namespace {

class OutcomeChecker final : public Checker {
 public:
  using Checker::Checker;

  void on_ended(const Started& started) override {
    const Duration late = simulation().now() - (started.at + cluster().timeout_of(started));
    if (late > milliseconds(1)) report("liveness", "an operation ended after its deadline");
  }

  void on_error(const Started& started, const ErrorReply& reply) override {
    if (started.planned.kind == PlannedKind::get) {
      if (reply.in_doubt) report("I13", "a failed read cannot be in doubt");
    } else if (!reply.in_doubt && !history().writes().at(started.value).dots.empty()) {
      report("I13", started.value + " failed definitely (" + reply.error.message +
                        ") although a coordinator had sent it");
    }
  }

  void on_event(const SimKey&, const Dot&, const Bytes& value) override {
    const auto write = history().writes().find(value);
    if (write != history().writes().end() && write->second.outcome == Outcome::failed) {
      report("I13", value + " was stored although it had failed definitely");
    }
  }

  void check_end() override {
    if (!history().pending().empty()) {
      report("liveness", std::to_string(history().pending().size()) + " operations never ended");
    }
  }
};

}  // namespace

std::unique_ptr<Checker> make_outcome_checker(const Evidence& evidence) {
  return std::make_unique<OutcomeChecker>(evidence);
}

}  // namespace dynakv::checks
