#include "dynakv/protocol/membership/cluster_formation.h"

#include <algorithm>

#include "dynakv/base/byte_io.h"
#include "dynakv/domain/layout/layout_difference.h"
#include "dynakv/protocol/messages/membership/hello_messages.h"
#include "dynakv/protocol/messages/membership/hello_padding.h"

namespace dynakv {
namespace {

constexpr std::size_t kTermsDigestBytes = 16;

/// The layout without the IDs and addresses, which the members need not agree on beforehand.
Result<Layout> trial_layout(const FirstCluster& first) {
  std::vector<Member> members = first.members;
  std::ranges::sort(members, {}, &Member::name);
  for (std::size_t i = 0; i < members.size(); ++i) {
    members[i].id = {1, i + 1};
    members[i].address.clear();
  }
  return unplanned_layout(std::move(members), first.defaults, first.buckets);
}

Bytes encode_terms(const Layout& trial) {
  Bytes terms;
  ByteWriter out(terms);
  const Hash128 digest = digest_of(trial);
  out.fixed(digest.high);
  out.fixed(digest.low);
  const Bytes layout = encode_layout(trial);
  if (terms.size() + layout.size() <= kFirstClusterBytesMax) terms += layout;
  return terms;
}

std::string difference_of_terms(BytesView theirs, BytesView own) {
  const auto layout_in = [](BytesView terms) {
    return decode_layout(terms.substr(std::min(terms.size(), kTermsDigestBytes)));
  };
  const auto one = layout_in(theirs);
  const auto other = layout_in(own);
  const std::string text = one && other ? difference(*one, *other) : "";
  return text.empty() ? "its initial members or bucket properties differ" : text;
}

}  // namespace

Status ClusterFormation::begin(FirstCluster first) {
  const auto self = std::ranges::find(first.members, options_.name, &Member::name);
  if (self == first.members.end()) {
    return fail(ErrorCode::invalid_argument,
                "the list of initial members does not include this node, '" + options_.name + "'");
  }
  if (view_.has_layout()) return check_against_layout(first);
  const auto trial = trial_layout(first);
  if (!trial) return fail(trial.error());
  // It was stopped between a takeover and its first layout.
  if (identity_.id() != identity_.directory()) return {};
  self->id = identity_.id();
  terms_ = encode_terms(*trial);
  reports_[options_.name] = {options_.zone, options_.capacity_percent};
  has_new_reports_ = true;
  first_ = std::move(first);
  return {};
}

Status ClusterFormation::check_against_layout(const FirstCluster& first) const {
  Layout asked;
  asked.members = first.members;
  asked.buckets = first.buckets;
  asked.buckets.emplace(kOtherBuckets, first.defaults);
  const std::string differing = difference_at_restart(view_.layout(), std::move(asked));
  if (differing.empty()) return {};
  return fail(ErrorCode::invalid_argument,
              "the node '" + options_.name + "' already belongs to a cluster: " + differing +
                  "; start it with its original configuration, without the list of initial "
                  "members, or with an empty data directory");
}

Status ClusterFormation::check(const Hello& hello) const {
  if (first_.members.empty() || hello.role == Role::client) return {};
  if (std::ranges::find(first_.members, hello.name, &Member::name) == first_.members.end()) {
    return fail(ErrorCode::auth,
                "'" + printable(hello.name) + "' is not among the initial members of this cluster");
  }
  const Bytes theirs = decode_padding(hello.padding).first_cluster;
  if (theirs.empty() || theirs == terms_) return {};
  return fail(ErrorCode::auth, "the cluster cannot form, because '" + printable(hello.name) +
                                   "' is configured differently from '" + printable(options_.name) +
                                   "': " + difference_of_terms(theirs, terms_) +
                                   "; give all initial members the same members and properties");
}

std::vector<Member> ClusterFormation::reported_members() const {
  const Member unset;
  std::vector<Member> members = first_.members;
  for (Member& member : members) {
    const Report& report = reports_.at(member.name);
    if (member.zone == unset.zone && !report.zone.empty()) member.zone = report.zone;
    if (member.capacity_percent == unset.capacity_percent) {
      member.capacity_percent = report.capacity_percent;
    }
  }
  return members;
}

bool ClusterFormation::may_form(const Layout& layout) const {
  return std::ranges::all_of(reports_, [&](const auto& entry) {
    const Report& report = entry.second;
    return report.cluster.is_nil() || report.cluster == layout.cluster;
  });
}

std::optional<Result<Layout>> ClusterFormation::take_layout() {
  if (!std::exchange(has_new_reports_, false) || reports_.size() < first_.members.size()) {
    return std::nullopt;
  }
  auto layout = first_layout(reported_members(), first_.defaults, first_.buckets);
  if (layout && !may_form(*layout)) return std::nullopt;
  give_up();
  return layout;
}

std::vector<Member> ClusterFormation::give_up() {
  terms_.clear();
  reports_.clear();
  has_new_reports_ = false;
  return std::exchange(first_, {}).members;
}

void ClusterFormation::handle_peer_up(Now, const Hello& hello, Outbox&) {
  const auto member = std::ranges::find(first_.members, hello.name, &Member::name);
  if (member == first_.members.end() || hello.name == options_.name) return;
  member->id = hello.sender;
  reports_[hello.name] = {hello.zone, hello.capacity_percent, hello.cluster};
  has_new_reports_ = true;
}

// The member may return with a corrected configuration, or with an empty directory.
void ClusterFormation::handle_peer_down(Now, const NodeId& peer, Outbox&) {
  const auto member = std::ranges::find(first_.members, peer, &Member::id);
  if (member == first_.members.end()) return;
  member->id = {};
  reports_.erase(member->name);
}

}  // namespace dynakv
