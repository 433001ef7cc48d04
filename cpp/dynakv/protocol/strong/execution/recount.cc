#include "dynakv/protocol/strong/execution/recount.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "dynakv/protocol/containers/key_table.h"
#include "dynakv/protocol/containers/list.h"
#include "dynakv/protocol/containers/shown.h"
#include "dynakv/protocol/containers/sorted_set.h"
#include "dynakv/protocol/storage/store_keys.h"

namespace dynakv::strong {
namespace {

tl::unexpected<Error> malformed_recount() {
  return fail(ErrorCode::invalid_argument, "a step of the recount is malformed");
}

/// The container ID with which the bytes begin; empty if there is none.
BytesView leading_id(BytesView bytes) {
  ByteReader in(bytes);
  in.fixed<Stamp>();
  in.varint();
  return in.ok() ? bytes.substr(0, bytes.size() - in.left()) : BytesView();
}

/// Counts the records of one container.
struct Tally {
  /// A sorted set's index follows its members.
  static NameRange names_of(const ContainerHeader& header) {
    NameRange names = element_names(header);
    if (header.type == DataType::sorted_set) names.last = "\xff";
    return names;
  }
  static Tally of_packed(Container& container) {
    Tally tally;
    container.scan(names_of(container.header()), [&](BytesView name, BytesView) {
      tally.add(container.type(), name);
      return true;
    });
    return tally;
  }

  void add(DataType type, BytesView name) {
    ++(type == DataType::sorted_set && name >= field_names().last ? indexed : found);
  }

  std::uint64_t found = 0;
  std::uint64_t indexed = 0;
};

/// Counts one page of a snapshot, in the order of the records' names.
///
///   cursor := name:string element:string found:varint indexed:varint
class PageCounter {
 public:
  PageCounter(Draft& draft, RecountResult& result) : draft_(draft), result_(result) {}

  Status count(BytesView cursor) {
    if (ByteReader in(cursor); !cursor.empty()) {
      name_ = in.string();
      element_ = in.string();
      tally_ = {in.varint(), in.varint()};
      if (!in.finished() || name_.empty()) return malformed_recount();
    }
    const std::size_t work_max = draft_.work() + draft_.options().page_record_count;
    do {
      element_.empty() ? count_records() : count_elements();
    } while (!name_.empty() && !failure_ && budget_.has_room() && draft_.work() < work_max);
    if (failure_) return fail(*failure_);
    if (name_.empty()) return {};
    ByteWriter out(result_.next);
    out.string(name_);
    out.string(element_);
    out.varint(tally_.found);
    out.varint(tally_.indexed);
    return {};
  }

 private:
  /// Until the first record that cannot simply be followed by the next.
  void count_records() {
    Bytes resume;
    const Bytes next = draft_.scan(
        {name_, {}}, draft_.options().page_record_count, [&](BytesView name, const Value& value) {
          resume = count_record(name, value);
          return budget_.take(name.size() + value.bytes()) && resume.empty() && !failure_;
        });
    name_ = resume.empty() ? next : resume;
  }

  /// Returns the name at which to go on, unless that is the next one.
  Bytes count_record(BytesView name, const Value& value) {
    if (name.starts_with(kElementTag)) {
      const BytesView id = leading_id(name.substr(1));
      if (id.empty()) return {};
      result_.stored_ids.emplace_back(id);
      return end_of_prefix(name.substr(0, 1 + id.size()));
    }
    const BytesView id = name.starts_with(kGarbageTag) ? ByteReader(plain_bytes(value)).string()
                                                       : container_id(value);
    if (!id.empty()) result_.used_ids.emplace_back(id);
    if (!name.starts_with(kKeyTag)) return {};
    ++result_.found_keys;
    std::optional<Container> container = container_in(name, value);
    if (!container) return {};
    if (container->is_packed()) {
      conclude(name, container->header(), Tally::of_packed(*container));
      return {};
    }
    tally_ = {};
    element_ = kElementTag + container->header().id;
    return Bytes(name);
  }

