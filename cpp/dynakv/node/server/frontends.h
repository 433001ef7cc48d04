// The front ends that a node's options enable, driven as one.
//
// To add a protocol, implement Frontend, give NodeOptions a field for its address, and add a row to
// `kFrontendKinds` in frontends.cc.
//
// Threads: the node's. address_of() may be called from any thread once open() has returned.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "dynakv/node/frontend/frontend.h"

namespace dynakv {

class Frontends {
 public:
  /// Starts every front end that has an address in the options. Without `any_interface`, only
  /// loopback addresses are allowed. Errors: those of Frontend::listen().
  Status open(const FrontendContext& context, bool any_interface);
  /// The bound address of the front end with this name, such as "http"; empty if it is off.
  const std::string& address_of(std::string_view name) const;

  void serve();
  void flush();
  void run_timers(Instant now);
  Instant next_timer() const;
  void note_stall(const Stall& stall);
  void note_spare_time(Duration time);
  std::size_t held_bytes() const;
  void add_to(std::map<std::string, std::uint64_t>& counters) const;
  void introduce(NodeSettings& settings) const;
  void handle_peer_up(const NodeId& peer, const NodeSettings& settings);
  void begin_stop();
  bool is_draining() const;
  void close();

 private:
  struct Entry {
    std::string_view name;
    std::string address;
    std::unique_ptr<Frontend> frontend;
  };
  std::vector<Entry> entries_;
};

}  // namespace dynakv
