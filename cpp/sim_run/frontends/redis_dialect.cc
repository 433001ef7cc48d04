#include <algorithm>
#include <memory>
#include <span>
#include <utility>

#include "dynakv/domain/object/entry.h"
#include "sim_run/frontends/dialect.h"

namespace dynakv::frontend_sim {
namespace {

using Words = std::vector<Bytes>;

constexpr const char* kAborted = "EXECABORT Transaction discarded because of previous errors.";

struct RedisValue {
  /// The first byte in the protocol. Every null has '_'.
  char type = '_';
  Bytes text;
  /// Of a map: names and values in turn.
  std::vector<RedisValue> items;
};

/// Consumes one value; nothing if it is incomplete.
std::optional<RedisValue> parse_redis(BytesView& input) {
  const std::size_t end = input.find("\r\n");
  if (end == BytesView::npos) return std::nullopt;
  if (end == 0) throw WrongReply{"an empty line"};
  RedisValue value{input.front(), Bytes(input.substr(1, end - 1))};
  input.remove_prefix(end + 2);
  if (BytesView("+-:_").find(value.type) != BytesView::npos) return value;
  const std::int64_t length = parse_integer(value.text).value_or(-2);
  if (length == -1 && value.type == '$') return RedisValue{};
  if (length < 0 || BytesView("$*~%").find(value.type) == BytesView::npos) {
    throw WrongReply{"a malformed line"};
  }
  const auto size = static_cast<std::size_t>(length);
  if (value.type == '$') {
    if (input.size() < size + 2) return std::nullopt;
    if (input.substr(size, 2) != "\r\n") throw WrongReply{"a string of the wrong length"};
    value.text = input.substr(0, size);
    input.remove_prefix(size + 2);
    return value;
  }
  while (value.items.size() < (value.type == '%' ? 2 * size : size)) {
    std::optional<RedisValue> item = parse_redis(input);
    if (!item) return std::nullopt;
    value.items.push_back(std::move(*item));
  }
  return value;
}

std::optional<ReplyFrame> frame_redis(BytesView received) {
  BytesView rest = received;
  if (!parse_redis(rest)) return std::nullopt;
  return ReplyFrame{received.size() - rest.size()};
}

void expect_type(const RedisValue& value, BytesView types) {
  if (types.find(value.type) == BytesView::npos) throw WrongReply{"a reply of the wrong type"};
}

void expect_text(const RedisValue& value, char type, BytesView text) {
  if (value.type != type || value.text != text) throw WrongReply{"another reply than expected"};
}

std::optional<Bytes> string_or_null(const RedisValue& value) {
  expect_type(value, "$_");
  return value.type == '$' ? std::optional(value.text) : std::nullopt;
}

bool zero_or_one(const RedisValue& value) {
  expect_text(value, ':', value.text == "0" ? "0" : "1");
  return value.text == "1";
}

Words words_of_access(const Access& access) {
  const bool is_set = use_of(access.key) == KeyUse::set;
  const auto words = [&access](const char* plain, const char* of_element, const Words& rest = {}) {
    Words all{access.element.empty() ? plain : of_element, access.key};
    if (!access.element.empty()) all.push_back(access.element);
    all.insert(all.end(), rest.begin(), rest.end());
    return all;
  };
  switch (access.kind) {
    case Access::Kind::read:
      return words("GET", is_set ? "SISMEMBER" : "HGET");
    case Access::Kind::remove:
      return words("DEL", is_set ? "SREM" : "HDEL");
    case Access::Kind::increment:
      return words("INCRBY", "HINCRBY", {std::to_string(access.amount)});
    case Access::Kind::append:
      return {"APPEND", access.key, *access.value};
    case Access::Kind::write:
      break;
  }
  if (is_set) return {"SADD", access.key, access.element};
  if (access.ttl == Duration{}) return words("SET", "HSET", {*access.value});
  return {"SET", access.key, *access.value, "PX", std::to_string(access.ttl.milliseconds())};
}

Words words_of(const Command& command) {
  const Access& first = command.first();
  const bool is_read = first.kind == Access::Kind::read;
  switch (command.verb) {
    case Command::Verb::single:
      return words_of_access(first);
    case Command::Verb::exchange:
      return {"GETSET", first.key, *command.accesses.back()->value};
    case Command::Verb::whole_key:
      if (!is_read) return {"DEL", first.key};
      return {use_of(first.key) == KeyUse::set ? "SMEMBERS" : "HGETALL", first.key};
    case Command::Verb::many_keys:
      break;
  }
  Words words{is_read ? "MGET" : "MSET"};
  for (const Access* access : command.accesses) {
    words.push_back(access->key);
    if (!is_read) words.push_back(*access->value);
  }
  return words;
}

void take_single(Access& access, const RedisValue& reply) {
  if (access.kind == Access::Kind::read && use_of(access.key) != KeyUse::set) {
    access.value = string_or_null(reply);
  } else if (access.kind == Access::Kind::read) {
    if (zero_or_one(reply)) access.value = "";
  } else if (access.kind == Access::Kind::remove) {
    access.found_nothing = !zero_or_one(reply);
  } else if (access.kind != Access::Kind::write) {
    expect_type(reply, ":");
    if (access.kind == Access::Kind::increment) access.value = reply.text;
  } else if (access.element.empty()) {
    expect_text(reply, '+', "OK");
  } else {
    zero_or_one(reply);
  }
}

void take_elements(const Command& command, const RedisValue& reply) {
  const bool is_set = use_of(command.first().key) == KeyUse::set;
  expect_type(reply, is_set ? "*~" : "*%");
  if (!is_set && reply.items.size() % 2 != 0) throw WrongReply{"a field without a value"};
  for (std::size_t i = 0; i < reply.items.size(); i += is_set ? 1 : 2) {
    const auto access = std::ranges::find(command.accesses, reply.items[i].text, &Access::element);
    if (access == command.accesses.end() || (*access)->value) {
      throw WrongReply{"an unknown or repeated element"};
    }
    (*access)->value = is_set ? "" : string_or_null(reply.items[i + 1]);
  }
}

void take_result(const Command& command, const RedisValue& reply) {
  if (reply.type == '-') {
    if (reply.text.starts_with("TRYAGAIN ")) return set_outcome(command, AccessOutcome::failed);
    if (reply.text.starts_with("INDOUBT ")) return;
    throw WrongReply{"an error that no fault explains"};
  }
  const bool is_read = command.first().kind == Access::Kind::read;
  if (command.verb == Command::Verb::single || command.verb == Command::Verb::exchange) {
    take_single(command.first(), reply);
  } else if (command.verb == Command::Verb::whole_key && is_read) {
    take_elements(command, reply);
  } else if (command.verb == Command::Verb::many_keys && is_read) {
    expect_text(reply, '*', std::to_string(command.accesses.size()));
    for (std::size_t i = 0; i < reply.items.size(); ++i) {
      take_single(*command.accesses[i], reply.items[i]);
    }
  } else {
    for (Access* access : command.accesses) take_single(*access, reply);
  }
  set_outcome(command, AccessOutcome::acknowledged);
}

/// Collects the requests of one connection.
class RedisScript {
 public:
  explicit RedisScript(Random& random) : random_(random) {}

