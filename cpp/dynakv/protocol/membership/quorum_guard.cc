#include "dynakv/protocol/membership/quorum_guard.h"

#include <algorithm>
#include <string>

#include "dynakv/base/byte_io.h"
#include "dynakv/domain/layout/quorum_changes.h"
#include "dynakv/protocol/config/canary.h"

namespace dynakv {
namespace {

constexpr BytesView kQuorumsKey = "quorums";
/// Every member begins with this one.
constexpr LayoutVersion kFirstLayout{1};

}  // namespace

Status QuorumGuard::load(const Layout& layout) {
  version_ = r_raised_in_ = w_raised_in_ = layout.version;
  buckets_ = layout.buckets;
  const auto record = store_.get(Space::node_state, kQuorumsKey);
  if (!record) return fail(record.error());
  const Bytes bytes = record->value_or(Bytes());
  ByteReader in(bytes);
  const auto read = [&in] { return static_cast<LayoutVersion>(in.fixed<std::uint64_t>()); };
  const LayoutVersion version = read();
  const LayoutVersion r_raised_in = read();
  const LayoutVersion w_raised_in = read();
  // An older release adopts layouts without updating the record.
  if (!in.finished() || version != layout.version) return {};
  r_raised_in_ = r_raised_in;
  w_raised_in_ = w_raised_in;
  return {};
}

void QuorumGuard::follow(const Layout& layout, bool may_have_other_quorums) {
  if (buckets_.empty() || to_number(layout.version) > to_number(version_) + 1) {
    r_raised_in_ = w_raised_in_ = layout.version;
  } else if (may_have_other_quorums) {
    for (const auto& [name, now] : layout.buckets) {
      const auto known = buckets_.find(name);
      const BucketProperties& was = (known != buckets_.end() ? known : buckets_.begin())->second;
      if (now.r.count_of(now.n) > was.r.count_of(was.n)) r_raised_in_ = layout.version;
      if (now.w.count_of(now.n) > was.w.count_of(was.n)) w_raised_in_ = layout.version;
      if (now.n != was.n) r_raised_in_ = w_raised_in_ = layout.version;
    }
  }
  version_ = layout.version;
  buckets_ = layout.buckets;
  if (version_ <= kFirstLayout) return;
  Bytes record;
  ByteWriter out(record);
  for (const LayoutVersion each : {version_, r_raised_in_, w_raised_in_})
    out.fixed(to_number(each));
  store_.put(Space::node_state, kQuorumsKey, record);
}

Status QuorumGuard::check(const Layout& present, const Layout& next) const {
  const LoweredQuorums lowered = lowered_quorums(present, next);
  const LayoutVersion needed = std::max(lowered.lowers_w ? r_raised_in_ : kFirstLayout,
                                        lowered.r ? w_raised_in_ : kFirstLayout);
  if (needed <= kFirstLayout || canary(Canary::quorums_lowered_at_once)) return {};
  int behind_count = 0;
  for (const Member& member : present.members) {
    const MemberState* state = membership_.find(member.id);
    if (state != nullptr && state->has_left()) continue;
    if (state == nullptr || state->layout < needed) {
      return fail(ErrorCode::quorum_unavailable,
                  "a quorum cannot be lowered while node '" + printable(member.name) +
                      "' may still use earlier quorums, because reads could miss writes; nothing "
                      "was changed; start or reconnect that node, or replace it as dead");
    }
    // Fewer than R such members cannot answer a read among themselves.
    if (state->recovering && ++behind_count == lowered.r) {
      return fail(ErrorCode::quorum_unavailable,
                  "r cannot be lowered until node '" + printable(member.name) +
                      "' has copied the earlier writes from the other owners, which must be up; "
                      "nothing was changed; try again when its dynakv_slots_to_copy is 0");
    }
  }
  return {};
}

}  // namespace dynakv
