#include "dynakv/protocol/repair/tree_inspector.h"

#include <algorithm>
#include <utility>

#include "dynakv/protocol/messages/client/error_reply.h"

namespace dynakv {
namespace {

/// The most digests that an admin gets at a time, as a power of two: 8 KB.
constexpr int kShownBitsMax = 10;

}  // namespace

void TreeInspector::handle_message(Now, const NodeId& from, Message&& message, Outbox& out) {
  auto found = look_up(get_as<RangeRequest>(message.body));
  if (!found) return out.send(from, message.id, ErrorReply{.error = found.error()});
  out.send(from, message.id, std::move(*found));
}

Result<RangeReply> TreeInspector::look_up(const RangeRequest& request) const {
  const TokenRange range = request.range;
  if (!options_.is_on) {
    return fail(ErrorCode::invalid_argument,
                "anti-entropy is disabled, so nodes have no Merkle trees");
  }
  if (!trees_.is_read()) {
    return fail(ErrorCode::not_ready,
                "the node is still loading its Merkle trees; try again shortly");
  }
  if (range.number == 0) return fail(ErrorCode::protocol, "invalid token range");
  const SharedObjects shared(view_, identity_.id(), request.other);
  if (request.wants_objects) return objects_in(request, shared);
  const bool is_in_slot = range.depth() >= kSlotBits;
  const int leaf_bits = is_in_slot ? trees_.leaf_bits(slot_of(range.first()), shared) : 0;
  const int bits_left = kSlotBits + leaf_bits - range.depth();
  if (bits_left < 0) return fail(ErrorCode::protocol, "the range is smaller than a leaf");
  const int bits = std::min({int{request.bits}, bits_left, kShownBitsMax});
  RangeReply reply;
  for (std::uint32_t i = 0; i < std::uint32_t{1} << bits; ++i) {
    reply.digests.push_back(trees_.digest_of(range.part(bits, i), shared).low);
  }
  return reply;
}

Result<RangeReply> TreeInspector::objects_in(const RangeRequest& request,
                                             const SharedObjects& shared) const {
  const TokenRange range = request.range;
  if (range.depth() < kSlotBits)
    return fail(ErrorCode::protocol, "the range is larger than a slot");
  RangeReply reply;
  std::size_t bytes = 0;
  const auto add = [&](const MerkleTrees::Visited& object) {
    reply.is_cut = bytes >= options_.page_bytes;
    if (reply.is_cut) return false;
    // What is read counts, not only what is sent: the node does nothing else meanwhile.
    bytes += object.key.size() + object.object.size();
    reply.objects.push_back({Bytes(object.bucket), Bytes(object.key), object.mark.state});
    return true;
  };
  const Status read = trees_.visit(range, shared, add, {.first = request.from});
  if (!read) return fail(read.error());
  return reply;
}

}  // namespace dynakv
