// Commands on strings. A string is a plain value or a counter of the bucket.
#include <algorithm>
#include <limits>
#include <string>

#include "dynakv/node/resp/data/data_commands.h"

namespace dynakv::resp {
namespace {

/// The options of SET and GETEX.
struct SetOptions {
  TypedCondition condition = TypedCondition::none;
  bool returns_old = false;
  /// KEEPTTL of SET, or PERSIST of GETEX.
  bool has_ttl_flag = false;
  /// Null without an expiry.
  const BytesView* expiry = nullptr;
  TimeUnit unit;

  /// 0 without an expiry.
  std::int64_t deadline_ms(const DataCall& call) const {
    return expiry != nullptr ? positive_deadline(*expiry, unit, call.wall(), call.command.name) : 0;
  }
};

SetOptions set_options(std::span<const BytesView> words, bool is_set) {
  SetOptions options;
  std::string unit_word;
  for (std::size_t i = 0; i < words.size(); ++i) {
    const std::string word = lower_case(words[i]);
    const bool is_unit = word == "ex" || word == "px" || word == "exat" || word == "pxat";
    if (is_set && word == "nx" && options.condition != TypedCondition::if_present) {
      options.condition = TypedCondition::if_absent;
    } else if (is_set && word == "xx" && options.condition != TypedCondition::if_absent) {
      options.condition = TypedCondition::if_present;
    } else if (is_set && word == "get") {
      options.returns_old = true;
    } else if (word == (is_set ? "keepttl" : "persist") && options.expiry == nullptr) {
      options.has_ttl_flag = true;
    } else if (is_unit && i + 1 < words.size() && !options.has_ttl_flag &&
               (unit_word.empty() || unit_word == word)) {
      unit_word = word;
      options.unit = {word.starts_with('e'), word.ends_with("at")};
      options.expiry = &words[++i];
    } else {
      throw CommandError(kSyntaxError);
    }
  }
  return options;
}

void set_with(DataCall& call, const SetOptions& options) {
  const Key key = call.key();
  const std::int64_t deadline_ms = options.deadline_ms(call);
  const std::optional<Bytes> old = options.returns_old ? key.string() : std::nullopt;
  const bool is_set = options.condition == TypedCondition::none ||
                      key.exists() == (options.condition == TypedCondition::if_present);
  if (is_set) {
    key.set_string(call.arguments[2], options.has_ttl_flag ? key.expires_at_ms() : deadline_ms);
  }
  is_set && !options.returns_old ? call.reply.ok() : call.reply.bulk_or_null(old);
}

}  // namespace

void get(DataCall& call) { call.reply.bulk_or_null(call.key().string()); }

void set(DataCall& call) { set_with(call, set_options(call.from(3), true)); }

void getset(DataCall& call) { set_with(call, {.returns_old = true}); }

void setex(DataCall& call) {
  const TimeUnit unit{.is_seconds = !call.command.has(kInMilliseconds)};
  call.key().set_string(call.arguments[3],
                        positive_deadline(call.arguments[2], unit, call.wall(), call.command.name));
  call.reply.ok();
}

void setnx(DataCall& call) {
  const bool is_new = !call.key().exists();
  if (is_new) call.key().set_string(call.arguments[2]);
  call.reply.integer(is_new ? 1 : 0);
}

void mget(DataCall& call) {
  call.reply.array(call.from(1).size());
  for (std::size_t i = 1; i < call.arguments.size(); ++i) {
    const Key key = call.key(i);
    call.reply.bulk_or_null(key.type() == DataType::scalar ? key.string() : std::nullopt);
  }
}

void mset(DataCall& call) {
  if (call.arguments.size() % 2 == 0) throw arity_error(call.command.name);
  for (std::size_t i = 1; i < call.arguments.size(); i += 2) {
    call.key(i).check_length(call.arguments[i + 1].size());
    call.key(i).set_string(call.arguments[i + 1]);
  }
  call.reply.ok();
}

void set_all_if_absent(DataCall& call) {
  if (call.arguments.size() % 2 == 0) throw arity_error(call.command.name);
  for (std::size_t i = 1; i < call.arguments.size(); i += 2) {
    if (call.key(i).exists()) return call.reply.integer(0);
  }
  for (std::size_t i = 1; i < call.arguments.size(); i += 2) {
    call.key(i).set_string(call.arguments[i + 1]);
  }
  call.reply.integer(1);
}

void getex(DataCall& call) {
  const SetOptions options = set_options(call.from(2), false);
  const Key key = call.key();
  const std::optional<Bytes> text = key.string();
  const std::int64_t deadline_ms = text ? options.deadline_ms(call) : 0;
  if (deadline_ms != 0 || (options.has_ttl_flag && key.expires_at_ms() != 0)) {
    key.apply({.kind = StepKind::expire_at, .number = deadline_ms});
  }
  call.reply.bulk_or_null(text);
}

void getdel(DataCall& call) {
  const std::optional<Bytes> text = call.key().string();
  if (text) call.key().apply({StepKind::clear});
  call.reply.bulk_or_null(text);
}

void string_length(DataCall& call) { call.reply.count(call.key().string().value_or("").size()); }

void getrange(DataCall& call) {
  std::int64_t first = integer_argument(call.arguments[2]);
  std::int64_t last = integer_argument(call.arguments[3]);
  const Bytes text = call.key().string().value_or("");
  const auto size = static_cast<std::int64_t>(text.size());
  const bool is_reversed = first < 0 && last < 0 && first > last;
  first = std::max<std::int64_t>(first < 0 ? size + first : first, 0);
  last = std::min(std::max<std::int64_t>(last < 0 ? size + last : last, 0), size - 1);
  if (is_reversed || first > last) return call.reply.bulk("");
  call.reply.bulk(BytesView(text).substr(static_cast<std::size_t>(first),
                                         static_cast<std::size_t>(last - first + 1)));
}

void setrange(DataCall& call) {
  const std::int64_t offset = integer_argument(call.arguments[2]);
  if (offset < 0) throw CommandError("ERR offset is out of range");
  const BytesView part = call.arguments[3];
  Bytes text = call.key().string().value_or("");
  if (!part.empty()) {
    call.key().check_length(Total{offset} + part.size());
    const auto start = static_cast<std::size_t>(offset);
    text.resize(std::max(text.size(), start + part.size()));
    call.key().rewrite(text.replace(start, part.size(), part));
  }
  call.reply.count(text.size());
}

void append(DataCall& call) {
  const Bytes text = call.key().string().value_or("").append(call.arguments[2]);
  call.key().rewrite(text);
  call.reply.count(text.size());
}

void incr(DataCall& call) {
  std::int64_t amount = call.arguments.size() > 2 ? integer_argument(call.arguments[2]) : 1;
  if (call.command.has(kDecrements)) {
    if (amount == std::numeric_limits<std::int64_t>::min()) {
      throw CommandError("ERR decrement would overflow");
    }
    amount = -amount;
  }
  call.reply.integer(call.key().apply({.kind = StepKind::increment, .number = amount}));
}

void incrbyfloat(DataCall& call) {
  const auto value = parse_float(call.key().string().value_or("0"));
  const auto increment = parse_float(call.arguments[2]);
  if (!value || !increment) throw CommandError(kNotAFloat);
  const Bytes text = float_sum(*value, *increment);
  call.key().rewrite(text);
  call.reply.bulk(text);
}

}  // namespace dynakv::resp
