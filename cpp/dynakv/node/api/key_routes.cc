// Reads and writes of keys and items, singly and in batches.
#include <algorithm>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "dynakv/base/text.h"
#include "dynakv/domain/object/field_stamps.h"
#include "dynakv/domain/object/object_kinds.h"
#include "dynakv/domain/object/reader_view.h"
#include "dynakv/node/api/documents.h"
#include "dynakv/node/api/entity_tags.h"
#include "dynakv/node/api/routes.h"
#include "dynakv/protocol/messages/client/write_reply.h"
#include "dynakv/protocol/routing/request_parameters.h"

namespace dynakv::api {
namespace {

/// Any client may have stored any bytes as the content type.
Bytes content_type_field(BytesView stored, BytesView value) {
  const bool has_controls = std::ranges::any_of(
      stored, [](char c) { return static_cast<unsigned char>(c) < ' ' || c == '\x7f'; });
  if (has_controls || stored.find_first_not_of(' ') == BytesView::npos) {
    return "application/octet-stream";
  }
  // str_codec stores this type, which HTTP clients would decode as ASCII or Latin-1.
  if (stored == "text/plain" && is_utf8(value)) return "text/plain; charset=utf-8";
  return Bytes(stored);
}

HttpAnswer value_answer(BytesView value, BytesView content_type, std::int64_t ttl_ms) {
  HttpAnswer answer{200, Bytes(value), content_type_field(content_type, value)};
  if (ttl_ms > 0) answer.fields.emplace_back("DynaKV-TTL", std::to_string((ttl_ms - 1) / 1000 + 1));
  return answer;
}

Json problem_of_type(std::string_view type) {
  std::string resource(type);
  std::ranges::replace(resource, '_', '-');
  return problem_json(409, "wrong_type",
                      "the key holds a " + std::string(type) + "; read it at /" + resource + "s/");
}

/// For a key that has no single value.
Json problem_of_content(const Json& content) {
  if (content.empty()) return problem_json(404, "not_found", "the key has no value");
  const std::string type = content["type"].get<std::string>();
  if (type != "siblings") return problem_of_type(type);
  Json document = problem_json(409, "siblings",
                               "the key has concurrent values; merge them, and "
                               "PUT the result with this DynaKV-Context");
  document["siblings"] = content["siblings"];
  return document;
}

HttpAnswer content_answer(const Object& object, WallTime wall) {
  if (traits_of(object.kind()).has_entries) {
    const TypedValue value = read_typed(object, wall);
    if (value.type == DataType::scalar) {
      if (const auto part = value_or_throw(strong::part_in(object))) {
        return problem_answer(problem_of_type(strong::container_type_name(part->type)));
      }
      return value_answer(value.cells.begin()->second.text(), value.content_type,
                          value.expires_at_ms - wall.milliseconds);
    }
  } else if (const auto shown = shown_siblings(object, wall); shown.size() == 1) {
    const Payload& payload = shown.front().sibling->payload;
    return value_answer(payload.value, decode_label(payload.content_type).content_type,
                        payload.expires_at_ms - wall.milliseconds);
  }
  return problem_answer(problem_of_content(content_json(object, wall)));
}

struct WriteConditions {
  bool overwrite = false;
  bool if_absent = false;
  bool if_unchanged = false;
};

void set_conditions(WriteOperation& write, const WriteConditions& given) {
  const auto [overwrite, if_absent, if_unchanged] = given;
  if (int{overwrite} + int{if_absent} + int{write.has_context} > 1) {
    refuse("a context, overwrite and If-None-Match (if_absent) exclude each other");
  }
  if (if_unchanged && !write.has_context) refuse("if_unchanged needs a context");
  if (write.kind == WriteKind::remove && if_absent) refuse("a delete cannot require an absent key");
  if (overwrite) write.precondition = Precondition::overwrite;
  if (if_absent) write.precondition = Precondition::if_absent;
  if (if_unchanged) write.precondition = Precondition::if_context;
  write.empties_key = write.kind == WriteKind::remove && !write.has_context;
}

/// The key of one operation of a batch, as it is stored.
using StoredName = std::pair<Bytes, Bytes>;

StoredName name_in_batch(const Json& given) {
  Bytes bucket = bytes_from(given.value("bucket", Json()), "bucket");
  Bytes key = bytes_from(given.value("key", Json()), "key");
  value_or_throw(validate_bucket_name(bucket));
  if (!given.contains("collection")) return {std::move(bucket), std::move(key)};
  const Bytes partition = bytes_from(given["collection"], "collection");
  if (partition.size() > kPartitionKeyBytesMax) refuse("the partition key is too long");
  return {item_keyspace_of(bucket), item_key(partition, key)};
}

bool flag_in(const Json& given, const char* name) {
  if (given.contains(name) && !given[name].is_boolean()) {
    refuse(std::string(name) + " must be true or false");
  }
  return given.value(name, false);
}

AnyOperation operation_in_batch(const Json& given, const StoredName& name, const Query& query) {
  const Json verb = given.value("op", Json());
  if (verb == "get") {
    check_members(given, {"op", "bucket", "collection", "key"});
    return GetOperation{name.first, name.second, query.key_options("r")};
  }
  WriteOperation write{.bucket = name.first, .key = name.second, .options = query.key_options("w")};
  if (verb == "put") {
    check_members(given, {"op", "bucket", "collection", "key", "value", "content_type", "ttl",
                          "context", "overwrite", "if_absent", "if_unchanged"});
    write.value = bytes_from(given.value("value", Json()), "value");
    write.content_type = bytes_from(given.value("content_type", Json("")), "content_type");
    if (given.contains("ttl")) write.ttl = ttl_from(given["ttl"]);
  } else if (verb == "delete") {
    check_members(given, {"op", "bucket", "collection", "key", "context"});
    write.kind = WriteKind::remove;
  } else {
    refuse("op must be get, put or delete");
  }
  if (given.contains("context")) set_context(write, bytes_from(given["context"], "context"));
  set_conditions(write, {flag_in(given, "overwrite"), flag_in(given, "if_absent"),
                         flag_in(given, "if_unchanged")});
  return write;
}

Json outcome_json(Outcome& outcome, const StoredName& name, WallTime wall, bool is_put) {
  try {
    if (const auto* written = get_if<WriteReply>(&outcome)) {
      return {{"status", 204},
              {"context", context_text(written->context, name.first, name.second,
                                       is_put ? written->dot : Dot{})}};
    }
    const Object object = object_or_throw(outcome);
    Json content = content_json(object, wall);
    content["status"] = content.empty() ? 404 : content.contains("siblings") ? 409 : 200;
    content["context"] = context_text(object, name.first, name.second, wall);
    return content;
  } catch (const RequestFailed& failed) {
    return problem_json(failed.error, failed.in_doubt);
  }
}

/// How many of these may run together: operations on one key keep their order.
std::size_t window_of(std::span<const StoredName> names) {
  std::set<StoredName> seen;
  for (const StoredName& name : names) {
    if (seen.size() == kOperationWindow || !seen.insert(name).second) break;
  }
  return seen.size();
}

/// The results of a batch, within the size that its connection is sure to deliver. Only the results
/// of reads are ever left out, since they can be asked for again.
class BatchResults {
 public:
  explicit BatchResults(WorkShare& share)
      : share_(share),
        charge_(share.charge_response()),
        bytes_max_(std::min(kResponseBytesMax, share.budget() / 2)) {}

