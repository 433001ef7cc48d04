#include "dynakv/node/server/frontends.h"

#include <algorithm>
#include <utility>

#include "dynakv/node/http/http_frontend.h"
#include "dynakv/node/resp/connection/resp_frontend.h"

namespace dynakv {
namespace {

struct FrontendKind {
  std::string_view name;
  /// The option with the address to listen on; empty turns the front end off.
  std::string NodeOptions::*address;
  std::unique_ptr<Frontend> (*make)(const FrontendContext& context);
};

template <typename T>
std::unique_ptr<Frontend> make_frontend(const FrontendContext& context) {
  return std::make_unique<T>(context);
}

constexpr FrontendKind kFrontendKinds[] = {
    {"http", &NodeOptions::http, make_frontend<HttpFrontend>},
    {"resp", &NodeOptions::resp, make_frontend<RespFrontend>},
};

}  // namespace

Status Frontends::open(const FrontendContext& context, bool any_interface) {
  for (const FrontendKind& kind : kFrontendKinds) {
    const std::string& address = context.options.*kind.address;
    if (address.empty()) continue;
    Entry& entry = entries_.emplace_back(Entry{kind.name, {}, kind.make(context)});
    auto bound = entry.frontend->listen(address, any_interface);
    if (!bound) return fail(bound.error());
    entry.address = std::move(*bound);
  }
  return {};
}

const std::string& Frontends::address_of(std::string_view name) const {
  static const std::string kOff;
  const auto entry = std::ranges::find(entries_, name, &Entry::name);
  return entry != entries_.end() ? entry->address : kOff;
}

void Frontends::serve() {
  for (const Entry& entry : entries_) entry.frontend->serve();
}

void Frontends::flush() {
  for (const Entry& entry : entries_) entry.frontend->flush();
}

void Frontends::run_timers(Instant now) {
  for (const Entry& entry : entries_) entry.frontend->run_timers(now);
}

Instant Frontends::next_timer() const {
  Instant next = Instant::far_future();
  for (const Entry& entry : entries_) next = std::min(next, entry.frontend->next_timer());
  return next;
}

void Frontends::note_stall(const Stall& stall) {
  for (const Entry& entry : entries_) entry.frontend->note_stall(stall);
}

void Frontends::note_spare_time(Duration time) {
  for (const Entry& entry : entries_) entry.frontend->note_spare_time(time);
}

std::size_t Frontends::held_bytes() const {
  std::size_t bytes = 0;
  for (const Entry& entry : entries_) bytes += entry.frontend->held_bytes();
  return bytes;
}

void Frontends::add_to(std::map<std::string, std::uint64_t>& counters) const {
  for (const Entry& entry : entries_) entry.frontend->add_to(counters);
}

void Frontends::introduce(NodeSettings& settings) const {
  for (const Entry& entry : entries_) entry.frontend->introduce(settings);
}

void Frontends::handle_peer_up(const NodeId& peer, const NodeSettings& settings) {
  for (const Entry& entry : entries_) entry.frontend->handle_peer_up(peer, settings);
}

void Frontends::begin_stop() {
  for (const Entry& entry : entries_) entry.frontend->begin_stop();
}

bool Frontends::is_draining() const {
  return std::ranges::any_of(entries_,
                             [](const Entry& entry) { return entry.frontend->is_draining(); });
}

void Frontends::close() {
  for (const Entry& entry : entries_) entry.frontend->close();
}

}  // namespace dynakv
