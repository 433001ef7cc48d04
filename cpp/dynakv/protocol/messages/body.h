// Body: any one message of the table, stored in place.
//
// Unlike a variant, it does not need the definitions of the messages. A file therefore includes
// only those that it uses, and is not recompiled when another one changes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <new>

#include "dynakv/base/types.h"
#include "dynakv/protocol/messages/message_table.h"

namespace dynakv {

/// A message type as a number: its index in kMessageRows.
using BodyKind = std::size_t;

namespace detail {
enum class MessageIndex : std::uint8_t {
#define DYNAKV_MESSAGE_INDEX(type, ...) type,
  DYNAKV_MESSAGES(DYNAKV_MESSAGE_INDEX)
#undef DYNAKV_MESSAGE_INDEX
};

template <typename M>
inline constexpr BodyKind kIndexOf = kMessageRows.size();
#define DYNAKV_INDEX_OF(type, ...) \
  template <>                      \
  inline constexpr BodyKind kIndexOf<type> = static_cast<BodyKind>(MessageIndex::type);
DYNAKV_MESSAGES(DYNAKV_INDEX_OF)
#undef DYNAKV_INDEX_OF
}  // namespace detail

/// A row of the table.
template <typename M>
concept MessageType = detail::kIndexOf<M>
!= kMessageRows.size();

template <MessageType M>
inline constexpr BodyKind kKindOf = detail::kIndexOf<M>;

/// Refers to a message that a Body will move from. Lets a function that is not a template construct
/// the Body in its final place.
class MovedMessage {
 public:
  template <MessageType M>
  explicit MovedMessage(M& message) : kind_(kKindOf<M>), message_(&message) {}

 private:
  friend class Body;
  BodyKind kind_;
  void* message_;
};

class Body {
 public:
  /// The largest message must fit, which body.cc asserts. Changing it recompiles most files.
  static constexpr std::size_t kCapacity = 520;

  /// An empty Hello.
  Body();
  explicit Body(MovedMessage source) noexcept;
  template <MessageType M>
  // NOLINTNEXTLINE(bugprone-forwarding-reference-overload): the concept excludes Body
  Body(M&& message) noexcept : Body(MovedMessage(message)) {}
  template <MessageType M>
  Body(const M& message) : kind_(kKindOf<M>) {
    ::new (storage_) M(message);
  }
  Body(const Body& other);
  Body(Body&& other) noexcept;
  Body& operator=(const Body& other);
  Body& operator=(Body&& other) noexcept;
  ~Body();

  BodyKind index() const { return kind_; }

  /// Replaces the message with a default one of this type.
  template <MessageType M>
  M& emplace() noexcept {
    destroy();
    kind_ = kKindOf<M>;
    return *::new (storage_) M();
  }

  /// The address of the message, for get_if().
  void* data() { return storage_; }
  const void* data() const { return storage_; }

 private:
  void destroy() noexcept;

  BodyKind kind_;
  alignas(std::uint64_t) std::byte storage_[kCapacity];
};

template <MessageType M>
bool holds_alternative(const Body& body) {
  return body.index() == kKindOf<M>;
}

/// Null if `body` is null or holds another type.
template <MessageType M>
M* get_if(Body* body) {
  return body != nullptr && holds_alternative<M>(*body) ? static_cast<M*>(body->data()) : nullptr;
}
template <MessageType M>
const M* get_if(const Body* body) {
  return get_if<M>(const_cast<Body*>(body));
}

namespace detail {
[[noreturn]] void throw_wrong_message(BodyKind expected, BodyKind found);
}

/// Throws std::logic_error if `body` holds another type.
template <MessageType M>
M& get_as(Body& body) {
  if (!holds_alternative<M>(body)) detail::throw_wrong_message(kKindOf<M>, body.index());
  return *static_cast<M*>(body.data());
}
template <MessageType M>
const M& get_as(const Body& body) {
  return get_as<M>(const_cast<Body&>(body));
}
template <MessageType M>
M&& get_as(Body&& body) {
  return static_cast<M&&>(get_as<M>(body));
}

inline const MessageRow& row_of(const Body& body) { return kMessageRows[body.index()]; }

/// A reply carries the id of its request.
struct Message {
  RequestId id{};
  Body body;
};

}  // namespace dynakv
