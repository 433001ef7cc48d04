// The states of a peer, and their names in metrics, traces and Python.
#pragma once

#include <array>
#include <cstdint>

namespace dynakv {

enum class PeerState : std::uint8_t {
  alive = 0,
  /// Nothing was heard from it for too long; requests go elsewhere.
  suspect = 1,
  /// Suspect for a long time, and not connected.
  dead = 2,
  /// Removed from the cluster for ever.
  left = 3,
};

inline constexpr std::array kPeerStates = {PeerState::alive, PeerState::suspect, PeerState::dead,
                                           PeerState::left};

inline const char* name_of(PeerState state) {
  switch (state) {
    case PeerState::alive:
      return "alive";
    case PeerState::suspect:
      return "suspect";
    case PeerState::dead:
      return "dead";
    case PeerState::left:
      return "left";
  }
  return "";
}

}  // namespace dynakv
