// The entity tag of a value in a strong bucket is its version in decimal, within quotes. Values in
// other buckets have none. Malformed input is thrown as RequestFailed.
#pragma once

#include <optional>
#include <string>

#include "dynakv/domain/strong/stamp.h"
#include "dynakv/node/api/routes.h"

namespace dynakv::api {

std::string entity_tag(strong::Stamp version);
/// Nothing unless the text is one strong tag that this API could have given out.
std::optional<strong::Stamp> version_of_tag(BytesView tag);
/// Adds ETag if the object is a value of a strong bucket.
void add_entity_tag(const Object& object, HttpAnswer& answer);

/// Runs a write to a strong bucket if, at that moment, If-Match and If-None-Match hold.
Task<Outcome> run_under_tags(RoutedCall& call, WriteOperation write);

}  // namespace dynakv::api