  bool is_full() const { return is_full_; }

  void add(Outcome& outcome, const StoredName& name, WallTime wall, bool is_put) {
    const bool is_read = holds_alternative<GetReply>(outcome);
    if (is_read && is_full_) return add_skipped();
    const std::string result = text_of(outcome_json(outcome, name, wall, is_put));
    share_.spend(result.size());
    // The first result may have any size, so a batch that is sent again makes progress.
    const bool fits = count_ == 0 ? share_.has_room_for(0)
                                  : text_.size() + result.size() <= bytes_max_ &&
                                        share_.has_room_for(result.size());
    if (!is_read || fits || result.size() <= kSmallResultBytes) return append(result);
    is_full_ = true;
    add_skipped();
  }

  void add_skipped() {
    if (skipped_.empty()) {
      skipped_ = text_of(
          problem_json(503, "overloaded",
                       "not run: the batch reached the limit on its response (at most " +
                           std::to_string(bytes_max_) + " bytes) or on its time (" +
                           std::to_string(kTimeoutSecondsMax) + " s); send this operation again"));
    }
    append(skipped_);
  }

  HttpAnswer take_answer() { return {200, std::move(text_.append("]}\n")), "application/json"}; }

 private:
  /// Leaving out such a result would save nothing.
  static constexpr std::size_t kSmallResultBytes = 512;

  void append(BytesView result) {
    text_.append(count_++ == 0 ? "" : ",").append(result);
    charge_.set(text_.size());
  }

