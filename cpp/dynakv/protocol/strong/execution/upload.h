// Writes a container in parts (PartWrite), so that a key of any size appears whole or not at all.
//
// An upload is a container under a name that no client can read. It has an expiry, so that an
// abandoned one is collected like an expired key. Its name includes the number of its parts, which
// reveals a part that is repeated or missing.
#pragma once

#include <cstddef>

#include "dynakv/domain/strong/transaction.h"
#include "dynakv/protocol/containers/records.h"

namespace dynakv::strong {

/// The caller rolls the records back after an error.
/// Errors: stale, if the upload has expired; value_too_large; invalid_argument; corruption.
Status upload_part(const PartWrite& write, std::size_t value_bytes_max, Records& records);

}  // namespace dynakv::strong
