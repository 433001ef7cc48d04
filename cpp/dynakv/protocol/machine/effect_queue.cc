#include "dynakv/protocol/machine/effect_queue.h"

#include <type_traits>

#include "dynakv/protocol/messages/message_fields.h"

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
    bytes_ += items.size() * sizeof(T);
    if constexpr (!std::is_trivially_copyable_v<T>) {
      for (const T& item : items) count(item);
    }
  }
  void count(const Context& context) {
    bytes_ += context.vector().entries().size() * sizeof(Dot);
    count(context.isolated());
  }
  void count(const Error& error) { bytes_ += error.message.size(); }
  void count(const ExplainRecord& record) {
    if (record) bytes_ += sizeof(Explain) + record->events.size() * sizeof(ExplainEvent);
  }

  std::size_t bytes_ = 0;
};

}  // namespace

std::size_t message_bytes(const Body& body) {
  ByteCounter counter;
  std::visit([&](const auto& fields) { counter(fields); }, body);
  return counter.bytes();
}

std::size_t effect_bytes(const Effect& effect) {
  const auto* send = std::get_if<Send>(&effect);
  return send == nullptr ? 0 : message_bytes(send->message.body);
}

}  // namespace dynakv