  void count_elements() {
    if (const std::optional<Container> container = container_in(name_, draft_.get(name_))) {
      const ContainerHeader& header = container->header();
      const Bytes prefix = kElementTag + header.id;
      const NameRange names = Tally::names_of(header);
      element_ =
          draft_.scan({std::max(element_, prefix + names.first), prefix + names.last},
                      draft_.options().page_record_count, [&](BytesView name, const Value& value) {
                        tally_.add(header.type, name.substr(prefix.size()));
                        return budget_.take(name.size() + value.bytes());
                      });
      if (!element_.empty()) return;
      conclude(name_, header, tally_);
    }
    element_.clear();
    name_ += '\0';
  }

  std::optional<Container> container_in(BytesView name, const Value& value) {
    if (!is_container(value)) return std::nullopt;
    std::optional<Container> container = Container::decode(draft_, plain_bytes(value));
    if (!container) {
      failure_ = {ErrorCode::corruption,
                  "the header of key '" + printable(name.substr(1)) + "' is malformed; delete it"};
    }
    return container;
  }

  void conclude(BytesView name, const ContainerHeader& header, Tally tally) {
    const bool is_sorted = header.type == DataType::sorted_set;
    const std::uint64_t unindexed =
        is_sorted ? tally.found - std::min(tally.found, tally.indexed) : 0;
    if (tally.found == header.count && unindexed == 0) return;
    result_.miscounts.push_back(
        {Bytes(name.substr(1)), header.id, header.type, header.count, tally.found, unindexed});
  }

  Draft& draft_;
  RecountResult& result_;
  PageBudget budget_{draft_.options()};
  /// The next record, and if that is a container that has been begun, its next element.
  Bytes name_ = Bytes(1, kElementTag);
  Bytes element_;
  Tally tally_;
  std::optional<Error> failure_;
};

/// Returns the cursor of the next page, or zero.
std::uint64_t mend_page(const RecountStep& step, Container& container, PageBudget budget) {
  const std::uint64_t cursor = ByteReader(step.cursor).varint();
  if (container.type() == DataType::list)
    return List(container).close_gaps(cursor, budget).value_or(0);
  if (container.type() == DataType::sorted_set) {
    const std::uint64_t next = SortedSet(container).complete_index(cursor, budget);
    if (next != 0) return next;
  }
  if (container.is_packed()) {
    container.change_header().count = Tally::of_packed(container).found;
  } else if (step.change < 0) {
    container.uncount(-static_cast<std::uint64_t>(step.change));
  }
  return 0;
}

/// A key that was replaced or renamed since the snapshot is left to the next count.
Status mend_container(const RecountStep& step, Draft& draft, RecountResult& result) {
  const Value& value = draft.get(kKeyTag + step.key);
  if (!is_container(value) || container_id(value) != step.id) return {};
  KeyTable keys(draft, kValueBytesHardMax);
  if (const DataType type = keys.type(step.key); type != DataType::none) {
    const std::uint64_t next =
        mend_page(step, keys.container(step.key, type), PageBudget(draft.options()));
    if (next != 0) ByteWriter(result.next).varint(next);
  }
  return keys.commit();
}

Status run_recount_step(const RecountStep& step, Draft& draft, RecountResult& result) {
  if (step.action == RecountAction::count) return PageCounter(draft, result).count(step.cursor);
  draft.read_present();
  if (step.action == RecountAction::end) {
    draft.snapshots().close(draft.partition(), result.snapshot);
    return {};
  }
  if (step.action == RecountAction::discard) {
    if (step.id.empty() || leading_id(step.id) != step.id) return malformed_recount();
    draft.discard_container(step.id);
    return {};
  }
  // Another recount would apply the same difference again.
  draft.snapshots().close_others(draft.partition(), result.snapshot);
  if (step.action == RecountAction::mend_container) return mend_container(step, draft, result);
  draft.change_key_count(step.change);
  return {};
}

}  // namespace

WriteOutcome run_recount(const Transaction& transaction, Draft& draft) {
  const RecountStep step = transaction.recount.value_or(RecountStep{});
  const bool begins = transaction.snapshot == kNewSnapshot && step.action == RecountAction::count;
  RecountResult result{begins ? draft.open_snapshot() : transaction.snapshot, draft.key_count()};
  Status done = draft.read_as_of(result.snapshot);
  if (done) done = run_recount_step(step, draft, result);
  draft.read_present();
  if (!done) return fail(done.error());
  return Applied{.reply = encode_recount_result(result)};
}

}  // namespace dynakv::strong
