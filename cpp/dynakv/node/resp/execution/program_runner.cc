#include "dynakv/node/resp/execution/program_runner.h"

#include <string>
#include <utility>

#include "dynakv/base/hash.h"
#include "dynakv/protocol/strong/canary.h"

namespace dynakv::resp {
namespace {

/// A sequence ends at one of these, so that it neither holds up other clients nor leaves a large
/// receipt.
constexpr std::size_t kSequenceWriteCount = 4096;
constexpr std::size_t kSequenceReceiptBytes = std::size_t{64} << 10;
constexpr std::size_t kSequenceReplyBytes = std::size_t{1} << 20;
constexpr Duration kSequenceScriptTime = milliseconds(5);

/// Where a command began.
class Savepoint {
 public:
  explicit Savepoint(CallContext& context)
      : context_(context),
        write_count_(context.table != nullptr ? context.table->records().savepoint() : 0),
        publication_count_(context.publications.size()) {}

  void roll_back() const {
    if (context_.table != nullptr) context_.table->roll_back(write_count_);
    context_.publications.resize(publication_count_);
    context_.awaited_keys.clear();
  }

 private:
  CallContext& context_;
  std::size_t write_count_;
  std::size_t publication_count_;
};

class ProgramRunner {
 public:
  ProgramRunner(const Program& program, CallContext& context, std::size_t reply_bytes_max)
      : program_(program), context_(context), reply_bytes_max_(reply_bytes_max) {}

  ProgramResult run() {
    for (const auto& [key, version] : program_.watches) {
      if (table_.version(key).differs_from(version) &&
          !canary(strong::StrongCanary::watch_is_ignored)) {
        return {ProgramStatus::conflict};
      }
    }
    context_.may_wait = program_.mode == ProgramMode::blocking;
    for (const ArgumentViews& arguments : program_.commands) {
      if (program_.mode != ProgramMode::sequence) {
        run_command(arguments);
      } else if (!run_in_sequence(arguments)) {
        break;
      }
    }
    if (!context_.awaited_keys.empty()) result_.status = ProgramStatus::waiting;
    result_.publications = std::move(context_.publications);
    return std::move(result_);
  }

 private:
  void run_command(const ArgumentViews& arguments) {
    const Command* command = find_operation(arguments);
    if (command == nullptr) {
      throw RequestFailed(ErrorCode::version_mismatch, "the database's proposer does not know '" +
                                                           printable(arguments[0]) + "'");
    }
    if (context_.is_read_only && command->has(kWrite)) {
      throw RequestFailed(ErrorCode::invalid_argument, "a read-only request cannot write");
    }
    if (command->has(kRead) && command->keys.first == 1) {
      ++(table_.type(arguments[1]) != DataType::none ? result_.lookups.hits
                                                     : result_.lookups.misses);
    }
    RespWriter reply;
    reply.is_resp3 = program_.is_resp3;
    reply.bytes_max = reply_bytes_max_;
    reply.other_bytes = reply_bytes_;
    DataCall call{
        *command, arguments, table_, reply, hash64_of_pair(program_.seed, result_.replies.size()),
        &context_};
    run_or_undo(call);
    reply_bytes_ += reply.bytes.size();
    result_.replies.push_back(std::move(reply.bytes));
  }

  /// Returns whether another may follow.
  bool run_in_sequence(const ArgumentViews& arguments) {
    const Savepoint start(context_);
    const bool is_first = result_.replies.empty();
    try {
      run_command(arguments);
    } catch (const RequestFailed&) {
      // The limits may have been used up by the commands before it.
      if (is_first) throw;
      start.roll_back();
      return false;
    }
    const std::size_t write_count = table_.records().savepoint();
    const std::size_t bytes_max = write_count > 0 ? kSequenceReceiptBytes : kSequenceReplyBytes;
    if (!is_first && reply_bytes_ > 2 * bytes_max) {
      start.roll_back();
      result_.replies.pop_back();
      return false;
    }
    // As in Redis, a waiter comes before the next command.
    return !table_.records().has_woken_waiter() && reply_bytes_ < bytes_max &&
           write_count < kSequenceWriteCount && context_.script_time < kSequenceScriptTime;
  }

  const Program& program_;
  CallContext& context_;
  strong::KeyTable& table_ = *context_.table;
  const std::size_t reply_bytes_max_;
  std::size_t reply_bytes_ = 0;
  ProgramResult result_;
};

}  // namespace

void run_or_undo(DataCall& call) {
  CallContext& context = *call.context;
  const Savepoint start(context);
  const std::size_t reply_start = call.reply.bytes.size();
  std::string error;
  try {
    call.run();
    return;
  } catch (const CommandError& failed) {
    error = failed.what();
  } catch (const RequestFailed& failed) {
    if (failed.error.code == ErrorCode::value_too_large) throw;
    error = error_text(failed, call.command.group);
  }
  // The error may then come from what it could not read.
  call.check_limits();
  start.roll_back();
  call.reply.bytes.resize(reply_start);
  call.reply.error(error);
}

ProgramResult run_program(const Program& program, CallContext& context,
                          std::size_t reply_bytes_max) {
  return ProgramRunner(program, context, reply_bytes_max).run();
}

}  // namespace dynakv::resp
