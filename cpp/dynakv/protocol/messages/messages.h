// All messages, for code that treats them alike. A file that includes this header is recompiled
// whenever any message changes, so other files include only the messages that they use.
#pragma once

#include <concepts>
#include <type_traits>

#include "dynakv/protocol/messages/any_message.h"
#include "dynakv/protocol/messages/backup_messages.h"
#include "dynakv/protocol/messages/body.h"
#include "dynakv/protocol/messages/clock_reading.h"
#include "dynakv/protocol/messages/context_scope.h"
#include "dynakv/protocol/messages/error_reply.h"
#include "dynakv/protocol/messages/get_reply.h"
#include "dynakv/protocol/messages/get_request.h"
#include "dynakv/protocol/messages/gossip_messages.h"
#include "dynakv/protocol/messages/handover_messages.h"
#include "dynakv/protocol/messages/health_messages.h"
#include "dynakv/protocol/messages/hello_messages.h"
#include "dynakv/protocol/messages/inspection_messages.h"
#include "dynakv/protocol/messages/item_range_messages.h"
#include "dynakv/protocol/messages/layout_messages.h"
#include "dynakv/protocol/messages/multi_get_messages.h"
#include "dynakv/protocol/messages/multi_put_messages.h"
#include "dynakv/protocol/messages/peer_call_messages.h"
#include "dynakv/protocol/messages/reap_messages.h"
#include "dynakv/protocol/messages/recovery_messages.h"
#include "dynakv/protocol/messages/replica_messages.h"
#include "dynakv/protocol/messages/scan_messages.h"
#include "dynakv/protocol/messages/status_messages.h"
#include "dynakv/protocol/messages/strong_messages.h"
#include "dynakv/protocol/messages/tree_messages.h"
#include "dynakv/protocol/messages/watch_messages.h"
#include "dynakv/protocol/messages/write_reply.h"
#include "dynakv/protocol/messages/write_request.h"

namespace dynakv {

/// Calls `visitor` with the message in `body`, as std::visit does for a variant.
template <typename Visitor, typename B>
requires std::same_as<std::remove_const_t<B>, Body>
decltype(auto) visit_message(Visitor&& visitor, B& body) {
  switch (body.index()) {
#define DYNAKV_VISIT(type, number, who, too_large) \
  case kKindOf<type>:                              \
    return visitor(*get_if<type>(&body));
    DYNAKV_MESSAGES(DYNAKV_VISIT)
#undef DYNAKV_VISIT
    default:
      __builtin_unreachable();
  }
}

}  // namespace dynakv
