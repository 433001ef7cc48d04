#include "dynakv/node/server/request_observer.h"

#include "dynakv/node/observe/slow_requests.h"

namespace dynakv {

RequestObserver::RequestObserver(const NodeOptions& options, const Links& links, Log& log,
                                 Random random)
    : options_(options),
      links_(links),
      log_(log),
      hot_keys_(random.stream("hot keys")),
      traffic_(random.stream("traffic")) {
  const bool logs_slow = options.slow_request > Duration{};
  if (logs_slow || !options.http.empty()) meter_ = std::make_unique<RequestMeter>(logs_slow);
}

void RequestObserver::follow(DataService& service) {
  service_ = &service;
  service.set_meter(traffic_);
}

void RequestObserver::note_request(Instant now, const NodeId& from, Message& message,
                                   const NodeCore& core) {
  // The service counts its callers' operations itself, since it knows their users.
  const bool is_counted = is_local(from);
  const ClientProof* proof = options_.tls.empty() ? nullptr : links_.proof_of(from);
  const BytesView user = proof != nullptr ? user_of(*proof) : BytesView();
  for_each_client_request(message, &core, [&](const ClientRequest& request) {
    // Programs have no key here; their front end notes theirs.
    if (!request.key.empty() && hot_keys_.samples()) {
      hot_keys_.add(now, request.keyspace, request.key);
    }
    if (!is_counted) traffic_.note_request(now, from, user, request);
  });
  if (meter_ != nullptr) meter_->note_message(now, from, message, &core);
}

void RequestObserver::note_reply(Instant now, const Send& reply, const ExplainRecord& record,
                                 const NodeCore& core) {
  const NodeId& client = reply.to.front();
  if (!is_local(client)) traffic_.note_reply(now, client, reply.message);
  if (meter_ == nullptr) return;
  const auto ended = meter_->note_reply(now, client, reply.message);
  const bool is_slow = ended && options_.slow_request > Duration{} &&
                       ended->took >= options_.slow_request && log_.is_on(LogLevel::warning);
  if (!is_slow) return;
  log_.write(LogLevel::warning, describe_slow(*ended, record, core.layout(),
                                              describe_client({client, reply.message.id})));
}

NodeActivity RequestObserver::activity(Instant now) {
  NodeActivity activity{.hot_keys = hot_keys_.report(now)};
  traffic_.report(now, activity);
  return activity;
}

std::string RequestObserver::describe_client(const Origin& request) const {
  const bool is_frontend = is_local(request.node);
  const ClientProof* proof = links_.proof_of(request.node);
  const BytesView user = is_frontend        ? service_->user_of(request.request)
                         : proof != nullptr ? user_of(*proof)
                                            : BytesView();
  return (user.empty() ? "a client" : "user " + printable(user)) +
         (is_frontend ? " of Redis or HTTP" : " at " + links_.address_of(request.node));
}

}  // namespace dynakv
