#include "dynakv/domain/strong/receipts.h"

#include <algorithm>
#include <limits>
#include <utility>

namespace dynakv::strong {
namespace {

constexpr std::size_t kClientBytes = 11;
constexpr std::size_t kReceiptBytes = 2;
/// Allows for a proposer's clock that runs an eighth faster than the client's, and for rounding.
constexpr std::uint64_t kClockRateDivisor = 8;
constexpr std::uint64_t kLifetimeSlackMs = 100;

}  // namespace

Receipts Receipts::decode(ByteReader& in) {
  Receipts receipts;
  receipts.clock_ms_ = in.varint();
  for (std::size_t clients = in.count(kClientBytes); clients > 0 && in.ok(); --clients) {
    Client& client = receipts.clients_[in.fixed<std::uint64_t>()];
    client.finished_below = in.varint();
    client.lifetime_ms = in.varint();
    receipts.bytes_ += kClientBytes;
    for (std::size_t left = in.count(kReceiptBytes); left > 0 && in.ok(); --left) {
      const std::uint64_t sequence = in.varint();
      const BytesView outcome = in.string();
      client.outcomes.emplace_hint(client.outcomes.end(), sequence, outcome);
      receipts.bytes_ += kReceiptBytes + outcome.size();
    }
  }
  return receipts;
}

void Receipts::encode(ByteWriter& out) const {
  out.varint(empty() ? 0 : clock_ms_);
  out.varint(clients_.size());
  for (const auto& [id, client] : clients_) {
    out.fixed(id);
    out.varint(client.finished_below);
    out.varint(client.lifetime_ms);
    out.varint(client.outcomes.size());
    for (const auto& [sequence, outcome] : client.outcomes) {
      out.varint(sequence);
      out.string(outcome);
    }
  }
}

bool Receipts::is_finished(const Ticket& ticket) const {
  const auto client = clients_.find(ticket.client);
  return client != clients_.end() && ticket.sequence < client->second.finished_below;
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
  client.finished_below = std::max(client.finished_below, ticket.finished_below);
  erase_below(client, client.finished_below);
  const auto lifetime_ms = std::min<std::uint64_t>(
      ticket.lifetime_ms, static_cast<std::uint64_t>(kRetryTimeMax.milliseconds()));
  client.lifetime_ms = std::max(client.lifetime_ms,
                                lifetime_ms + lifetime_ms / kClockRateDivisor + kLifetimeSlackMs);
  const std::size_t size = kReceiptBytes + outcome.size();
  if (client.outcomes.emplace(ticket.sequence, std::move(outcome)).second) bytes_ += size;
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
    erase_below(client, std::numeric_limits<std::uint64_t>::max());
    bytes_ -= kClientBytes;
    at = clients_.erase(at);
  }
}

void Receipts::erase_below(Client& client, std::uint64_t sequence) {
  auto& outcomes = client.outcomes;
  while (!outcomes.empty() && outcomes.begin()->first < sequence) {
    bytes_ -= kReceiptBytes + outcomes.begin()->second.size();
    outcomes.erase(outcomes.begin());
  }
}

}  // namespace dynakv::strong
