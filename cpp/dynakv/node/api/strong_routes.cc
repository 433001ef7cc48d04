// Transactions and locks of strong buckets.
#include <algorithm>
#include <charconv>
#include <string>
#include <utility>
#include <vector>

#include "dynakv/domain/strong/lock_request.h"
#include "dynakv/domain/strong/transaction.h"
#include "dynakv/node/api/documents.h"
#include "dynakv/node/api/entity_tags.h"
#include "dynakv/node/api/problem.h"
#include "dynakv/node/api/routes.h"
#include "dynakv/protocol/messages/client/write_reply.h"

namespace dynakv::api {
namespace {

constexpr double kDefaultLockSeconds = 30;
/// Leaves the last request of a wait its default timeout within kRequestTimeMax.
constexpr int kLockWaitSecondsMax = 20;

const Json& array_in(const Json& body, const char* member) {
  static const Json kNone = Json::array();
  const auto found = body.find(member);
  if (found == body.end()) return kNone;
  if (!found->is_array()) refuse(std::string(member) + " must be an array");
  return *found;
}

strong::ItemCheck check_from(const Json& given) {
  check_members(given, {"key", "etag"});
  Bytes key = bytes_from(given.value("key", Json()), "key");
  const Json tag = given.value("etag", Json(false));
  if (tag.is_null()) return {std::move(key)};
  const auto version = tag.is_string() ? version_of_tag(tag.get<std::string>()) : std::nullopt;
  if (!version) refuse("etag must be an ETag with its quotes, or null for an absent item");
  return {std::move(key), *version};
}

strong::ItemWrite write_from(const Json& given) {
  check_members(given, {"op", "key", "value", "content_type", "ttl"});
  strong::ItemWrite write{bytes_from(given.value("key", Json()), "key")};
  const Json verb = given.value("op", Json());
  if (verb == "delete") {
    check_members(given, {"op", "key"});
    write.is_delete = true;
    return write;
  }
  if (verb != "put") refuse("op must be put or delete");
  write.value = bytes_from(given.value("value", Json()), "value");
  write.content_type = bytes_from(given.value("content_type", Json("")), "content_type");
  if (given.contains("ttl")) write.ttl_ms = ttl_from(given["ttl"]).milliseconds();
  return write;
}

Bytes transaction_in(BytesView text) {
  const Json body = parse_object(text);
  check_members(body, {"conditions", "writes"});
  strong::Transaction transaction;
  for (const Json& each : array_in(body, "conditions")) {
    transaction.checks.push_back(check_from(each));
  }
  for (const Json& each : array_in(body, "writes")) transaction.writes.push_back(write_from(each));
  if (transaction.checks.empty() && transaction.writes.empty()) {
    refuse("a transaction needs conditions or writes");
  }
  return value_or_throw(strong::encode_transaction(transaction));
}

strong::Stamp token_in(const Query& query) {
  const Bytes text = query.bytes("token");
  strong::Stamp token = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), token);
  if (error == std::errc() && end == text.data() + text.size()) return token;
  refuse("token must be the number that acquiring the lock returned");
}

strong::LockRequest lock_request_of(const RoutedCall& call) {
  if (!call.request.body.empty()) refuse("a lock request has no body; use query parameters");
  if (call.request.is_read()) return {};
  if (call.request.method == "DELETE") return {strong::LockAction::release, token_in(call.query)};
  const Duration ttl = ttl_from(call.query.number("ttl").value_or(kDefaultLockSeconds));
  if (call.request.method == "PUT") return {strong::LockAction::extend, token_in(call.query), ttl};
  const double wait = call.query.number("wait").value_or(0);
  if (!(wait >= 0 && wait <= kLockWaitSecondsMax)) {
    refuse("wait must be 0 to " + std::to_string(kLockWaitSecondsMax) + " seconds");
  }
  return {strong::LockAction::acquire, 0, ttl, milliseconds(static_cast<std::int64_t>(wait * 1e3))};
}

}  // namespace

Task<HttpAnswer> run_transaction(RoutedCall& call) {
  WriteOperation write{.bucket = call.keyspace,
                       .key = call.key,
                       .kind = WriteKind::transact,
                       .value = transaction_in(call.request.body),
                       .options = call.query.options("w")};
  release(call.request.body);
  Outcome outcome = co_await call.caller.run(std::move(write));
  const strong::Stamp version = reply_or_throw<WriteReply>(outcome).dot.counter;
  co_return json_answer({{"etag", version != 0 ? Json(entity_tag(version)) : Json()}});
}

Task<HttpAnswer> use_lock(RoutedCall& call) {
  strong::LockRequest request = lock_request_of(call);
  DataService& service = call.caller.service();
  const Instant end = service.now().steady + request.wait;
  WriteOperation form{.bucket = item_keyspace_of(call.keyspace),
                      .key = item_key(call.key, {}),
                      .kind = WriteKind::lock,
                      .options = call.query.options("w"),
                      .is_read_only = call.request.is_read()};
  const Duration timeout =
      form.options.timeout == Duration{} ? kServiceTimeout : form.options.timeout;
  const bool is_waiter = request.wait > Duration{};
  // The first attempt does not wait, so a client that has ended its input still gets a free lock.
  request.wait = {};
  do {
    form.value = strong::encode_lock_request(request);
    form.options.timeout =
        std::min(timeout + std::min(request.wait, strong::kWaitSlice), call.time_left());
    const std::uint64_t waiter =
        is_waiter ? call.presence.begin_attempt(service, request.wait > Duration{}) : 0;
    AnyOperation attempt = form;
    std::vector<Outcome> outcomes =
        co_await service.run_as_waiter(call.caller.proof, attempt, waiter);
    Outcome& outcome = outcomes.front();
    const auto* error = get_if<ErrorReply>(&outcome);
    if (error == nullptr || error->error.code != ErrorCode::condition_failed) {
      const auto& results = reply_or_throw<WriteReply>(outcome).results;
      if (request.action == strong::LockAction::release) co_return HttpAnswer{.status = 204};
      if (results.at(0) == 0) co_return problem(404, "not_found", "the lock is free");
      if (request.action == strong::LockAction::acquire &&
          call.presence.state() == ClientState::gone) {
        form.value = strong::encode_lock_request({strong::LockAction::release, results.at(0)});
        service.start_unawaited(std::move(form));
      }
      // A string, because a token may exceed the integers that JavaScript represents.
      co_return json_answer({{"token", std::to_string(results.at(0))},
                             {"ttl", static_cast<double>(results.at(1)) / 1000}});
    }
    if (request.action != strong::LockAction::acquire) {
      co_return problem(409, "lock_lost", error->error.message);
    }
    request.wait = end - service.now().steady;
  } while (request.wait > Duration{} && call.presence.state() == ClientState::present);
  co_return problem(409, "lock_timeout", "another holder has the lock; try again, or raise wait");
}

}  // namespace dynakv::api
