#include "dynakv/protocol/requests/scans/index_pages.h"

#include <algorithm>
#include <string>
#include <utility>

#include "dynakv/base/byte_io.h"
#include "dynakv/domain/index/index_canary.h"
#include "dynakv/domain/layout/bucket_indexes.h"
#include "dynakv/protocol/routing/request_error.h"

namespace dynakv {
namespace {

using ListingState = ScanFlight::Answer;

constexpr std::size_t kWalksRememberedMax = 64;
constexpr std::size_t kNamedMembersMax = 5;

Hash128 hash_of_listings(const ScanFlight& flight, int n, QuorumSize r) {
  Bytes bytes;
  ByteWriter out(bytes);
  out.fixed(static_cast<std::uint8_t>(n));
  out.fixed(static_cast<std::uint16_t>(r.number()));
  for (const ScanFlight::Asked& asked : flight.asked) {
    if (asked.answer != ListingState::listed) continue;
    out.fixed(asked.member);
    out.varint(asked.page.incomplete.size());
    for (const auto& [first, end] : asked.page.incomplete) {
      out.fixed(first);
      out.fixed(end);
    }
  }
  return hash128(bytes);
}

}  // namespace

std::uint32_t IndexPages::choose_members(ScanFlight& flight) {
  const Ring& ring = view_.ring();
  const auto choose = [&](bool is_local, ListingState state) {
    flight.asked.clear();
    for (std::size_t i = 0; i < ring.member_count(); ++i) {
      const auto member = static_cast<std::uint16_t>(i);
      if (is_local && view_.is_distant(ring.node(member))) continue;
      flight.asked.push_back({.member = member, .answer = state});
    }
  };
  bool is_local =
      ring.has_datacenters() && flight.quorum(view_.layout()) == QuorumSize::local_majority();
  if (is_local) {
    // Some slots may have no owner in this datacenter.
    choose(true, ListingState::listed);
    is_local = covers_all_slots(flight, true);
  }
  choose(is_local, ListingState::pending);
  const auto n = static_cast<std::size_t>(view_.layout().properties_of(flight.question.bucket).n);
  const std::size_t share = n * flight.question.count_max / flight.asked.size();
  return static_cast<std::uint32_t>(
      std::min<std::size_t>(flight.question.count_max, std::max(2 * share, kKeysPerOwnerMin)));
}

bool IndexPages::covers_all_slots(const ScanFlight& flight, bool may_walk) {
  const int n = view_.layout().properties_of(flight.question.bucket).n;
  const QuorumSize r = flight.quorum(view_.layout());
  const auto whole_count = std::ranges::count_if(flight.asked, [](const ScanFlight::Asked& asked) {
    return asked.answer == ListingState::listed && !asked.incomplete;
  });
  if (canary(IndexCanary::members_not_slots) && whole_count >= r.count_of(n)) return true;
  const auto lacking = static_cast<std::ptrdiff_t>(view_.ring().member_count()) - whole_count;
  const bool is_by_datacenter = r.is_by_datacenter() && view_.ring().has_datacenters();
  const int required = canary(IndexCanary::one_owner_is_enough) ? 1 : r.count_of(n);
  if (lacking <= (is_by_datacenter ? 0 : n - required) && required <= n) return true;

  const Hash128 listings = hash_of_listings(flight, n, r);
  if (const auto known = coverage_.find(listings); known != coverage_.end()) return known->second;
  if (!may_walk) return false;
  const ScanFlight::HasListed any = [](const ScanFlight::Asked&) { return true; };
  std::uint32_t slot = 0;
  while (slot < kSlotCount &&
         flight.state_of(view_, identity_.id(), slot, any) == QuorumState::met) {
    ++slot;
  }
  if (coverage_.size() == kWalksRememberedMax) coverage_.clear();
  return coverage_[listings] = slot == kSlotCount;
}

std::optional<Body> IndexPages::outcome_of(ScanFlight& flight) {
  const bool has_pending = flight.has_pending();
  if (!covers_all_slots(flight, flight.has_waited || !has_pending)) {
    return has_pending ? std::nullopt : std::optional<Body>(make_refusal(flight));
  }
  // Only now is it certain that this node has not just missed the index's creation.
  const ScanQuestion& question = flight.question;
  if (find_index(view_.layout(), question.bucket, question.entries.index) == nullptr) {
    return Body(refused(no_index_error(view_.layout(), question.bucket, question.entries.index)));
  }
  return Body(make_reply(flight));
}

ScanReply IndexPages::make_reply(ScanFlight& flight) const {
  const IndexRange& range = flight.question.entries;
  ScanReply reply;
  for (ScanFlight::Asked& asked : flight.asked) {
    const Bytes& frontier = asked.page.next;
    if (!frontier.empty() && (reply.next.empty() || range.precedes(frontier, reply.next) !=
                                                        canary(IndexCanary::furthest_frontier))) {
      reply.next = frontier;
    }
    for (ListedName& entry : asked.page.names) reply.names.push_back(std::move(entry));
  }
  std::vector<ListedName>& entries = reply.names;
  std::erase_if(entries, [&](const ListedName& entry) {
    return !reply.next.empty() && range.precedes(reply.next, entry.name);
  });
  std::ranges::sort(entries, [&](const ListedName& one, const ListedName& other) {
    return range.precedes(one.name, other.name);
  });
  entries.erase(std::unique(entries.begin(), entries.end()), entries.end());
  if (entries.size() > flight.question.count_max) {
    entries.resize(flight.question.count_max);
    reply.next = entries.back().name;
  }
  return reply;
}

ErrorReply IndexPages::make_refusal(const ScanFlight& flight) const {
  const auto names_of = [&](bool has_listed, const char* label) {
    std::string names;
    std::size_t count = 0;
    for (const ScanFlight::Asked& asked : flight.asked) {
      if (has_listed ? !asked.incomplete : asked.answer == ListingState::listed) continue;
      if (++count > kNamedMembersMax) return names + " and others";
      names += count == 1 ? label : ", ";
      names += printable(name_in(&view_.layout(), view_.ring().node(asked.member)));
    }
    return names;
  };
  const int n = view_.layout().properties_of(flight.question.bucket).n;
  const QuorumSize r = flight.quorum(view_.layout());
  ErrorReply error = refused(ErrorCode::quorum_unavailable,
                             "a query needs " + r.text() + " of " + std::to_string(n) +
                                 " owners of every key, and too few can answer for some keys" +
                                 names_of(false, "; down, or unable to read the index: ") +
                                 names_of(true, "; building the index, or recovering: "));
  error.required = static_cast<std::uint16_t>(r.count_of(n));
  return error;
}

}  // namespace dynakv
