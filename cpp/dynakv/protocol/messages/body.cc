#include "dynakv/protocol/messages/body.h"

#include <array>
#include <stdexcept>
#include <string>
#include <utility>

#include "dynakv/protocol/messages/messages.h"

namespace dynakv {
namespace {

struct BodyOperations {
  void (*copy)(void* to, const void* from);
  void (*move)(void* to, void* from) noexcept;
  void (*destroy)(void* message) noexcept;
};

template <typename M>
constexpr BodyOperations body_operations() {
  static_assert(sizeof(M) <= Body::kCapacity, "raise Body::kCapacity");
  static_assert(alignof(M) <= alignof(Body));
  return {
      [](void* to, const void* from) { ::new (to) M(*static_cast<const M*>(from)); },
      [](void* to, void* from) noexcept { ::new (to) M(std::move(*static_cast<M*>(from))); },
      [](void* message) noexcept { static_cast<M*>(message)->~M(); },
  };
}

constexpr std::array kBodyOperations = {
#define DYNAKV_BODY_OPERATIONS(type, ...) body_operations<type>(),
    DYNAKV_MESSAGES(DYNAKV_BODY_OPERATIONS)
#undef DYNAKV_BODY_OPERATIONS
};

}  // namespace

Body::Body() : kind_(kKindOf<Hello>) { ::new (storage_) Hello(); }

Body::Body(MovedMessage source) noexcept : kind_(source.kind_) {
  kBodyOperations[kind_].move(storage_, source.message_);
}

Body::Body(const Body& other) : kind_(other.kind_) {
  kBodyOperations[kind_].copy(storage_, other.storage_);
}

Body::Body(Body&& other) noexcept : kind_(other.kind_) {
  kBodyOperations[kind_].move(storage_, other.storage_);
}

Body& Body::operator=(const Body& other) {
  if (this != &other) *this = Body(other);
  return *this;
}

Body& Body::operator=(Body&& other) noexcept {
  if (this == &other) return *this;
  destroy();
  kind_ = other.kind_;
  kBodyOperations[kind_].move(storage_, other.storage_);
  return *this;
}

Body::~Body() { destroy(); }

void Body::destroy() noexcept { kBodyOperations[kind_].destroy(storage_); }

void detail::throw_wrong_message(BodyKind expected, BodyKind found) {
  throw std::logic_error("expected " + std::string(kMessageRows[expected].name) + ", found " +
                         std::string(kMessageRows[found].name));
}

}  // namespace dynakv
