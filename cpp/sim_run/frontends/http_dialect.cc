#include <algorithm>
#include <utility>
#include <nlohmann/json.hpp>

#include "dynakv/domain/object/entry.h"
#include "sim_run/frontends/dialect.h"

#include "dynakv/base/text.h"

namespace dynakv::frontend_sim {
namespace {

using Json = nlohmann::json;

struct HttpResponse {
  std::int64_t status = 0;
  BytesView body;
  ReplyFrame frame;
};

/// Nothing if it is incomplete.
std::optional<HttpResponse> parse_response(BytesView received) {
  constexpr BytesView kVersion = "HTTP/1.1 ";
  constexpr BytesView kLength = "\r\nContent-Length: ";
  const std::size_t end = received.find("\r\n\r\n");
  if (end == BytesView::npos) return std::nullopt;
  const BytesView header = received.substr(0, end + 2);
  if (!header.starts_with(kVersion)) throw WrongReply{"a malformed status line"};
  std::int64_t length = 0;
  if (const std::size_t at = header.find(kLength); at != BytesView::npos) {
    const BytesView digits = header.substr(at + kLength.size());
    length = parse_integer(digits.substr(0, digits.find('\r'))).value_or(-1);
    if (length < 0) throw WrongReply{"a malformed length"};
  }
  const std::size_t size = end + 4 + static_cast<std::size_t>(length);
  if (received.size() < size) return std::nullopt;
  return HttpResponse{parse_integer(header.substr(kVersion.size(), 3)).value_or(0),
                      received.substr(end + 4, static_cast<std::size_t>(length)),
                      {size, header.find("\r\nConnection: close\r\n") != BytesView::npos}};
}

std::optional<ReplyFrame> frame_http(BytesView received) {
  const auto response = parse_response(received);
  return response ? std::optional(response->frame) : std::nullopt;
}

/// What a command is before its framing.
struct HttpMessage {
  Bytes method;
  Bytes target;
  Bytes body;
};

bool is_plain(const Access& access) {
  return use_of(access.key) == KeyUse::string || use_of(access.key) == KeyUse::expiring;
}

HttpMessage batch_of(const Command& command) {
  Json operations = Json::array();
  for (const Access* access : command.accesses) {
    Json operation = {{"op", "get"}, {"bucket", kFrontendBucket}, {"key", access->key}};
    if (access->value) operation.update({{"op", "put"}, {"value", *access->value}});
    operations.push_back(std::move(operation));
  }
  return {"POST", "/v1/batch", Json{{"operations", operations}}.dump()};
}

HttpMessage message_of(const Command& command) {
  if (command.verb == Command::Verb::many_keys) return batch_of(command);
  const Access& access = command.first();
  const bool is_set = use_of(access.key) == KeyUse::set;
  const char* resource = is_plain(access)         ? "/keys/"
                         : access.element.empty() ? "/counters/"
                         : is_set                 ? "/sets/"
                                                  : "/maps/";
  Bytes target = "/v1/buckets/" + Bytes(kFrontendBucket) + resource + access.key;
  if (access.kind == Access::Kind::read) return {"GET", target};
  const bool is_removal = access.kind == Access::Kind::remove;
  if (is_removal && (is_plain(access) || command.verb == Command::Verb::whole_key)) {
    return {"DELETE", target};
  }
  if (access.ttl != Duration{})
    target += "?ttl=" + std::to_string(access.ttl.milliseconds() / 1000);
  if (is_plain(access)) return {"PUT", target, *access.value};
  Json body;
  if (is_removal || is_set) {
    body[is_removal ? "remove" : "add"].push_back(access.element);
  } else if (access.kind == Access::Kind::write) {
    body["put"][access.element] = *access.value;
  } else {
    (access.element.empty() ? body["add"] : body["add"][access.element]) = access.amount;
  }
  return {"POST", target, body.dump()};
}

Bytes framed(const HttpMessage& message, bool closes, Random& random) {
  Bytes bytes = message.method + " " + message.target + " HTTP/1.1\r\nHost: localhost\r\n";
  if (closes) bytes += "Connection: close\r\n";
  if (message.body.empty()) return bytes + "\r\n";
  if (random.chance(3, 4)) {
    return bytes + "Content-Length: " + std::to_string(message.body.size()) + "\r\n\r\n" +
           message.body;
  }
  bytes += "Transfer-Encoding: chunked\r\n\r\n";
  for (BytesView rest = message.body; !rest.empty();) {
    const BytesView chunk = rest.substr(0, 1 + random.below(255));
    rest.remove_prefix(chunk.size());
    bytes += to_hex(Bytes(1, static_cast<char>(chunk.size()))) + "\r\n";
    bytes.append(chunk).append("\r\n");
  }
  return bytes + "0\r\n\r\n";
}

AccessOutcome outcome_of_problem(const Json& problem) {
  const int status = problem.at("status");
  if (status != 408 && status != 503 && status != 504 && status != 507) {
    throw WrongReply{"an error that no fault explains"};
  }
  return problem.at("in_doubt") == true ? AccessOutcome::in_doubt : AccessOutcome::failed;
}

void expect_status(std::int64_t status, std::int64_t expected) {
  if (status != expected) throw WrongReply{"another status than expected"};
}

Bytes text_of(const Json& value) { return value.is_string() ? value.get<Bytes>() : value.dump(); }

void take_batch_results(const Command& command, const Json& results) {
  if (results.size() != command.accesses.size()) throw WrongReply{"a wrong number of results"};
  for (std::size_t i = 0; i < results.size(); ++i) {
    Access& access = *command.accesses[i];
    const int status = results[i].at("status");
    if (results[i].contains("in_doubt")) {
      access.outcome = outcome_of_problem(results[i]);
      continue;
    }
    const bool is_read = access.kind == Access::Kind::read;
    expect_status(status, !is_read ? 204 : status == 404 ? 404 : 200);
    if (status == 200) access.value = text_of(results[i].at("value"));
    access.outcome = AccessOutcome::acknowledged;
  }
}

void take_document(Access& access, const Json& document) {
  if (access.kind == Access::Kind::write || access.kind == Access::Kind::remove) {
    if (!document.contains("added")) throw WrongReply{"no result of a change"};
  } else if (access.element.empty()) {
    access.value = text_of(document.at("value"));
  } else if (access.kind == Access::Kind::increment) {
    access.value = text_of(document.at("counters").at(access.element));
  } else if (const Json& value = document.at("value"); use_of(access.key) == KeyUse::set) {
    if (std::find(value.begin(), value.end(), access.element) != value.end()) access.value = "";
  } else if (value.contains(access.element)) {
    access.value = text_of(value.at(access.element));
  }
}

void take_response(const Command& command, const Bytes& method, const HttpResponse& response) {
  const bool is_plain_read = method == "GET" && is_plain(command.first());
  if (response.status >= 400 && !(is_plain_read && response.status == 404)) {
    return set_outcome(command, outcome_of_problem(Json::parse(response.body)));
  }
  if (method == "PUT" || method == "DELETE") {
    expect_status(response.status, 204);
  } else if (response.status != 404) {
    expect_status(response.status, 200);
    if (command.verb == Command::Verb::many_keys) {
      return take_batch_results(command, Json::parse(response.body).at("results"));
    }
    if (is_plain_read) {
      command.first().value = response.body;
    } else {
      const Json document = Json::parse(response.body);
      for (Access* access : command.accesses) take_document(*access, document);
    }
  }
  set_outcome(command, AccessOutcome::acknowledged);
}

std::vector<Request> encode_http_requests(const std::vector<Command>& commands, bool is_bulky,
                                          Random& random) {
  std::vector<Request> requests;
  for (const Command& command : commands) {
    HttpMessage message = message_of(command);
    if (is_bulky && message.method == "POST") message.body.append(random.below(12'000), ' ');
    const bool closes = &command == &commands.back() && random.chance(1, 4);
    const auto take_reply = [command, method = message.method](BytesView reply) {
      try {
        take_response(command, method, parse_response(reply).value());
      } catch (const Json::exception& error) {
        throw WrongReply{error.what()};
      }
    };
    requests.push_back({framed(message, closes, random), command.accesses, take_reply});
  }
  return requests;
}

}  // namespace

Dialect http_dialect() { return {encode_http_requests, frame_http}; }

}  // namespace dynakv::frontend_sim
