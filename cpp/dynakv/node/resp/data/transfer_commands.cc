// The internal commands by which COPY and MOVE carry a key to another database.
//
//   dynakv.export KEY                     replies with a null, or with the CONTENT as an array
//   dynakv.import KEY REPLACES CONTENT    replies whether it has written the key
//   dynakv.unlink KEY CONTENT             deletes the key if it still has this content
//
//   CONTENT := expires_at_ms command argument*       the command recreates it, without its key
//            | expires_at_ms "stream" last_id (id words)*
#include <algorithm>
#include <string>
#include <vector>

#include "dynakv/domain/strong/container_part.h"
#include "dynakv/node/resp/command_table.h"
#include "dynakv/node/resp/data/scored.h"
#include "dynakv/node/resp/data/stream_arguments.h"
#include "dynakv/protocol/containers/list.h"

namespace dynakv::resp {
namespace {

/// Empty if the key is absent.
std::vector<Bytes> content_of(DataCall& call) {
  const Key key = call.key();
  const DataType type = key.type();
  if (type == DataType::none) return {};
  std::vector<Bytes> words{std::to_string(key.expires_at_ms())};
  if (type == DataType::stream) {
    const strong::Stream stream(call.container(call.arguments[1], type));
    words.insert(words.end(), {"stream", to_text(stream.last_id())});
    stream.walk({}, strong::kStreamIdMax, false, [&words](strong::StreamId id, BytesView stored) {
      words.insert(words.end(), {to_text(id), Bytes(stored)});
      return true;
    });
    return words;
  }
  if (type == DataType::list) {
    words.emplace_back("rpush");
    const strong::List list(call.container(call.arguments[1], type));
    list.walk(0, list.size(), strong::ListEnd::head, [&words](std::size_t, BytesView element) {
      words.emplace_back(element);
      return true;
    });
    return words;
  }
  words.emplace_back(type == DataType::scalar ? "set"
                     : type == DataType::set  ? "sadd"
                     : type == DataType::map  ? "hset"
                                              : "zadd");
  for (auto& [name, value] : key.elements(type)) {
    if (type == DataType::sorted_set)
      words.push_back(real_text(strong::SortedSet::score_in(value)));
    if (type != DataType::scalar) words.push_back(std::move(name));
    if (type == DataType::scalar || type == DataType::map) words.push_back(std::move(value));
  }
  return words;
}

void import_stream(DataCall& call, std::span<const BytesView> content) {
  const strong::Stream stream(call.container(call.arguments[1], DataType::stream));
  for (auto rest = content.subspan(1); rest.size() >= 2; rest = rest.subspan(2)) {
    ArgumentViews words;
    for (ByteReader in(rest[1]); !in.at_end();) words.push_back(in.string());
    const strong::StreamId id = stream_id_argument(rest[0]);
    if (id <= stream.last_id()) throw CommandError(kSyntaxError);
    stream.add(id, strong::encode_entry_words(words));
  }
  stream.set_last_id(std::max(stream.last_id(), stream_id_argument(content[0])));
}

}  // namespace

void export_key(DataCall& call) {
  const std::vector<Bytes> content = content_of(call);
  content.empty() ? call.reply.null() : call.reply.bulks(content);
}

void import_key(DataCall& call) {
  const std::int64_t expires_at_ms = integer_argument(call.arguments[3]);
  const BytesView name = call.arguments[4];
  ArgumentViews arguments{name, call.arguments[1]};
  arguments.insert(arguments.end(), call.from(5).begin(), call.from(5).end());
  const bool is_known =
      name == "set" || name == "sadd" || name == "hset" || name == "rpush" || name == "zadd";
  if (name != "stream" && (!is_known || !find_command(name)->accepts(arguments.size())))
    throw CommandError(kSyntaxError);
  if (call.arguments[2] != "1" && call.key().exists()) return call.reply.integer(0);
  call.key().apply({StepKind::clear});
  if (is_known) {
    RespWriter ignored;
    DataCall inner{*find_command(name), arguments,   call.partition, ignored,
                   call.seed,           call.context};
    inner.command.code.on_partition(inner);
  } else {
    import_stream(call, call.from(5));
  }
  if (expires_at_ms != 0) call.key().apply({.kind = StepKind::expire_at, .number = expires_at_ms});
  call.reply.integer(1);
}

void delete_exported(DataCall& call) {
  const bool is_same = std::ranges::equal(content_of(call), call.from(2));
  if (is_same) call.key().apply({StepKind::clear});
  call.reply.integer(is_same ? 1 : 0);
}

}  // namespace dynakv::resp
