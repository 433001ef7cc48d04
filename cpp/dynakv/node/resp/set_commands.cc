// Commands on sets.
#include <vector>

#include "dynakv/node/resp/data_commands.h"
#include "dynakv/node/resp/glob.h"
#include "dynakv/node/resp/sample.h"

namespace dynakv::resp {

void change_members(DataCall& call) {
  const StepKind kind = call.name == "sadd" ? StepKind::add_member : StepKind::remove_member;
  std::int64_t changed = 0;
  for (const BytesView member : call.from(2)) changed += call.key().apply({kind, member});
  call.reply.integer(changed);
}

void smembers(DataCall& call) {
  const Key::Elements members = call.key().elements(DataType::set);
  call.reply.set(members.size());
  for (const auto& member : members) call.reply.bulk(member.first);
}

void sismember(DataCall& call) {
  if (call.name == "smismember") call.reply.array(call.from(2).size());
  for (const BytesView member : call.from(2)) {
    call.reply.integer(call.key().has_member(member) ? 1 : 0);
  }
}

void scard(DataCall& call) { call.reply.count(call.key().size(DataType::set)); }

void srandmember(DataCall& call) {
  call.limit_arguments(3);
  const bool has_count = call.arguments.size() == 3;
  const std::int64_t count = has_count ? sample_count_argument(call.arguments[2]) : 1;
  Sample chosen(call.key().elements(DataType::set), count, call.seed);
  if (has_count) {
    call.reply.array(chosen.size());
  } else if (chosen.size() == 0) {
    call.reply.null();
  }
  while (const auto* member = chosen.next()) call.reply.bulk(member->first);
}

void spop(DataCall& call) {
  constexpr const char* kNotPositive = "ERR value is out of range, must be positive";
  call.limit_arguments(3);
  const bool has_count = call.arguments.size() == 3;
  const std::int64_t count = has_count ? integer_argument(call.arguments[2], kNotPositive) : 1;
  if (count < 0) throw CommandError(kNotPositive);
  Sample chosen(call.key().elements(DataType::set), count, call.seed);
  if (has_count) {
    call.reply.set(chosen.size());
  } else if (chosen.size() == 0) {
    call.reply.null();
  }
  while (const auto* member = chosen.next()) {
    call.key().apply({StepKind::remove_member, member->first});
    call.reply.bulk(member->first);
  }
}

void smove(DataCall& call) {
  const Key source = call.key(1);
  const Key target = call.key(2);
  const BytesView member = call.arguments[3];
  const bool is_member = source.has_member(member);
  if (is_member && call.arguments[1] != call.arguments[2]) {
    target.apply({StepKind::add_member, member});
    source.apply({StepKind::remove_member, member});
  } else if (source.exists()) {
    target.expect(DataType::set);
  }
  call.reply.integer(is_member ? 1 : 0);
}

/// HSCAN and SSCAN.
void scan_elements(DataCall& call) {
  cursor_argument(call.arguments[2]);
  const bool is_hash = call.name == "hscan";
  const Key::Elements all = call.key().elements(is_hash ? DataType::map : DataType::set);
  const Glob glob(all.empty() ? "*" : filter_argument(call.from(3), false).pattern);
  std::vector<BytesView> found;
  for (const auto& [name, value] : all) {
    if (!glob.matches(name)) continue;
    found.emplace_back(name);
    if (is_hash) found.emplace_back(value);
  }
  call.reply.array(2);
  call.reply.bulk("0");
  call.reply.bulks(found);
}

}  // namespace dynakv::resp
