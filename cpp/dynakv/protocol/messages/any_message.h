// Properties that messages of several types have, for code that does not know the type.
#pragma once

#include <cstddef>

#include "dynakv/protocol/messages/body.h"
#include "dynakv/protocol/messages/client/explain.h"
#include "dynakv/protocol/messages/client/request_head.h"
#include "dynakv/protocol/messages/envelope.h"
#include "dynakv/protocol/messages/progress.h"

namespace dynakv {

struct RequestHead;

/// Null when the message means the same under every layout.
const LayoutStamp* stamp_of(const Body& body);

/// The head of a GetRequest or WriteRequest; null for other messages.
RequestHead* data_head_of(Body& body);

/// The sender's progress; null if the message does not carry it.
Progress* progress_of(Body& body);

/// The decision record of a reply; null if the message has no such field.
ExplainRecord* explain_record_of(Body& body);

/// Approximately, the memory that the message owns outside of the Body.
std::size_t message_bytes(const Body& body);

/// The first version of the protocol that has the message. An earlier one would take a query for a
/// scan.
std::uint8_t first_version_of(const Body& body);

/// Between datacenters, all other messages pass those that carry bulk data.
bool is_bulk(const Body& body);

}  // namespace dynakv
