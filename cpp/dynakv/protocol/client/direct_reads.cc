#include "dynakv/protocol/client/direct_reads.h"

#include <algorithm>
#include <utility>

#include "dynakv/protocol/config/sometimes.h"
#include "dynakv/protocol/routing/request_parameters.h"

namespace dynakv {
namespace {

/// Measured: with 3 to 24 operations in flight, direct reads gave 30 to 100 % more gets per second
/// than coordinators; with 192 they gave fewer.
constexpr std::size_t kDirectConcurrencyMax = 32;

}  // namespace

bool DirectReads::try_start(Now now, PendingOperation& pending, Outbox& out) {
  const auto* get = std::get_if<GetOperation>(&pending.what);
  const bool is_quiet =
      selector_.concurrency() <= kDirectConcurrencyMax && pacer_.expects_small_answers();
  if (get == nullptr || pending.is_strong || !is_quiet || pending.has_asked_owners ||
      pending.attempt_count > 0 || get->options.explain || !get->operation.empty() ||
      !view_.has_layout()) {
    return false;
  }
  ClientAttempt direct{.layout = view_.version(), .sent_at = now.steady};
  GetRequest request = pending.make_get_request(now.steady, direct);
  Route route = view_.route_to(pending.key(), request.head.mode);
  const QuorumSize r = r_of(request, route.bucket);
  const ReadRepair repair = repair_of(request, route.bucket);
  const auto required = r.resolve(route.bucket.n);
  if (!required) return false;
  const bool needs_one = *required <= 1;
  if (needs_one && (repair == ReadRepair::off || route.owners.size() < 3)) return false;
  const bool is_usual = !r.is_by_datacenter() && repair != ReadRepair::blocking &&
                        route.others.empty() && route.datacenters.empty();
  const auto may_ask = [&](const NodeId& owner) {
    return selector_.is_answering(now.steady, owner);
  };
  if (!is_usual || !std::all_of(route.owners.begin(), route.owners.end(), may_ask)) return false;

  pending.has_asked_owners = true;
  direct.request = ids_.next();
  pending.attempt = direct;
  pending.awaited = Awaited::owners;
  Read& read = reads_[pending.attempt.request];
  read.operation = pending.operation;
  read.asked_at = now.steady;
  read.required = needs_one ? 2 : static_cast<std::size_t>(*required);
  if (needs_one) read.sufficient = selector_.choose(now, pending);
  read.repairs = repair != ReadRepair::off;
  read.question = std::move(request);
  if (!read.repairs) {
    read.unasked.assign(route.owners.begin() + *required, route.owners.end());
    route.owners.resize(read.required);
  }
  ask(now.steady, pending, route.owners, out);
  read.awaited = std::move(route.owners);
  return true;
}

void DirectReads::hedge(Instant now, const PendingOperation& pending, Outbox& out) {
  Read& read = reads_.at(pending.attempt.request);
  if (read.unasked.empty() || now - read.asked_at < NodeHealth::kOverdueAfter) return;
  for (const NodeId& owner : std::exchange(read.unasked, {})) {
    if (!selector_.is_answering(now, owner)) continue;
    ask(now, pending, {&owner, 1}, out);
    read.awaited.push_back(owner);
  }
}

void DirectReads::ask(Instant now, const PendingOperation& pending, std::span<const NodeId> owners,
                      Outbox& out) {
  GetRequest request = reads_.at(pending.attempt.request).question;
  request.r = QuorumSize::count(1);
  request.read_repair = ReadRepair::off;
  request.is_direct = true;
  // Sent separately, so that each can be batched with other gets for its node (gather_gets.h).
  for (const NodeId& owner : owners) {
    pacer_.note_read_sent(owner, pending.attempt.request, {now, pending.deadline});
    out.send(owner, pending.attempt.request, GetRequest(request));
  }
}

std::optional<DirectReads::Outcome> DirectReads::handle_answer(const NodeId& from,
                                                               Message&& message, Outbox& out) {
  const auto at = reads_.find(message.id);
  Read& read = at->second;
  if (std::erase(read.awaited, from) == 0) return std::nullopt;
  auto* got = get_if<GetReply>(&message.body);
  // An owner whose own replica does not count answers with other nodes' data.
  const bool counts = got != nullptr && got->is_strict && got->answered == ShortList<NodeId>{from};
  const bool is_large = got != nullptr && got->answered.empty() && got->fallbacks.empty();
  const bool differs =
      is_large || (counts && !read.agreed.empty() && got->object != read.reply.object);
  if (counts && read.agreed.empty()) read.reply = std::move(*got);
  if (counts && !differs) read.agreed.push_back(from);

  if (read.is_answered) {
    sometimes(Sometimes::owner_differed_later, differs);
    if (differs && read.repairs) {
      out.send(from, ids_.next(), std::move(read.question));
    }
    if (differs || read.awaited.empty()) reads_.erase(at);
    return std::nullopt;
  }
  const OperationId operation = read.operation;
  if (counts && from == read.sufficient) read.required = 1;
  const bool is_in_reach = read.agreed.size() + read.awaited.size() >= read.required;
  if (differs || !is_in_reach) {
    reads_.erase(at);
    return Outcome{operation, std::nullopt};
  }
  if (read.agreed.size() < read.required) return std::nullopt;
  sometimes(Sometimes::client_asked_owners);
  GetReply reply = read.reply;
  reply.answered = read.agreed;
  read.is_answered = true;
  if (read.awaited.empty()) reads_.erase(at);
  return Outcome{operation, std::move(reply)};
}

void DirectReads::expire_answered(Instant now, Duration age) {
  std::erase_if(reads_, [&](const auto& each) {
    return each.second.is_answered && now - each.second.asked_at >= age;
  });
}

std::vector<RequestId> DirectReads::requests() const {
  std::vector<RequestId> requests;
  requests.reserve(reads_.size());
  for (const auto& [request, read] : reads_) requests.push_back(request);
  return requests;
}

void DirectReads::add_open_operations(std::vector<OperationId>& operations) const {
  for (const auto& [request, read] : reads_) {
    if (!read.is_answered) operations.push_back(read.operation);
  }
}

}  // namespace dynakv
