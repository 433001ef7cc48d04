// What a client's replies look like to Python. They are decoded when first asked for; what of them
// a reader may see is in domain/object/reader_view.h.
#pragma once

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "dynakv/domain/layout/layout.h"
#include "dynakv/domain/object/context_token.h"
#include "dynakv/domain/object/object.h"
#include "dynakv/domain/object/reader_view.h"
#include "dynakv/protocol/messages/client/get_reply.h"
#include "dynakv/protocol/messages/client/write_reply.h"

namespace dynakv {

/// By a virtual or steady clock.
inline double seconds_of(Instant at) { return static_cast<double>(at.nanoseconds) / 1e9; }
inline double seconds_of(Duration span) { return static_cast<double>(span.nanoseconds) / 1e9; }

/// Of a time longer than 290 years, that. A positive one is never zero, which would mean "none" or
/// "the default". REQUIRES: a number.
inline Duration duration_from(double seconds_count) {
  constexpr double kNanosecondsMax = 9.2e18;
  const double nanoseconds = std::clamp(seconds_count * 1e9, -kNanosecondsMax, kNanosecondsMax);
  if (nanoseconds > 0 && nanoseconds < 1) return {1};
  return {static_cast<std::int64_t>(std::llround(nanoseconds))};
}

/// name_in() of each.
std::vector<std::string> node_names(const Layout* layout, std::span<const NodeId> ids);

/// The result of a get.
class Got {
 public:
  /// A stored object, whose values expire by `wall`.
  Got(Bytes encoded, std::uint64_t scope, WallTime wall)
      : encoded_(std::move(encoded)), scope_(scope), wall_(wall), read_at_(wall) {}
  /// A node's reply, which has no expired values. `now` is the cluster's time as the client knows
  /// it.
  Got(GetReply reply, std::uint64_t scope, std::shared_ptr<const Layout> layout, WallTime now)
      : encoded_(std::move(reply.object)),
        scope_(scope),
        read_at_(reply.time_ms != 0 ? WallTime{reply.time_ms} : now),
        reply_(std::move(reply)),
        layout_(std::move(layout)) {}

  /// Throws CorruptionError when the object cannot be decoded.
  const Object& object();
  /// The same without the values, and without decoding them.
  ObjectOutline outline() const;
  /// The result of the get's operation, if the reply has that instead of an object.
  std::optional<BytesView> result() const {
    return reply_.is_result ? std::optional<BytesView>(encoded_) : std::nullopt;
  }
  std::uint64_t scope() const { return scope_; }
  /// Values that have expired by this time are hidden. It is zero for a reply.
  WallTime wall() const { return wall_; }
  /// The cluster's time of the read.
  WallTime read_at() const { return read_at_; }
  /// The reply; its object is moved out.
  const GetReply& reply() const { return reply_; }
  const Layout* layout() const { return layout_.get(); }

 private:
  Bytes encoded_;
  std::uint64_t scope_;
  WallTime wall_;
  WallTime read_at_;
  GetReply reply_;
  std::shared_ptr<const Layout> layout_;
  std::optional<Object> decoded_;
};

/// What a read of this stored record alone would find; of a container, its type and size in words.
/// `scope` and `wall` are as for a Got.
Got got_of_stored(ObjectKind kind, Bytes stored, std::uint64_t scope, WallTime wall);

/// The result of a put or delete.
struct Wrote {
  WriteReply reply;
  const char* verb = "";
  std::uint64_t scope = 0;
  std::shared_ptr<const Layout> layout;
  /// As for a Got.
  WallTime now;

  /// Nil unless the write was a put: a register's deletion has a dot too.
  Dot value_dot() const { return std::string_view(verb) == "put" ? reply.dot : Dot{}; }
};

}  // namespace dynakv
