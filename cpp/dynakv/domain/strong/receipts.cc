#include "dynakv/domain/strong/receipts.h"

#include <algorithm>
#include <iterator>
#include <limits>
#include <utility>

namespace dynakv::strong {
namespace {

constexpr std::size_t kClientBytes = 11;
constexpr std::size_t kReceiptBytes = 2;
constexpr std::size_t kFinishedRangeBytes = 2;
/// Allows for a proposer's clock that runs this many times as fast as the client's, and for
/// rounding.
constexpr std::uint64_t kClockRateMax = 2;
constexpr std::uint64_t kLifetimeSlackMs = 100;

}  // namespace

Receipts Receipts::decode(ByteReader& in) {
  Receipts receipts;
  receipts.clock_ms_ = in.varint();
  for (std::size_t clients = in.count(kClientBytes); clients > 0 && in.ok(); --clients) {
    Client& client = receipts.clients_[in.fixed<std::uint64_t>()];
    client.lifetime_ms = in.varint();
    for (std::size_t left = in.count(kFinishedRangeBytes); left > 0 && in.ok(); --left) {
      const std::uint64_t first = in.varint();
      client.finished.emplace_hint(client.finished.end(), first, in.varint());
    }
    receipts.bytes_ += kClientBytes + kFinishedRangeBytes * client.finished.size();
    for (std::size_t left = in.count(kReceiptBytes); left > 0 && in.ok(); --left) {
      const std::uint64_t sequence = in.varint();
      const BytesView outcome = in.string();
      client.outcomes.emplace_hint(client.outcomes.end(), sequence, outcome);
      receipts.bytes_ += kReceiptBytes + outcome.size();
    }
  }
  return receipts;
}

void Receipts::skip(ByteReader& in) {
  in.varint();
  for (std::size_t clients = in.count(kClientBytes); clients > 0 && in.ok(); --clients) {
    in.fixed<std::uint64_t>();
    in.varint();
    for (std::size_t left = 2 * in.count(kFinishedRangeBytes); left > 0; --left) in.varint();
    for (std::size_t left = in.count(kReceiptBytes); left > 0; --left) {
      in.varint();
      in.string();
    }
  }
}

void Receipts::encode(ByteWriter& out) const {
  out.varint(empty() ? 0 : clock_ms_);
  out.varint(clients_.size());
  for (const auto& [id, client] : clients_) {
    out.fixed(id);
    out.varint(client.lifetime_ms);
    out.varint(client.finished.size());
    for (const auto& [first, end] : client.finished) {
      out.varint(first);
      out.varint(end);
    }
    out.varint(client.outcomes.size());
    for (const auto& [sequence, outcome] : client.outcomes) {
      out.varint(sequence);
      out.string(outcome);
    }
  }
}

bool Receipts::is_finished(const Ticket& ticket) const {
  const auto client = clients_.find(ticket.client);
  if (client == clients_.end()) return false;
  const auto& finished = client->second.finished;
  const auto later = finished.upper_bound(ticket.sequence);
  return later != finished.begin() && ticket.sequence < std::prev(later)->second;
}

const Bytes* Receipts::find(const Ticket& ticket) const {
  const auto client = clients_.find(ticket.client);
  if (client == clients_.end()) return nullptr;
  const auto found = client->second.outcomes.find(ticket.sequence);
  return found == client->second.outcomes.end() ? nullptr : &found->second;
}

void Receipts::add(const Ticket& ticket, Bytes outcome) {
  const auto [at, is_new] = clients_.try_emplace(ticket.client);
  Client& client = at->second;
  if (is_new) bytes_ += kClientBytes;
  acknowledge(ticket);
  const auto lifetime_ms = std::min<std::uint64_t>(
      ticket.lifetime_ms, static_cast<std::uint64_t>(kRetryTimeMax.milliseconds()));
  client.lifetime_ms = std::max(client.lifetime_ms, lifetime_ms * kClockRateMax + kLifetimeSlackMs);
  const std::size_t size = kReceiptBytes + outcome.size();
  if (client.outcomes.emplace(ticket.sequence, std::move(outcome)).second) bytes_ += size;
}

void Receipts::acknowledge(const Ticket& ticket) {
  const auto client = clients_.find(ticket.client);
  if (client == clients_.end()) return;
  finish(client->second, {0, ticket.finished_below});
  for (const SequenceRange& range : ticket.finished) finish(client->second, range);
}

void Receipts::advance(std::uint64_t clock_ms, bool is_same_clock) {
  const std::uint64_t elapsed = is_same_clock && clock_ms > clock_ms_ ? clock_ms - clock_ms_ : 0;
  clock_ms_ = clock_ms;
  for (auto at = clients_.begin(); at != clients_.end();) {
    Client& client = at->second;
    if (client.lifetime_ms > elapsed) {
      client.lifetime_ms -= elapsed;
      ++at;
      continue;
    }
    finish(client, {0, std::numeric_limits<std::uint64_t>::max()});
    bytes_ -= kClientBytes + kFinishedRangeBytes;
    at = clients_.erase(at);
  }
}

void Receipts::finish(Client& client, SequenceRange range) {
  if (range.first >= range.end) return;
  auto& outcomes = client.outcomes;
  for (auto at = outcomes.lower_bound(range.first); at != outcomes.end() && at->first < range.end;
       at = outcomes.erase(at)) {
    bytes_ -= kReceiptBytes + at->second.size();
  }
  auto& finished = client.finished;
  auto at = finished.upper_bound(range.first);
  if (at != finished.begin() && std::prev(at)->second >= range.first) --at;
  for (; at != finished.end() && at->first <= range.end; at = finished.erase(at)) {
    range = {std::min(range.first, at->first), std::max(range.end, at->second)};
    bytes_ -= kFinishedRangeBytes;
  }
  finished.emplace_hint(at, range.first, range.end);
  bytes_ += kFinishedRangeBytes;
}

}  // namespace dynakv::strong
