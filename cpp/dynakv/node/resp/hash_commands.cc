// Commands on hashes, which are the maps of the bucket.
#include <cmath>
#include <limits>

#include "dynakv/node/resp/data_commands.h"
#include "dynakv/node/resp/sample.h"

namespace dynakv::resp {

void hset(DataCall& call) {
  if (call.arguments.size() % 2 != 0) throw arity_error(call.name);
  std::int64_t added = 0;
  for (std::size_t i = 2; i < call.arguments.size(); i += 2) {
    added += call.key().apply({StepKind::put_field, call.arguments[i], call.arguments[i + 1]});
  }
  call.name == "hset" ? call.reply.integer(added) : call.reply.ok();
}

void hsetnx(DataCall& call) {
  const bool is_new = !call.key().field(call.arguments[2]);
  if (is_new) call.key().apply({StepKind::put_field, call.arguments[2], call.arguments[3]});
  call.reply.integer(is_new ? 1 : 0);
}

void hget(DataCall& call) { call.reply.bulk_or_null(call.key().field(call.arguments[2])); }

void hmget(DataCall& call) {
  call.reply.array(call.from(2).size());
  for (const BytesView field : call.from(2)) call.reply.bulk_or_null(call.key().field(field));
}

void hgetall(DataCall& call) {
  const Key::Elements fields = call.key().elements(DataType::map);
  call.name == "hgetall" ? call.reply.map(fields.size()) : call.reply.array(fields.size());
  for (const auto& [field, value] : fields) {
    if (call.name != "hvals") call.reply.bulk(field);
    if (call.name != "hkeys") call.reply.bulk(value);
  }
}

void hdel(DataCall& call) {
  std::int64_t removed = 0;
  for (const BytesView field : call.from(2)) {
    removed += call.key().apply({StepKind::remove_field, field});
  }
  call.reply.integer(removed);
}

void hexists(DataCall& call) { call.reply.integer(call.key().field(call.arguments[2]) ? 1 : 0); }

void hlen(DataCall& call) { call.reply.count(call.key().size(DataType::map)); }

void hstrlen(DataCall& call) {
  call.reply.count(call.key().field(call.arguments[2]).value_or("").size());
}

void hincrby(DataCall& call) {
  const std::int64_t amount = integer_argument(call.arguments[3]);
  call.reply.integer(call.key().apply({StepKind::increment_field, call.arguments[2], {}, amount}));
}

void hincrbyfloat(DataCall& call) {
  const auto increment = parse_float(call.arguments[3]);
  if (!increment) throw CommandError(kNotAFloat);
  if (std::isinf(*increment)) throw CommandError("ERR value is NaN or Infinity");
  const auto value = parse_float(call.key().field(call.arguments[2]).value_or("0"));
  if (!value) throw CommandError("ERR hash value is not a float");
  const Bytes text = float_sum(*value, *increment);
  call.key().apply({StepKind::put_field, call.arguments[2], text});
  call.reply.bulk(text);
}

void hrandfield(DataCall& call) {
  const bool has_count = call.arguments.size() > 2;
  const std::int64_t count = has_count ? sample_count_argument(call.arguments[2]) : 1;
  call.limit_arguments(4);
  const bool has_values = call.arguments.size() == 4;
  if (has_values && !is_keyword(call.arguments[3], "withvalues")) throw CommandError(kSyntaxError);
  if (has_values && count > std::numeric_limits<std::int64_t>::max() / 2) {
    throw CommandError("ERR value is out of range");
  }
  Sample chosen(call.key().elements(DataType::map), count, call.seed);
  RespWriter& reply = call.reply;
  if (has_count) {
    reply.array(has_values && !reply.is_resp3 ? 2 * chosen.size() : chosen.size());
  } else if (chosen.size() == 0) {
    reply.null();
  }
  while (const auto* field = chosen.next()) {
    if (has_values && reply.is_resp3) reply.array(2);
    reply.bulk(field->first);
    if (has_values) reply.bulk(field->second);
  }
}

}  // namespace dynakv::resp
