// All messages, for code that treats them alike. A file that includes this header is recompiled
// whenever any message changes, so other files include only the messages that they use.
#pragma once

#include <concepts>
#include <type_traits>

#include "dynakv/protocol/messages/admin/backup_messages.h"
#include "dynakv/protocol/messages/admin/inspection_messages.h"
#include "dynakv/protocol/messages/admin/status_messages.h"
#include "dynakv/protocol/messages/any_message.h"
#include "dynakv/protocol/messages/body.h"
#include "dynakv/protocol/messages/client/context_scope.h"
#include "dynakv/protocol/messages/client/error_reply.h"
#include "dynakv/protocol/messages/client/feed_messages.h"
#include "dynakv/protocol/messages/client/get_reply.h"
#include "dynakv/protocol/messages/client/get_request.h"
#include "dynakv/protocol/messages/client/item_range_messages.h"
#include "dynakv/protocol/messages/client/multi_get_messages.h"
#include "dynakv/protocol/messages/client/scan_messages.h"
#include "dynakv/protocol/messages/client/watch_messages.h"
#include "dynakv/protocol/messages/client/write_reply.h"
#include "dynakv/protocol/messages/client/write_request.h"
#include "dynakv/protocol/messages/membership/clock_reading.h"
#include "dynakv/protocol/messages/membership/gossip_messages.h"
#include "dynakv/protocol/messages/membership/health_messages.h"
#include "dynakv/protocol/messages/membership/hello_messages.h"
#include "dynakv/protocol/messages/membership/layout_messages.h"
#include "dynakv/protocol/messages/repair/handover_messages.h"
#include "dynakv/protocol/messages/repair/reap_messages.h"
#include "dynakv/protocol/messages/repair/recovery_messages.h"
#include "dynakv/protocol/messages/repair/tree_messages.h"
#include "dynakv/protocol/messages/replication/multi_put_messages.h"
#include "dynakv/protocol/messages/replication/peer_call_messages.h"
#include "dynakv/protocol/messages/replication/replica_messages.h"
#include "dynakv/protocol/messages/replication/strong_messages.h"

namespace dynakv {

/// Calls `visitor` with the message in `body`, as std::visit does for a variant.
template <typename Visitor, typename B>
requires std::same_as<std::remove_const_t<B>, Body>
decltype(auto) visit_message(Visitor&& visitor, B& body) {
  switch (body.index()) {
#define DYNAKV_VISIT(type, ...) \
  case kKindOf<type>:           \
    return visitor(*get_if<type>(&body));
    DYNAKV_MESSAGES(DYNAKV_VISIT)
#undef DYNAKV_VISIT
    default:
      __builtin_unreachable();
  }
}

}  // namespace dynakv
