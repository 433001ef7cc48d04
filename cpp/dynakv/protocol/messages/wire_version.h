// The versions of the protocol.
#pragma once

#include <cstdint>

namespace dynakv {

/// The version of the protocol that this release speaks, and that of the previous release, which is
/// the oldest that it accepts. Two sides speak the lower one of theirs (I27). Each says its own in
/// the padding of its Hello (protocol/messages/membership/hello_padding.h).
inline constexpr std::uint8_t kWireVersion = 14;
inline constexpr std::uint8_t kWireVersionOldest = 13;
inline constexpr const char* kOldestRelease = "0.5.0";
/// In the frames of Hello and Refusal. It never changes, so every release can read why it is
/// refused.
inline constexpr std::uint8_t kHandshakeFrameVersion = 2;
/// Replies to clients state the cluster's time.
inline constexpr std::uint8_t kClusterTimeSince = 14;

}  // namespace dynakv
