// I4, I6: a dot names one value of one key, and a read returns only values written to its key.
#include <map>

#include "dynakv/sim/oracle/checker.h"

namespace dynakv::checks {
namespace {

class ProvenanceChecker final : public Checker {
 public:
  using Checker::Checker;

  void on_item_listed(const Started& started, const GetReply& reply, const Object& item) override {
    on_read(started, reply, item);
  }

  void on_event(const SimKey& key, const Dot& dot, const Bytes& value) override {
    const Event& event = history().of(key).events.at(dot);
    if (event.value != value && !value.empty()) {
      report("I4", "dot " + to_string(dot) + " names " + event.value + " and " + value);
    }
    const auto [owner, is_first] = key_of_dot_.emplace(dot, key);
    if (!is_first && owner->second != key) {
      report("I4", "dot " + to_string(dot) + " names events of two keys");
    }
  }

  void on_read(const Started& started, const GetReply&, const Object& object) override {
    const SimKey& key = started.key;
    for (const Sibling& sibling : object.siblings()) {
      if (sibling.deleted) continue;
      const auto write = history().writes().find(sibling.payload.value);
      if (write == history().writes().end() || write->second.key != key) {
        report("I6", "a read of " + key.text() + " shows " + sibling.payload.value +
                         ", which was never written there");
      }
    }
  }

 private:
  std::map<Dot, SimKey> key_of_dot_;
};

}  // namespace

std::unique_ptr<Checker> make_provenance_checker(const Evidence& evidence) {
  return std::make_unique<ProvenanceChecker>(evidence);
}

}  // namespace dynakv::checks
