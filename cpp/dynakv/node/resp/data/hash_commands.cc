// Commands on hashes, which are the maps of the bucket.
#include <cmath>

#include "dynakv/node/resp/data/data_commands.h"
#include "dynakv/node/resp/data/sample.h"

namespace dynakv::resp {

void hset(DataCall& call) {
  if (call.arguments.size() % 2 != 0) throw arity_error(call.command.name);
  std::int64_t added = 0;
  for (std::size_t i = 2; i < call.arguments.size(); i += 2) {
    added += call.key().apply({StepKind::put_field, call.arguments[i], call.arguments[i + 1]});
  }
  call.command.has(kRepliesOk) ? call.reply.ok() : call.reply.integer(added);
}

void hsetnx(DataCall& call) {
  const bool is_new = !call.key().field(call.arguments[2]);
  if (is_new) call.key().apply({StepKind::put_field, call.arguments[2], call.arguments[3]});
  call.reply.integer(is_new ? 1 : 0);
}

void hget(DataCall& call) { call.reply.bulk_or_null(call.key().field(call.arguments[2])); }

/// For the native client: as HGET, but a counter is returned as an integer.
void typed_field(DataCall& call) {
  call.key().expect(DataType::map);
  const std::optional<Element> field = call.partition.find(call.arguments[1], call.arguments[2]);
  if (!field) return call.reply.null();
  if (field->is_counter) return call.reply.integer(integer_argument(field->value));
  call.reply.bulk(field->value);
}

void hmget(DataCall& call) {
  call.reply.array(call.from(2).size());
  for (const BytesView field : call.from(2)) call.reply.bulk_or_null(call.key().field(field));
}

void hgetall(DataCall& call) {
  const Key::Elements fields = call.key().elements(DataType::map);
  const bool has_fields = !call.command.has(kOnlyValues);
  const bool has_values = !call.command.has(kOnlyFields);
  const bool has_both = has_fields && has_values;
  has_both ? call.reply.map(fields.size()) : call.reply.array(fields.size());
  for (const auto& [field, value] : fields) {
    if (has_fields) call.reply.bulk(field);
    if (has_values) call.reply.bulk(value);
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

void hrandfield(DataCall& call) { reply_with_sample(call, DataType::map); }

}  // namespace dynakv::resp
