#include "dynakv/node/resp/execution/interpreter.h"

#include <algorithm>
#include <exception>
#include <string>
#include <utility>

#include "dynakv/adapters/system/system_clock.h"
#include "dynakv/adapters/system/system_fiber.h"
#include "dynakv/base/byte_io.h"
#include "dynakv/node/frontend/request_failed.h"
#include "dynakv/node/resp/connection/resp_parser.h"
#include "dynakv/node/resp/execution/program_runner.h"

namespace dynakv::resp {
namespace {

class CommandInterpreter final : public Interpreter {
 public:
  /// Null: each thread has a runtime of its own.
  explicit CommandInterpreter(std::unique_ptr<Runtime> runtime) : runtime_(std::move(runtime)) {}

  Result<OperationResult> run(BytesView operation, Partition& partition,
                              const OperationTerms& terms) const override {
    CallContext context{runtime(), nullptr, terms.allows_scripts};
    return guarded(context, [&]() -> OperationResult {
      try {
        return {run_command(operation, partition, terms, context)};
      } catch (const CommandError& error) {
        return {static_cast<char>(ResultStatus::error) + Bytes(error.what()), true};
      }
    });
  }

  Result<OperationResult> run_program(BytesView operation, strong::KeyTable& table,
                                      const OperationTerms& terms) const override {
    CallContext context{runtime(), &table, terms.allows_scripts};
    context.is_read_only = terms.is_read_only;
    context.has_waited = terms.is_resumed;
    return guarded(context, [&]() -> OperationResult {
      const ProgramResult result =
          resp::run_program(decode_program(operation), context, terms.reply_bytes_max);
      return {encode_program_result(result), false, std::move(context.awaited_keys)};
    });
  }

  std::unique_ptr<Fiber> make_fiber() const override { return make_system_fiber(); }

 private:
  template <typename Run>
  static Result<OperationResult> guarded(const CallContext& context, const Run& run) {
    Result<OperationResult> result;
    try {
      result = run();
      result->script_time = context.script_time;
    } catch (const RequestFailed& failed) {
      result = fail(failed.error);
    } catch (const std::exception& thrown) {
      result = fail(ErrorCode::internal, std::string("a command has failed: ") + thrown.what());
    }
    return result;
  }

  static Bytes run_command(BytesView operation, Partition& partition, const OperationTerms& terms,
                           CallContext& context) {
    ByteReader in(operation);
    RespWriter reply;
    reply.bytes_max = terms.reply_bytes_max;
    reply.is_resp3 = in.fixed<std::uint8_t>() != 0;
    const auto seed = in.fixed<std::uint64_t>();
    ArgumentViews arguments(std::min(in.count(1), kRespArgumentCountMax));
    for (BytesView& argument : arguments) argument = in.string();
    if (!in.finished() || arguments.empty()) {
      throw RequestFailed(ErrorCode::invalid_argument, "the operation is malformed");
    }
    const Command* command = find_operation(arguments);
    if (command == nullptr) {
      throw RequestFailed(ErrorCode::version_mismatch, "this node does not know the operation");
    }
    const ArgumentViews keys = command->keys_in(arguments);
    if (keys.size() != 1 || !partition.contains(keys.front())) {
      throw RequestFailed(ErrorCode::invalid_argument,
                          "an operation may use only the key of its request");
    }
    const bool is_found = partition.type(keys.front()) != DataType::none;
    reply.bytes.push_back(static_cast<char>(is_found ? ResultStatus::done : ResultStatus::missed));
    DataCall call{*command, arguments, partition, reply, seed, &context};
    call.run();
    if (context.publications.empty()) return std::move(reply.bytes);
    Bytes result(1, static_cast<char>(ResultStatus::published));
    ByteWriter out(result);
    write_publications(context.publications, out);
    return result.append(reply.bytes, 1);
  }

  Runtime& runtime() const {
    if (runtime_) return *runtime_;
    thread_local Runtime of_thread(seconds(2));
    return of_thread;
  }

  std::unique_ptr<Runtime> runtime_;
};

}  // namespace

Bytes encode_command(std::span<const BytesView> arguments, bool is_resp3, std::uint64_t seed) {
  constexpr std::size_t kLengthBytes = 4;
  std::size_t size = 1 + sizeof(seed) + kLengthBytes;
  for (const BytesView argument : arguments) size += kLengthBytes + argument.size();
  Bytes operation;
  operation.reserve(size);
  ByteWriter out(operation);
  out.fixed(static_cast<std::uint8_t>(is_resp3));
  out.fixed(seed);
  out.varint(arguments.size());
  for (const BytesView argument : arguments) out.string(argument);
  return operation;
}

std::unique_ptr<Interpreter> make_interpreter(Duration script_timeout) {
  auto runtime = std::make_unique<Runtime>(script_timeout);
  runtime->clock = system_now;
  runtime->time.wall_microseconds = system_wall_microseconds;
  return std::make_unique<CommandInterpreter>(std::move(runtime));
}

const Interpreter& command_interpreter() {
  static const CommandInterpreter kInterpreter(nullptr);
  return kInterpreter;
}

}  // namespace dynakv::resp