  WorkShare& share_;
  WorkShare::Charge charge_;
  std::size_t bytes_max_;
  std::string text_ = "{\"results\":[";
  std::string skipped_;
  std::size_t count_ = 0;
  bool is_full_ = false;
};

void limit_timeout(AnyOperation& operation, Duration time_left) {
  auto* get = std::get_if<GetOperation>(&operation);
  Duration& timeout =
      (get != nullptr ? get->options : std::get<WriteOperation>(operation).options).timeout;
  timeout = std::min(timeout == Duration{} ? kServiceTimeout : timeout, time_left);
}

std::size_t bytes_read(const std::vector<Outcome>& outcomes) {
  std::size_t bytes = 0;
  for (const Outcome& outcome : outcomes) {
    if (const auto* got = get_if<GetReply>(&outcome)) bytes += got->object.size();
  }
  return bytes;
}

}  // namespace

Task<HttpAnswer> get_key(RoutedCall& call) {
  GetOperation get{call.keyspace, call.key, call.query.key_options("r")};
  Outcome outcome = co_await call.caller.run(std::move(get));
  const Object object = object_or_throw(outcome);
  HttpAnswer answer = content_answer(object, call.caller.wall());
  call.share.spend(answer.text.size());
  add_entity_tag(object, answer);
  answer.fields.emplace_back(kContextField,
                             context_text(object, call.keyspace, call.key, call.caller.wall()));
  co_return answer;
}

Task<HttpAnswer> write_key(RoutedCall& call) {
  HttpRequest& request = call.request;
  WriteOperation write{
      .bucket = call.keyspace, .key = call.key, .options = call.query.key_options("w")};
  if (request.method == "DELETE") {
    write.kind = WriteKind::remove;
  } else {
    write.value = std::move(request.body);
    write.content_type = request.field("content-type").value_or("");
  }
  if (const auto ttl = call.query.number("ttl")) write.ttl = ttl_from(*ttl);
  const BytesView seen = request.field("dynakv-context").value_or("");
  if (!seen.empty()) set_context(write, seen);
  const auto unwanted = request.field("if-none-match");
  const bool has_tags = call.is_in_strong_bucket() &&
                        (request.field("if-match") ||
                         (unwanted && (*unwanted != "*" || write.kind == WriteKind::remove)));
  set_conditions(write, {call.query.flag("overwrite"), unwanted && !has_tags,
                         call.query.flag("if_unchanged")});
  Outcome outcome;
  if (has_tags) {
    outcome = co_await run_under_tags(call, std::move(write));
  } else {
    outcome = co_await call.caller.run(std::move(write));
  }
  const WriteReply& written = reply_or_throw<WriteReply>(outcome);
  HttpAnswer answer{.status = 204};
  if (request.method == "PUT" && call.is_in_strong_bucket()) {
    answer.fields.emplace_back("ETag", entity_tag(written.dot.counter));
  }
  answer.fields.emplace_back(kContextField,
                             context_text(written.context, call.keyspace, call.key,
                                          request.method == "DELETE" ? Dot{} : written.dot));
  co_return answer;
}

Task<HttpAnswer> run_batch(RoutedCall& call) {
  // An operation that starts later than this would too often end in doubt.
  constexpr Duration kLeastTimeLeft = seconds(1);
  std::vector<StoredName> names;
  std::vector<AnyOperation> operations;
  {
    const Json body = parse_object(call.request.body);
    check_members(body, {"operations"});
    const auto listed = body.find("operations");
    if (listed == body.end() || !listed->is_array() || listed->size() > kBatchOperationCountMax) {
      refuse("operations must be an array of at most 1000 objects");
    }
    for (const Json& given : *listed) {
      try {
        if (!given.is_object()) refuse("it must be an object");
        names.push_back(name_in_batch(given));
        operations.push_back(operation_in_batch(given, names.back(), call.query));
      } catch (const RequestFailed& failed) {
        refuse("operation " + std::to_string(operations.size()) + ": " + failed.error.message +
               "; nothing was applied");
      }
    }
  }
  release(call.request.body);
  BatchResults results(call.share);
  WorkShare::Charge unencoded = call.share.charge_work();
  std::size_t done = 0;
  while (done < operations.size() && !results.is_full() && call.time_left() >= kLeastTimeLeft &&
         !call.is_abandoned()) {
    const auto window =
        std::span(operations).subspan(done, window_of(std::span(names).subspan(done)));
    for (AnyOperation& operation : window) limit_timeout(operation, call.time_left());
    std::vector<Outcome> outcomes = co_await call.caller.service().run(call.caller.proof, window);
    unencoded.set(bytes_read(outcomes));
    for (Outcome& outcome : outcomes) {
      co_await call.share.pace();
      // The service may have moved from the operation, which leaves its kind as it was.
      const auto* write = std::get_if<WriteOperation>(&operations[done]);
      const bool is_put = write != nullptr && write->kind == WriteKind::put;
      results.add(outcome, names[done++], call.caller.wall(), is_put);
    }
    unencoded.set(0);
  }
  for (; done < operations.size(); ++done) results.add_skipped();
  co_return results.take_answer();
}

}  // namespace dynakv::api
