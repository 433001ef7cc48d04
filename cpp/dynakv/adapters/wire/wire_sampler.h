// Random messages of every type: for the tests of the codec, and for the simulator's hostile
// clients. A sample is filled by a walk over the message's fields
// (protocol/messages/message_fields.h), so a new message needs nothing here.
#pragma once

#include <cstddef>

#include "dynakv/base/random.h"
#include "dynakv/protocol/messages/body.h"

namespace dynakv {

class MessageSampler {
 public:
  explicit MessageSampler(std::uint64_t seed) : MessageSampler(Random(seed)) {}
  explicit MessageSampler(Random random) : random_(random) {}

  Random& random() { return random_; }

  /// A message of the type that stands at `index` in Body. It can be encoded, and then decoded.
  Message message(std::size_t index);
  Message any() { return message(random_.below(kMessageRows.size())); }

 private:
  Random random_;
};

}  // namespace dynakv
