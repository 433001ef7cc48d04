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
/// Objects may hold stubs (domain/object/expired_values.h), which reap rounds can make.
inline constexpr std::uint8_t kStubsSince = 14;
/// Owners report the rivals of a conditional write (domain/object/premise.h).
inline constexpr std::uint8_t kPremiseSince = 14;
/// Values may have field stamps (domain/object/field_stamps.h).
inline constexpr std::uint8_t kStampsSince = 14;
/// Clients receive the markers of retries (domain/object/write_id.h).
inline constexpr std::uint8_t kShownMarkersSince = 14;
/// Buckets may have change feeds.
inline constexpr std::uint8_t kFeedsSince = 14;
/// Buckets may have indexes.
inline constexpr std::uint8_t kIndexesSince = 14;
/// A scan may omit the keys that have one value on all owners.
inline constexpr std::uint8_t kPlainKeysSince = 14;
/// A former owner asks for pages of objects.
inline constexpr std::uint8_t kHeldObjectsSince = 14;

}  // namespace dynakv
