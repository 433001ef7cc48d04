// Replaces a client's connections that carry nothing any more although their node works, as when a
// NAT or firewall has forgotten them. TCP would need ten seconds to give them up.
//
// A node that has been silent since it was sent something is probed, and then dialled again. The
// new connection replaces the old one only if the node answers there and still not on the old one.
// So a node that hangs keeps its connection, and the writes on it do not become uncertain.
//
// Threads: that of the client's loop.
#pragma once

#include <cstdint>
#include <map>

#include "dynakv/node/net/links.h"

namespace dynakv {

class SilentLinks {
 public:
  /// The links must outlive this object.
  explicit SilentLinks(Links& links) : links_(links) {}

  void note_sent(Instant now, const NodeId& node) {
    Silence& silence = nodes_[node];
    if (silence.stage == Stage::none) enter(silence, Stage::asked, now);
  }
  /// Something has come from the node, or its connection has ended.
  void note_heard(const NodeId& node) {
    if (const auto at = nodes_.find(node); at != nodes_.end()) {
      Silence& silence = at->second;
      silence.stage = silence.stage < Stage::dialled ? Stage::none : Stage::needless;
    }
  }

  void advance(Instant now);
  Instant next_timer() const { return next_at_; }

 private:
  enum class Stage : std::uint8_t { none, asked, probed, dialled, answered, needless };
  struct Silence {
    Stage stage = Stage::none;
    Instant due_at;
  };

  void enter(Silence& silence, Stage stage, Instant now);
  void go_on(Instant now, const NodeId& node, Silence& silence);
  void probe(Instant now, const NodeId& node);

  Links& links_;
  std::map<NodeId, Silence> nodes_;
  Instant next_at_ = Instant::far_future();
};

}  // namespace dynakv
