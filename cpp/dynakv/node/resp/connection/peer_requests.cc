#include "dynakv/node/resp/connection/peer_requests.h"

#include <algorithm>
#include <utility>

#include "dynakv/node/canary.h"
#include "dynakv/node/resp/connection/client_filter.h"

namespace dynakv::resp {
namespace {

constexpr std::size_t kMatchOverheadBytes = 16;

/// Channels are not tied to a database, but with users a message is as private as the publisher's.
std::size_t deliver_here(Server& server, ByteReader& in) {
  const Bytes bucket = bucket_of_database(in.fixed<std::uint8_t>());
  const Layout* layout = server.context.service.layout();
  const std::function<bool(const ClientProof&)> may_receive = [&](const ClientProof& proof) {
    return check_right(layout, proof, NeededRight{Right::read, bucket}).has_value();
  };
  std::size_t count = 0;
  for (const Publication& each : read_publications(in))
    count += server.broker.deliver(each, may_receive);
  return count;
}

SubscriptionKind read_kind(ByteReader& in) {
  return std::min(static_cast<SubscriptionKind>(in.fixed<std::uint8_t>()),
                  SubscriptionKind::sharded);
}

}  // namespace

Bytes answer_peer(Server& server, BytesView request) {
  ByteReader in(request);
  Bytes answer;
  ByteWriter out(answer);
  switch (static_cast<PeerRequest>(in.fixed<std::uint8_t>())) {
    case PeerRequest::publish:
      out.varint(deliver_here(server, in));
      break;
    case PeerRequest::list_names: {
      const SubscriptionKind kind = read_kind(in);
      const Glob filter(pattern_argument(in.raw(in.left())));
      for (const BytesView name : server.broker.names(kind, filter)) out.string(name);
      break;
    }
    case PeerRequest::count_subscribers:
      for (const SubscriptionKind kind = read_kind(in); !in.at_end();) {
        out.varint(server.broker.subscriber_count(kind, in.string()));
      }
      break;
    case PeerRequest::find_script:
      if (const Bytes* script = server.scripts.find(in.raw(in.left()))) answer = *script;
      break;
    case PeerRequest::load_script:
      server.scripts.add(in.raw(in.left()));
      break;
    case PeerRequest::clients:
      answer_client_request(server, in, out);
      break;
    case PeerRequest::count_served:
      out.varint(server.failover.served(server.context.host.core()).count());
      answer += server.address;
      break;
    case PeerRequest::own_offer:
      return server.master.answer_as_candidate();
    case PeerRequest::witnessed_offer:
      return server.master.answer_as_witness();
    case PeerRequest::flush_scripts:
      server.scripts.clear();
      break;
  }
  return answer;
}

Task<std::vector<Bytes>> ask_everywhere(Server& server, Bytes request) {
  Bytes own = answer_peer(server, request);
  if (canary(FrontendCanary::publication_stays_local)) co_return std::vector{own};
  std::vector<Bytes> answers = co_await server.context.service.peers().ask_all(request);
  answers.push_back(std::move(own));
  co_return answers;
}

Task<std::uint64_t> publish_everywhere(const Session& session,
                                       std::span<const Publication> publications) {
  std::uint64_t count = 0;
  while (!publications.empty()) {
    // Matching takes time for each byte of a channel, so one call has about as many as one message.
    std::size_t size = 0;
    for (std::size_t bytes = 0; size < publications.size() && bytes < kChannelBytesMax; ++size) {
      bytes += kMatchOverheadBytes + publications[size].channel.size();
    }
    Bytes request = peer_request(PeerRequest::publish, {});
    ByteWriter out(request);
    out.fixed(static_cast<std::uint8_t>(session.database));
    write_publications(publications.first(size), out);
    const std::vector<Bytes> answers = co_await ask_everywhere(session.server, std::move(request));
    for (const Bytes& answer : answers) count += ByteReader(answer).varint();
    publications = publications.subspan(size);
    if (!publications.empty()) co_await session.server.context.service.pause(microseconds(100));
  }
  co_return count;
}

}  // namespace dynakv::resp
