#include "dynakv/protocol/messages/messages.h"

#include <type_traits>
#include <variant>

namespace dynakv {

Body::Body() = default;
Body::Body(const Body&) = default;
Body::Body(Body&&) noexcept = default;
Body& Body::operator=(const Body&) = default;
Body& Body::operator=(Body&&) noexcept = default;
Body::~Body() = default;

const LayoutStamp* stamp_of(const Body& body) {
  return std::visit(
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

Message alone(const MultiGet& of, SingleGet get) {
  GetRequest request = of.terms;
  request.head.key = std::move(get.key);
  return {get.id, std::move(request)};
}

RequestHead* data_head_of(Body& body) {
  if (auto* get = std::get_if<GetRequest>(&body)) return &get->head;
  if (auto* write = std::get_if<WriteRequest>(&body)) return &write->head;
  return nullptr;
}

}  // namespace dynakv
