// Counts the requests that clients send to a node, by what became of them, and how long they took:
// from the moment when a request was read to the one when its reply may leave.
//
// Requests that another node passes on are that one's to count. Where slow ones are logged, it also
// tells how long this node took for its part of the requests that others coordinate.
// Threads: one.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>

#include "dynakv/base/bytes.h"
#include "dynakv/base/time.h"
#include "dynakv/node/observe/client_requests.h"
#include "dynakv/protocol/messages/body.h"
#include "dynakv/protocol/messages/client/explain.h"

namespace dynakv {

/// A request that has had its reply.
struct EndedRequest {
  /// "get", "put", "delete" or "merge".
  const char* verb = "";
  /// The coordinator that asked this node for its part, and under which number; nil: a client
  /// asked.
  NodeId coordinator;
  RequestId number{};
  /// "ok", or the name of the error.
  std::string outcome;
  Duration took;
  /// Only where records are kept. The slot tells who has the key, and not which key it is.
  Bytes bucket;
  Slot slot{};
  /// Of the data in the request and its reply.
  std::size_t bytes = 0;
};

class RequestMeter {
 public:
  /// `keeps_records`: coordinators write a decision record of each request, for take_record().
  explicit RequestMeter(bool keeps_records = false) : keeps_records_(keeps_records) {}

  /// Upper bounds of the buckets, milliseconds; one more has none.
  static constexpr std::array kBoundsMs = {0.25, 0.5,   1.0,   2.5,   5.0,    10.0,   25.0,
                                           50.0, 100.0, 250.0, 500.0, 1000.0, 2500.0, 5000.0};

  struct Histogram {
    std::array<std::uint64_t, kBoundsMs.size() + 1> counts{};
    Duration sum;
  };

  /// For `core`, see counts_here().
  void note_message(Instant now, const NodeId& from, Message& message,
                    const NodeCore* core = nullptr);
  /// The reply's decision record. It leaves a reply whose client did not ask for one.
  ExplainRecord take_record(const NodeId& to, Message& reply) const;
  /// Nothing when it is no reply to a request that was noted.
  std::optional<EndedRequest> note_reply(Instant now, const NodeId& to, const Message& reply);

  /// By "get", "put" or "delete", and "ok" or the name of the error.
  const std::map<std::pair<std::string, std::string>, std::uint64_t>& outcomes() const {
    return outcomes_;
  }
  /// Of all outcomes, by the first of these.
  const std::map<std::string, Histogram>& durations() const { return durations_; }

 private:
  struct Key {
    NodeId client;
    RequestId id;
    bool operator==(const Key&) const = default;
  };
  struct KeyHash {
    std::size_t operator()(const Key& key) const {
      return static_cast<std::size_t>(key.client.low ^ (to_number(key.id) * 0x9e3779b97f4a7c15u));
    }
  };
  struct Begun {
    Instant at;
    const char* verb = "";
    bool is_part = false;
    /// The client asked for a record.
    bool is_explained = false;
    Bytes bucket;
    Slot slot{};
    std::size_t bytes = 0;
  };

  void add(const Key& key, Begun&& begun);

  const bool keeps_records_;
  using UnderWay = std::unordered_map<Key, Begun, KeyHash>;
  /// See note_reply().
  EndedRequest end(Instant now, UnderWay::iterator begun, std::string outcome);

  UnderWay under_way_;
  std::map<std::pair<std::string, std::string>, std::uint64_t> outcomes_;
  std::map<std::string, Histogram> durations_;
};

}  // namespace dynakv
