// What a node is told when it is made. Machines read from it what concerns them; they never see the
// NodeCore that they belong to.
#pragma once

#include <string>
#include <vector>

#include "dynakv/base/json_events.h"
#include "dynakv/domain/layout/ring.h"
#include "dynakv/protocol/config/options.h"

namespace dynakv {

class Interpreter;

struct NodeCoreOptions {
  std::string name;
  /// Where peers and clients reach this node, "host:port".
  std::string address;
  /// What a layout in which it joins is to say of it (Member).
  std::string zone = "dc1/r1";
  std::uint32_t capacity_percent = 100;
  /// Addresses of a running cluster's nodes. With them, a node without a layout takes the one that
  /// they have, and is no member of it until a later layout says so.
  std::vector<std::string> contact_points;
  /// A directory that never had a layout may take over the identity of a member of its name that is
  /// gone (protocol/membership/rejoin.h).
  bool rejoin = true;
  /// Goes on with a directory that is a backup from before tombstones were reaped (Reaper). Its
  /// deleted values may come back.
  bool accept_backup = false;
  ProtocolOptions protocol;
  /// The driver releases effects only when their step is synced (DESIGN §8, `group`). When it does
  /// not (`os`), a loss of power loses acknowledged writes.
  bool effects_wait_for_sync = true;
  RingSource ring_source;
  /// Runs the operations that requests carry. Null: their senders must run them.
  const Interpreter* interpreter = nullptr;
  /// Needed only for layouts with indexes.
  JsonParser parse_json = nullptr;
};

}  // namespace dynakv