  /// Valid until the next one is added.
  Request& add(const Words& words, std::function<void(const RedisValue&)> take) {
    return requests.emplace_back(
        Request{.bytes = encode(words), .take_reply = [take = std::move(take)](BytesView reply) {
                  take(parse_redis(reply).value());
                }});
  }

  Request& add_expecting(const Words& words, char type, Bytes text) {
    return add(words, [type, text = std::move(text)](const RedisValue& reply) {
      expect_text(reply, type, text);
    });
  }

  /// Its reply is unique, so it shows a missing, extra or misplaced reply before it.
  void add_echo(std::size_t padding) {
    const Bytes text = "echo" + std::to_string(requests.size()) + Bytes(padding, '.');
    add_expecting({"ECHO", text}, '$', text).runs_alone = true;
  }

  void add_command(const Command& command) {
    add(words_of(command), [command](const RedisValue& reply) {
      take_result(command, reply);
    }).accesses = command.accesses;
  }

  void add_batch(std::span<const Command> queued) {
    add_expecting({"MULTI"}, '+', "OK");
    // A node without a layout cannot check rights. It refuses the command, and so the whole batch.
    const auto is_refused = std::make_shared<bool>(false);
    for (const Command& command : queued) {
      add(words_of(command), [is_refused](const RedisValue& reply) {
        if (reply.type != '-' || !reply.text.starts_with("TRYAGAIN ")) {
          return expect_text(reply, '+', "QUEUED");
        }
        *is_refused = true;
      });
    }
    // In the first two cases, the accesses remain failed.
    const std::uint64_t choice = random_.below(10);
    if (choice == 0) {
      add_expecting({"DISCARD"}, '+', "OK");
    } else if (choice == 1) {
      add({"GET"}, [](const RedisValue& reply) { expect_type(reply, "-"); });
      add_expecting({"EXEC"}, '-', kAborted);
    } else {
      const std::vector commands(queued.begin(), queued.end());
      Request& exec = add({"EXEC"}, [commands, is_refused](const RedisValue& reply) {
        if (!*is_refused) return take_batch(commands, reply);
        expect_text(reply, '-', kAborted);
        for (const Command& command : commands) set_outcome(command, AccessOutcome::failed);
      });
      for (const Command& command : queued) {
        exec.accesses.insert(exec.accesses.end(), command.accesses.begin(), command.accesses.end());
      }
    }
  }

