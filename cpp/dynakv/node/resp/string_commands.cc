// Commands on strings. A string is a plain value or a counter of the bucket.
#include <algorithm>
#include <limits>
#include <map>
#include <string>

#include "dynakv/node/resp/handlers.h"

namespace dynakv::resp {
namespace {

/// The options of SET and GETEX.
struct SetOptions {
  TypedCondition condition = TypedCondition::none;
  bool returns_old = false;
  /// KEEPTTL of SET, or PERSIST of GETEX.
  bool has_ttl_flag = false;
  /// Null without an expiry.
  const Bytes* expiry = nullptr;
  TimeUnit unit;

  /// 0 without an expiry.
  std::int64_t deadline_ms(const Call& call) const {
    return expiry != nullptr ? positive_deadline(*expiry, unit, call.wall(), call.name) : 0;
  }
};

SetOptions set_options(std::span<const Bytes> words, bool is_set) {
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

void add_put(TypedOperation& operation, BytesView value, std::int64_t deadline_ms) {
  operation.steps.push_back({StepKind::put, {}, value});
  if (deadline_ms != 0) operation.steps.push_back({StepKind::expire_at, {}, {}, deadline_ms});
}

void check_string_length(const Call& call, Total length) {
  const std::size_t limit = call.session.server.context.options.protocol.admission.value_bytes_max;
  if (length > limit) {
    throw CommandError("ERR string exceeds maximum allowed size (proto-max-bulk-len)");
  }
}

using Change = std::function<Bytes(const std::optional<Bytes>& old)>;

/// Replaces a string by a function of it, and keeps its expiry. Returns the new string.
Task<Bytes> rewrite(const Call& call, const Change& change) {
  Bytes text;
  const Database::Decide decide = [&](const StoredKey& stored, TypedOperation& operation) {
    text = change(stored.string());
    add_put(operation, text, stored.expires_at_ms());
  };
  co_await call.database.update(call.key(), decide);
  co_return text;
}

/// A SET that depends on what the key holds.
Task<> set_after_read(Call& call, SetOptions options) {
  const std::int64_t deadline_ms = options.deadline_ms(call);
  std::optional<Bytes> old;
  bool is_set = false;
  const Database::Decide decide = [&](const StoredKey& stored, TypedOperation& operation) {
    if (options.returns_old) old = stored.string();
    is_set = options.condition !=
             (stored.exists() ? TypedCondition::if_absent : TypedCondition::if_present);
    if (!is_set) return;
    add_put(operation, call.arguments[2],
            options.has_ttl_flag ? stored.expires_at_ms() : deadline_ms);
  };
  co_await call.database.update(call.key(), decide);
  is_set && !options.returns_old ? call.reply.ok() : call.reply.bulk_or_null(old);
}

}  // namespace

Task<> get(Call& call) {
  const StoredKey stored = co_await call.database.read(call.key());
  call.reply.bulk_or_null(stored.string());
}

Task<> set(Call& call) {
  const SetOptions options = set_options(call.from(3), true);
  if (options.returns_old || options.has_ttl_flag) {
    co_await set_after_read(call, options);
    co_return;
  }
  TypedOperation operation{options.condition};
  add_put(operation, call.arguments[2], options.deadline_ms(call));
  const std::optional<StepResults> results = co_await call.database.write(call.key(), operation);
  results ? call.reply.ok() : call.reply.null();
}

Task<> setex(Call& call) {
  const TimeUnit unit{.is_seconds = call.name == "setex"};
  TypedOperation operation;
  add_put(operation, call.arguments[3],
          positive_deadline(call.arguments[2], unit, call.wall(), call.name));
  co_await call.database.apply(call.key(), operation);
  call.reply.ok();
}

Task<> setnx(Call& call) {
  TypedOperation operation{TypedCondition::if_absent};
  add_put(operation, call.arguments[2], 0);
  const std::optional<StepResults> results = co_await call.database.write(call.key(), operation);
  call.reply.integer(results ? 1 : 0);
}

Task<> mget(Call& call) {
  call.reply.array(call.from(1).size());
  const Database::TakeKey take = [&call](BytesView, StoredKey& stored) {
    call.reply.bulk_or_null(stored.is_string() ? stored.string() : std::nullopt);
  };
  co_await call.database.read_each(call.from(1), take);
}

Task<> mset(Call& call) {
  if (call.arguments.size() % 2 == 0) throw arity_error(call.name);
  std::map<BytesView, BytesView> last_values;
  for (std::size_t i = 1; i < call.arguments.size(); i += 2) {
    last_values[call.arguments[i]] = call.arguments[i + 1];
  }
  std::vector<KeyWrite> writes;
  for (const auto& [key, value] : last_values) {
    check_string_length(call, value.size());
    writes.push_back({key, {}});
    add_put(writes.back().operation, value, 0);
  }
  const bool needs_absent = call.name == "msetnx";
  bool has_any = false;
  if (needs_absent) {
    std::vector<Bytes> names;
    names.reserve(writes.size());
    for (const KeyWrite& each : writes) names.emplace_back(each.key);
    const Database::TakeKey take = [&has_any](BytesView, StoredKey& stored) {
      has_any = has_any || stored.exists();
    };
    co_await call.database.read_each(names, take);
  }
  if (!has_any) co_await call.database.apply_each(writes);
  needs_absent ? call.reply.integer(has_any ? 0 : 1) : call.reply.ok();
}

Task<> getex(Call& call) {
  const SetOptions options = set_options(call.from(2), false);
  const Database::Decide decide = [&](const StoredKey& stored, TypedOperation& operation) {
    if (!stored.string()) return;
    const std::int64_t deadline_ms = options.deadline_ms(call);
    if (deadline_ms == 0 && (!options.has_ttl_flag || stored.expires_at_ms() == 0)) return;
    operation.steps.push_back({StepKind::expire_at, {}, {}, deadline_ms});
  };
  const StoredKey stored = co_await call.database.update(call.key(), decide);
  call.reply.bulk_or_null(stored.string());
}

Task<> getdel(Call& call) {
  const Database::Decide decide = [](const StoredKey& stored, TypedOperation& operation) {
    if (stored.string()) operation.steps.push_back({StepKind::clear});
  };
  const StoredKey stored = co_await call.database.update(call.key(), decide);
  call.reply.bulk_or_null(stored.string());
}

Task<> getset(Call& call) { return set_after_read(call, {.returns_old = true}); }

Task<> string_length(Call& call) {
  const StoredKey stored = co_await call.database.read(call.key());
  call.reply.count(stored.string().value_or("").size());
}

Task<> getrange(Call& call) {
  std::int64_t first = integer_argument(call.arguments[2]);
  std::int64_t last = integer_argument(call.arguments[3]);
  const StoredKey stored = co_await call.database.read(call.key());
  const Bytes text = stored.string().value_or("");
  const auto size = static_cast<std::int64_t>(text.size());
  const bool is_reversed = first < 0 && last < 0 && first > last;
  first = std::max<std::int64_t>(first < 0 ? size + first : first, 0);
  last = std::min(std::max<std::int64_t>(last < 0 ? size + last : last, 0), size - 1);
  if (is_reversed || first > last) {
    call.reply.bulk("");
  } else {
    call.reply.bulk(BytesView(text).substr(static_cast<std::size_t>(first),
                                           static_cast<std::size_t>(last - first + 1)));
  }
}

Task<> setrange(Call& call) {
  const std::int64_t offset = integer_argument(call.arguments[2]);
  if (offset < 0) throw CommandError("ERR offset is out of range");
  const Bytes& part = call.arguments[3];
  if (part.empty()) {
    co_await string_length(call);
    co_return;
  }
  const Change change = [&](const std::optional<Bytes>& old) {
    check_string_length(call, Total{offset} + part.size());
    const auto start = static_cast<std::size_t>(offset);
    Bytes text = old.value_or("");
    text.resize(std::max(text.size(), start + part.size()));
    return text.replace(start, part.size(), part);
  };
  const Bytes text = co_await rewrite(call, change);
  call.reply.count(text.size());
}

Task<> append(Call& call) {
  const Change change = [&call](const std::optional<Bytes>& old) {
    Bytes text = old.value_or("") + call.arguments[2];
    check_string_length(call, text.size());
    return text;
  };
  const Bytes text = co_await rewrite(call, change);
  call.reply.count(text.size());
}

Task<> incr(Call& call) {
  std::int64_t amount = call.arguments.size() > 2 ? integer_argument(call.arguments[2]) : 1;
  if (call.name.starts_with("decr")) {
    if (amount == std::numeric_limits<std::int64_t>::min()) {
      throw CommandError("ERR decrement would overflow");
    }
    amount = -amount;
  }
  const TypedStep step{.kind = StepKind::increment, .number = amount};
  const std::int64_t value = co_await call.database.apply(call.key(), step);
  call.reply.integer(value);
}

Task<> incrbyfloat(Call& call) {
  const Change change = [&call](const std::optional<Bytes>& old) {
    const auto value = parse_float(old.value_or("0"));
    const auto increment = parse_float(call.arguments[2]);
    if (!value || !increment) throw CommandError(kNotAFloat);
    return float_sum(*value, *increment);
  };
  const Bytes text = co_await rewrite(call, change);
  call.reply.bulk(text);
}

}  // namespace dynakv::resp
