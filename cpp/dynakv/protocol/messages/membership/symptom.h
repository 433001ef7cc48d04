// Why requests avoid a node, and the names of these reasons in metrics and Python.
#pragma once

#include <cstdint>

namespace dynakv {

/// The values are on the wire. Others observe the first two, and a node reports the rest itself.
enum class Symptom : std::uint8_t {
  none = 0,
  unresponsive = 1,
  slow = 2,
  slow_disk = 3,
  hung_disk = 4,
  isolated = 5,
};

inline const char* name_of(Symptom symptom) {
  switch (symptom) {
    case Symptom::none:
      break;
    case Symptom::unresponsive:
      return "unresponsive";
    case Symptom::slow:
      return "slow";
    case Symptom::slow_disk:
      return "slow disk";
    case Symptom::hung_disk:
      return "hung disk";
    case Symptom::isolated:
      return "isolated";
  }
  return "";
}

}  // namespace dynakv
