// Requests of members that have a later layout than this node. They wait until it has that one too:
// who is behind takes the missing layouts first, and then answers (docs/internals/layouts.md, rule
// 5). So a change of the layout fails no request.
//
// Invariant: it keeps a bounded number of bytes. What finds no room is refused as before, and its
// sender treats this node as silent.
#pragma once

#include <cstddef>
#include <utility>
#include <vector>

#include "dynakv/protocol/machine/effect_queue.h"
#include "dynakv/protocol/messages/any_message.h"

namespace dynakv {

inline constexpr std::size_t kEarlyMessageCountMax = 4096;
inline constexpr std::size_t kEarlyMessageBytesMax = 16u << 20;

class EarlyMessages {
 public:
  using Entry = std::pair<NodeId, Message>;

  /// False when there is no room; the message is as it was then.
  bool keep(const NodeId& from, Message& message) {
    const std::size_t bytes = message_bytes(message.body);
    if (entries_.size() == kEarlyMessageCountMax || bytes_ + bytes > kEarlyMessageBytesMax) {
      return false;
    }
    bytes_ += bytes;
    entries_.emplace_back(from, std::move(message));
    return true;
  }

  bool empty() const { return entries_.empty(); }

  void drop_from(const NodeId& sender) {
    std::erase_if(entries_, [&](const Entry& entry) {
      if (entry.first == sender) bytes_ -= message_bytes(entry.second.body);
      return entry.first == sender;
    });
  }

  /// In the order in which they came.
  std::vector<Entry> take() {
    bytes_ = 0;
    return std::exchange(entries_, {});
  }

 private:
  std::vector<Entry> entries_;
  std::size_t bytes_ = 0;
};

}  // namespace dynakv
