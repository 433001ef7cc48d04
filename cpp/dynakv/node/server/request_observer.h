// Observes the requests of clients and their replies: it counts traffic and hot keys, measures
// latencies, and logs slow requests.
//
// Threads: the node's.
#pragma once

#include <memory>
#include <string>

#include "dynakv/node/frontend/data_service.h"
#include "dynakv/node/net/links.h"
#include "dynakv/node/observe/hot_keys.h"
#include "dynakv/node/observe/request_meter.h"
#include "dynakv/node/observe/traffic_meter.h"
#include "dynakv/node/support/log.h"

namespace dynakv {

class RequestObserver {
 public:
  /// The referents outlive it.
  RequestObserver(const NodeOptions& options, const Links& links, Log& log, Random random);

  /// The requests of the front ends come from this service, which outlives its last request.
  void follow(DataService& service);
  bool is_local(const NodeId& client) const {
    return service_ != nullptr && client == service_->id();
  }

  void note_request(Instant now, const NodeId& from, Message& message, const NodeCore& core);
  /// Removes the record of decisions that only the log of slow requests has asked for.
  ExplainRecord take_record(Send& reply) {
    return meter_ == nullptr ? nullptr : meter_->take_record(reply.to.front(), reply.message);
  }
  void note_reply(Instant now, const Send& reply, const ExplainRecord& record,
                  const NodeCore& core);

  NodeActivity activity(Instant now);
  const TrafficMeter& traffic() const { return traffic_; }
  HotKeys& hot_keys() { return hot_keys_; }
  /// Null unless the node has an HTTP port or logs slow requests.
  RequestMeter* meter() const { return meter_.get(); }

 private:
  std::string describe_client(const Origin& request) const;

  const NodeOptions& options_;
  const Links& links_;
  Log& log_;
  DataService* service_ = nullptr;
  std::unique_ptr<RequestMeter> meter_;
  HotKeys hot_keys_;
  TrafficMeter traffic_;
};

}  // namespace dynakv
