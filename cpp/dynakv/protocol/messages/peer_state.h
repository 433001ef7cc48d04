// What others call the states of a peer: metrics, traces, and Python.
#pragma once

#include <array>

#include "dynakv/protocol/messages/messages.h"

namespace dynakv {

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
