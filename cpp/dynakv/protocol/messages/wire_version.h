// The versions of the protocol.
#pragma once

#include <cstdint>

namespace dynakv {

/// The version of the protocol that this release speaks, and the oldest that it understands. Two
/// sides speak the lower one of theirs, so releases run side by side (I27). Each says its own in
/// the padding of its Hello (protocol/messages/membership/hello_padding.h); Hello and Refusal go
/// out in the oldest one, and never change.
inline constexpr std::uint8_t kWireVersion = 14;
inline constexpr std::uint8_t kWireVersionOldest = 2;
/// No release speaks a lower one, except in those two messages.
inline constexpr std::uint8_t kWireVersionOldestReleased = 5;
/// Replies to clients state the cluster's time.
inline constexpr std::uint8_t kClusterTimeSince = 14;

}  // namespace dynakv
