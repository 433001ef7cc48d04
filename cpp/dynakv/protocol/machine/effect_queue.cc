#include "dynakv/protocol/machine/effect_queue.h"

#include "dynakv/protocol/messages/any_message.h"

namespace dynakv {

std::size_t effect_bytes(const Effect& effect) {
  const auto* send = std::get_if<Send>(&effect);
  return send == nullptr ? 0 : message_bytes(send->message.body);
}

}  // namespace dynakv