  std::vector<Request> requests;

 private:
  static void take_batch(const std::vector<Command>& commands, const RedisValue& reply) {
    expect_text(reply, '*', std::to_string(commands.size()));
    for (std::size_t i = 0; i < commands.size(); ++i) take_result(commands[i], reply.items[i]);
  }

  Bytes encode(const Words& words) {
    const bool may_be_inline = std::ranges::none_of(
        words, [](const Bytes& word) { return word.find('\n') != Bytes::npos; });
    Bytes bytes;
    if (may_be_inline && random_.chance(1, 8)) {
      for (const Bytes& word : words) bytes += (bytes.empty() ? "" : " ") + word;
      return bytes + "\r\n";
    }
    bytes = "*" + std::to_string(words.size()) + "\r\n";
    for (const Bytes& word : words) {
      bytes.append("$").append(std::to_string(word.size())).append("\r\n");
      bytes.append(word).append("\r\n");
    }
    return bytes;
  }

  Random& random_;
};

std::vector<Request> encode_redis(const std::vector<Command>& commands, bool is_bulky,
                                  Random& random) {
  RedisScript script(random);
  if (random.chance(1, 3)) {
    script.add({"HELLO", "3"}, [](const RedisValue& reply) { expect_type(reply, "%"); });
  }
  for (std::span<const Command> left = commands; !left.empty();) {
    std::size_t count = 1;
    if (random.chance(1, 12)) {
      count = 1 + random.below(std::min<std::size_t>(left.size(), 4));
      script.add_batch(left.first(count));
    } else {
      script.add_command(left.front());
    }
    left = left.subspan(count);
    if (is_bulky || random.chance(1, 10)) script.add_echo(is_bulky ? random.below(4000) : 0);
  }
  if (random.chance(1, 4)) script.add_expecting({"QUIT"}, '+', "OK");
  return std::move(script.requests);
}

}  // namespace

Dialect redis_dialect() { return {encode_redis, frame_redis}; }

}  // namespace dynakv::frontend_sim
