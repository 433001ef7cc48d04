#include "dynakv/node/resp/data/data_commands.h"

#include <string>

namespace dynakv::resp {

strong::KeyTable& DataCall::table() const {
  if (table_if_any() == nullptr) throw needs_strong_error("'" + std::string(command.name) + "'");
  return *context->table;
}

void DataCall::check_limits() const {
  strong::KeyTable* keys = table_if_any();
  if (keys != nullptr && keys->records().is_exhausted()) value_or_throw(keys->commit());
}

void DataCall::run() {
  const std::size_t start = reply.bytes.size();
  command.code.on_partition(*this);
  strong::KeyTable* keys = table_if_any();
  if (keys != nullptr) value_or_throw(keys->commit());
  const BytesView written = BytesView(reply.bytes).substr(start);
  // Only these begin with a number of elements.
  if (!written.empty() && BytesView("*~%").find(written.front()) == BytesView::npos) return;
  if (is_one_reply(written)) return;
  reply.bytes.resize(start);
  throw RequestFailed(keys != nullptr
                          ? strong::missing_elements_error()
                          : Error{ErrorCode::internal, "a reply lacks its announced length"});
}

strong::Container& DataCall::container(BytesView key, DataType type) const {
  strong::KeyTable& keys = table();
  Key(partition, key).expect(type);
  return keys.container(key, type);
}

bool DataCall::can_pop(BytesView key, DataType type) const {
  const bool is_ready = table().type(key) == type;
  if (!context->has_waited) Key(partition, key).expect(type);
  return is_ready;
}

bool DataCall::wait_for(std::span<const BytesView> keys) const {
  const bool waits = context->may_wait && !context->is_in_script;
  if (waits && keys.size() > kAwaitedKeyCountMax)
    throw CommandError("ERR a command can wait for 4,096 keys");
  if (waits) context->awaited_keys.assign(keys.begin(), keys.end());
  return waits;
}

MultiPop::MultiPop(const DataCall& call, std::array<BytesView, 2> ends) {
  const bool blocks = call.command.has(kBlocking);
  auto rest = call.from(blocks ? 2 : 1);
  const std::size_t key_count = count_argument(rest[0], 1, "ERR numkeys should be greater than 0");
  if (key_count >= rest.size() - 1) throw CommandError(kSyntaxError);
  keys = rest.subspan(1, key_count);
  rest = rest.subspan(1 + key_count);
  is_second_end = is_keyword(rest[0], ends[1]);
  if (!is_second_end && !is_keyword(rest[0], ends[0])) throw CommandError(kSyntaxError);
  const bool has_count = rest.size() >= 3 && is_keyword(rest[1], "count");
  if (has_count) count = count_argument(rest[2], 1, "ERR count should be greater than 0");
  if (rest.size() != (has_count ? 3 : 1)) throw CommandError(kSyntaxError);
  if (blocks) timeout_argument(call.arguments[1]);
}

}  // namespace dynakv::resp
