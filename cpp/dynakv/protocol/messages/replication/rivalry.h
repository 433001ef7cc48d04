// An owner's answer to the premise of a conditional write (domain/object/premise.h).
#pragma once

#include <cstdint>

namespace dynakv {

/// The values are on the wire. The previous release always answers `none`.
enum class Rivalry : std::uint8_t {
  none = 0,
  found = 1,
  /// The replica holds no rival, but is incomplete (I15).
  unknown = 2,
};

}  // namespace dynakv
