// Counters, sets and maps, and reads of lists and sorted sets.
#include <deque>
#include <utility>

#include "dynakv/domain/object/object_kinds.h"
#include "dynakv/node/api/documents.h"
#include "dynakv/node/api/entity_tags.h"
#include "dynakv/node/api/routes.h"
#include "dynakv/protocol/messages/client/write_reply.h"
#include "dynakv/protocol/requests/writes/typed_write.h"

namespace dynakv::api {
namespace {

/// The operation that a request's body describes, and the response to its results.
class PostedOperation {
 public:
  PostedOperation(std::string resource, const Json& body) : resource_(std::move(resource)) {
    if (resource_ == "counters") {
      check_members(body, {"add", "ttl"});
      if (body.contains("add")) add(StepKind::increment, {}, {}, integer_from(body["add"], "add"));
    } else if (resource_ == "sets") {
      check_members(body, {"add", "remove", "ttl"});
      add_names(StepKind::remove_member, body, "remove");
      add_names(StepKind::add_member, body, "add");
    } else {
      check_members(body, {"put", "add", "remove", "ttl"});
      add_names(StepKind::remove_field, body, "remove");
      add_fields(StepKind::put_field, body, "put");
      add_fields(StepKind::increment_field, body, "add");
    }
    if (body.contains("ttl") && body["ttl"].is_null()) {
      add(StepKind::expire_at, {}, {}, 0);
    } else if (body.contains("ttl")) {
      add(StepKind::expire_in, {}, {}, ttl_from(body["ttl"]).milliseconds());
    }
    if (operation_.steps.empty()) refuse("the body asks for no change");
  }

  const TypedOperation& operation() const { return operation_; }

  Json response(const std::vector<std::uint64_t>& results) const {
    Json document = Json::object();
    std::int64_t added = 0;
    std::int64_t removed = 0;
    for (std::size_t i = 0; i < results.size() && i < operation_.steps.size(); ++i) {
      const TypedStep& step = operation_.steps[i];
      const auto result = static_cast<std::int64_t>(results[i]);
      if (step.kind == StepKind::increment) {
        document["value"] = result;
      } else if (step.kind == StepKind::increment_field) {
        document["counters"][std::string(step.name)] = result;
      } else if (traits_of(step.kind).type == DataType::none) {
        document["exists"] = result != 0;
      } else {
        (traits_of(step.kind).adds ? added : removed) += result;
      }
    }
    if (resource_ != "counters") document.update({{"added", added}, {"removed", removed}});
    return document;
  }

 private:
  void add(StepKind kind, Bytes name, Bytes value, std::int64_t number) {
    if (operation_.steps.size() == kStepCountMax) throw RequestFailed(typed_limit_error());
    const auto& kept = texts_.emplace_back(std::move(name), std::move(value));
    operation_.steps.push_back({kind, kept.first, kept.second, number});
  }

  void add_names(StepKind kind, const Json& body, const char* member) {
    if (!body.contains(member)) return;
    if (!body[member].is_array()) refuse(std::string(member) + " must be an array");
    for (const Json& name : body[member]) add(kind, bytes_from(name, "each name"), {}, 0);
  }

  void add_fields(StepKind kind, const Json& body, const char* member) {
    if (!body.contains(member)) return;
    if (!body[member].is_object()) refuse(std::string(member) + " must be an object");
    for (const auto& field : body[member].items()) {
      if (kind == StepKind::put_field) {
        add(kind, field.key(), bytes_from(field.value(), "each value of put"), 0);
      } else {
        add(kind, field.key(), {}, integer_from(field.value(), "each value of add"));
      }
    }
  }

  std::string resource_;
  /// What the steps refer to.
  std::deque<std::pair<Bytes, Bytes>> texts_;
  TypedOperation operation_;
};

DataType type_of_resource(std::string_view resource) {
  if (resource == "counters") return DataType::scalar;
  if (resource == "sets") return DataType::set;
  if (resource == "maps") return DataType::map;
  if (resource == "streams") return DataType::stream;
  return resource == "lists" ? DataType::list : DataType::sorted_set;
}

Json typed_content(DataType wanted, const Object& object, WallTime wall) {
  const TypedValue value = read_typed(object, wall);
  const auto part = value_or_throw(strong::part_in(object));
  if (part && value.type != DataType::none) {
    if (part->type == wanted) return sequence_json(*part, value.expires_at_ms, wall);
    throw RequestFailed(ErrorCode::wrong_type,
                        "the key holds a " + std::string(strong::container_type_name(part->type)));
  }
  const bool is_scalar = value.type == DataType::scalar;
  const auto number = is_scalar ? value.cells.begin()->second.number() : Total{0};
  if (!number || (value.type != DataType::none && value.type != wanted)) {
    throw RequestFailed(ErrorCode::wrong_type, "the key holds a " + std::string(value.type_name()));
  }
  Json document = typed_json(value, wall);
  if (wanted == DataType::scalar) document["value"] = saturated(*number);
  document.emplace("value", wanted == DataType::map ? Json::object() : Json::array());
  return document;
}

}  // namespace

Task<HttpAnswer> get_typed(RoutedCall& call) {
  GetOperation get{call.keyspace, call.key, call.query.key_options("r")};
  Outcome outcome = co_await call.caller.run(std::move(get));
  Object object = object_or_throw(outcome);
  if (object.kind() != ObjectKind::strong) object = as_kind(ObjectKind::crdt, std::move(object));
  const ObjectKind kind = call.caller.service().layout()->properties_of(call.keyspace).kind;
  if (!traits_of(kind).has_entries) {
    throw RequestFailed(not_typed_error(bucket_of_keyspace(call.keyspace), kind));
  }
  const WallTime wall = call.caller.wall();
  HttpAnswer answer = json_answer(typed_content(type_of_resource(call.resource), object, wall));
  add_entity_tag(object, answer);
  answer.fields.emplace_back(kContextField, context_text(object, call.keyspace, call.key, wall));
  co_return answer;
}

Task<HttpAnswer> operate(RoutedCall& call) {
  const PostedOperation posted(call.resource, parse_object(call.request.body));
  WriteOperation write = typed_write(call.keyspace, call.key, posted.operation());
  write.options = call.query.key_options("w");
  Outcome outcome = co_await call.caller.run(std::move(write));
  co_return json_answer(posted.response(reply_or_throw<WriteReply>(outcome).results));
}

}  // namespace dynakv::api
