// Commands on hashes, which are the maps of the bucket.
#include <cmath>
#include <limits>

#include "dynakv/node/resp/handlers.h"

namespace dynakv::resp {

Task<> hset(Call& call) {
  if (call.arguments.size() % 2 != 0) throw arity_error(call.name);
  TypedOperation operation;
  for (std::size_t i = 2; i < call.arguments.size(); i += 2) {
    operation.steps.push_back({StepKind::put_field, call.arguments[i], call.arguments[i + 1]});
  }
  const std::int64_t added = co_await call.database.apply(call.key(), operation);
  call.name == "hset" ? call.reply.integer(added) : call.reply.ok();
}

Task<> hsetnx(Call& call) {
  const Bytes& field = call.arguments[2];
  const Database::Decide decide = [&](const StoredKey& stored, TypedOperation& operation) {
    if (stored.fields().contains(field)) return;
    operation.steps.push_back({StepKind::put_field, field, call.arguments[3]});
  };
  const StoredKey before = co_await call.database.update(call.key(), decide);
  call.reply.integer(before.fields().contains(field) ? 0 : 1);
}

Task<> hget(Call& call) {
  const StoredKey stored = co_await call.database.read(call.key());
  if (call.name == "hmget") call.reply.array(call.from(2).size());
  for (const Bytes& field : call.from(2)) {
    call.reply.bulk_or_null(stored.field(field));
    if (call.reply.is_pause_due()) co_await call.pacer().pace();
  }
}

Task<> hgetall(Call& call) {
  const StoredKey stored = co_await call.database.read(call.key());
  const StoredKey::Cells& fields = stored.fields();
  call.name == "hgetall" ? call.reply.map(fields.size()) : call.reply.array(fields.size());
  for (const auto& [field, cell] : fields) {
    if (call.name != "hvals") call.reply.bulk(field);
    if (call.name != "hkeys") call.reply.bulk(cell.text());
  }
}

Task<> hdel(Call& call) {
  TypedOperation operation;
  for (const Bytes& field : call.from(2))
    operation.steps.push_back({StepKind::remove_field, field});
  const std::int64_t removed = co_await call.database.apply(call.key(), operation);
  call.reply.integer(removed);
}

Task<> hexists(Call& call) {
  const StoredKey stored = co_await call.database.read(call.key());
  call.reply.count(stored.fields().count(call.arguments[2]));
}

Task<> hlen(Call& call) {
  const StoredKey stored = co_await call.database.read(call.key());
  call.reply.count(stored.fields().size());
}

Task<> hstrlen(Call& call) {
  const StoredKey stored = co_await call.database.read(call.key());
  call.reply.count(stored.field(call.arguments[2]).value_or("").size());
}

Task<> hincrby(Call& call) {
  const std::int64_t amount = integer_argument(call.arguments[3]);
  const TypedStep step{StepKind::increment_field, call.arguments[2], {}, amount};
  const std::int64_t value = co_await call.database.apply(call.key(), step);
  call.reply.integer(value);
}

Task<> hincrbyfloat(Call& call) {
  const auto increment = parse_float(call.arguments[3]);
  if (!increment) throw CommandError(kNotAFloat);
  if (std::isinf(*increment)) throw CommandError("ERR value is NaN or Infinity");
  Bytes text;
  const Database::Decide decide = [&](const StoredKey& stored, TypedOperation& operation) {
    const auto value = parse_float(stored.field(call.arguments[2]).value_or("0"));
    if (!value) throw CommandError("ERR hash value is not a float");
    text = float_sum(*value, *increment);
    operation.steps.push_back({StepKind::put_field, call.arguments[2], text});
  };
  co_await call.database.update(call.key(), decide);
  call.reply.bulk(text);
}

Task<> hrandfield(Call& call) {
  const bool has_count = call.arguments.size() > 2;
  const std::int64_t count = has_count ? sample_count_argument(call.arguments[2]) : 1;
  call.limit_arguments(4);
  const bool has_values = call.arguments.size() == 4;
  if (has_values && !is_keyword(call.arguments[3], "withvalues")) throw CommandError(kSyntaxError);
  if (has_values && count > std::numeric_limits<std::int64_t>::max() / 2) {
    throw CommandError("ERR value is out of range");
  }
  const StoredKey stored = co_await call.database.read(call.key());
  const auto chosen = sample(stored.fields(), count, call.random());
  RespWriter& reply = call.reply;
  if (has_count) {
    reply.array(has_values && !reply.is_resp3 ? 2 * chosen.size() : chosen.size());
  } else if (chosen.empty()) {
    reply.null();
  }
  const Pacer::Charge charge(call.pacer(), chosen.size() * sizeof(void*));
  for (const auto* field : chosen) {
    if (call.reply.is_pause_due()) co_await call.pacer().pace();
    if (has_values && reply.is_resp3) reply.array(2);
    reply.bulk(field->first);
    if (has_values) reply.bulk(field->second.text());
  }
}

}  // namespace dynakv::resp
