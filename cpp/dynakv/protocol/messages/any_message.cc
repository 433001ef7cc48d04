#include "dynakv/protocol/messages/any_message.h"

#include <type_traits>

#include "dynakv/protocol/messages/client/scan_messages.h"
#include "dynakv/protocol/messages/message_fields.h"
#include "dynakv/protocol/messages/messages.h"
#include "dynakv/protocol/messages/wire_version.h"

namespace dynakv {
namespace {

/// Walks over the fields of a message and counts what it keeps outside of itself, so that no field
/// can be forgotten.
class ByteCounter {
 public:
  template <typename... T>
  void operator()(T&&... fields) {
    (count(fields), ...);
  }
  std::size_t bytes() const { return bytes_; }

 private:
  template <typename T>
  void count(const T& value) {
    // Archives change what they walk over; this one does not.
    if constexpr (!std::is_trivially_copyable_v<T>) serialize(*this, const_cast<T&>(value));
  }
  template <typename String>
  void count(const Bounded<String>& field) {
    bytes_ += field.bytes.size();
  }
  template <List Items>
  void count(const Items& items) {
    using T = typename Items::value_type;
    if constexpr (std::is_trivially_copyable_v<T>) {
      bytes_ += items.size() * sizeof(T);
    } else {
      bytes_ += items.size() * kItemOverhead;
      for (const T& item : items) count(item);
    }
  }
  void count(const Context& context) {
    bytes_ += context.vector().entries().size() * sizeof(Dot);
    count(context.isolated());
  }
  void count(const Error& error) { bytes_ += error.message.size(); }
  void count(const ExplainRecord& record) {
    if (record) bytes_ += (1 + record->events.size()) * kItemOverhead;
  }

  std::size_t bytes_ = 0;
};

}  // namespace

std::size_t message_bytes(const Body& body) {
  ByteCounter counter;
  visit_message([&](const auto& fields) { counter(fields); }, body);
  return counter.bytes();
}

std::uint8_t first_version_of(const Body& body) {
  const auto* asked = get_if<ScanRequest>(&body);
  const auto* passed_on = get_if<ReplicaScan>(&body);
  const bool is_query = (asked != nullptr && asked->question.is_query()) ||
                        (passed_on != nullptr && passed_on->question.is_query());
  return is_query ? kIndexesSince : row_of(body).since;
}

bool is_bulk(const Body& body) {
  if (holds_alternative<ReplicaPut>(body) || holds_alternative<RelayedPut>(body) ||
      holds_alternative<ReplicaMultiPut>(body) || holds_alternative<HintPut>(body) ||
      holds_alternative<RecoveryPage>(body) || holds_alternative<LeafPage>(body) ||
      holds_alternative<StrongPage>(body)) {
    return true;
  }
  // Published messages must stay in order.
  return !holds_alternative<PeerCall>(body) && message_bytes(body) > kPartBytes;
}

const LayoutStamp* stamp_of(const Body& body) {
  return visit_message(
      [](const auto& message) -> const LayoutStamp* {
        if constexpr (requires { message.envelope; }) {
          return &message.envelope.layout;
        } else if constexpr (requires {
                               requires std::is_same_v<decltype(message.layout), LayoutStamp>;
                             }) {
          return &message.layout;
        } else {
          return nullptr;
        }
      },
      body);
}

RequestHead* data_head_of(Body& body) {
  if (auto* get = get_if<GetRequest>(&body)) return &get->head;
  if (auto* write = get_if<WriteRequest>(&body)) return &write->head;
  return nullptr;
}

Progress* progress_of(Body& body) {
  return visit_message(
      [](auto& message) -> Progress* {
        if constexpr (requires { message.progress; }) {
          return &message.progress;
        } else {
          return nullptr;
        }
      },
      body);
}

ExplainRecord* explain_record_of(Body& body) {
  return visit_message(
      [](auto& message) -> ExplainRecord* {
        if constexpr (requires { ExplainRecord(message.explain); }) {
          return &message.explain;
        } else {
          return nullptr;
        }
      },
      body);
}

}  // namespace dynakv
