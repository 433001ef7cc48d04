// Bugs to inject into the front ends (base/canary.h).
#pragma once

#include "dynakv/base/canary.h"

namespace dynakv {

// clang-format off
/// X(name, what it breaks)
#define DYNAKV_FRONTEND_CANARY_TABLE(X)                                                           \
  X(replies_leave_when_done,    "I34: a pipelined reply overtakes an earlier one")                \
  X(pipeline_ignores_keys,      "I34: pipelined commands on one key run concurrently")            \
  X(end_of_input_drops_commands, "I34: a half-closed connection ends before its commands ran")    \
  X(doubt_is_not_reported,      "I13: a write in doubt is reported as not applied")               \
  X(unread_replies_pile_up,     "I23: commands run although the client reads no replies")         \
  X(publication_stays_local,    "I40: a message reaches only the subscribers of one node")        \
  X(newest_message_leaves_first, "I40: a message overtakes an earlier one of its publisher")      \
  X(closed_input_stays_counted, "I23: a closed HTTP connection keeps its share of the budget")
// clang-format on

DYNAKV_DEFINE_CANARIES(FrontendCanary, kFrontendCanaries, DYNAKV_FRONTEND_CANARY_TABLE)

}  // namespace dynakv
