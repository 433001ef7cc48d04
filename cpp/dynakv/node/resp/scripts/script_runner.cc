// Runs a script where its keys are. Only its writes are replicated, so it need not be
// deterministic.
#include <algorithm>
#include <string>
#include <utility>

#include "dynakv/adapters/openssl/openssl_digest.h"
#include "dynakv/node/resp/connection/resp_parser.h"
#include "dynakv/node/resp/execution/program_runner.h"
#include "dynakv/node/resp/scripts/script_header.h"

namespace dynakv::resp {
namespace {

/// Of all messages that one operation publishes, which its receipt holds. It leaves room for a
/// value of the default limit.
constexpr std::size_t kPublicationBytesMax = std::size_t{12} << 20;

/// Adds the time for which a script runs to the context's script time, and makes the script's
/// commands obey its limit.
class ScriptTimer final : public ScriptClock {
 public:
  explicit ScriptTimer(CallContext& context) : context_(context), start_(now()) {}
  ~ScriptTimer() override {
    add_time();
    if (context_.table != nullptr) context_.table->records().set_clock(nullptr);
  }
  ScriptTimer(const ScriptTimer&) = delete;
  ScriptTimer& operator=(const ScriptTimer&) = delete;

  void follow(ScriptClock& limit) {
    limit_ = &limit;
    if (context_.table != nullptr) context_.table->records().set_clock(this);
  }
  bool is_exhausted() override { return limit_->is_exhausted(); }
  void pause() override {
    add_time();
    limit_->pause();
  }
  void resume() override {
    start_ = now();
    limit_->resume();
  }
  std::size_t script_bytes() const override { return limit_->script_bytes(); }

 private:
  Instant now() const {
    return context_.runtime.clock != nullptr ? context_.runtime.clock().steady : Instant{};
  }
  void add_time() { context_.script_time = context_.script_time + (now() - start_); }

  CallContext& context_;
  Instant start_;
  ScriptClock* limit_ = nullptr;
};

class CommandHost final : public ScriptHost {
 public:
  CommandHost(DataCall& script, std::span<const BytesView> keys, bool is_read_only)
      : script_(script), keys_(keys), is_read_only_(is_read_only), random_(script.seed) {
    script_.context->is_in_script = true;
  }
  ~CommandHost() override { script_.context->is_in_script = false; }
  CommandHost(const CommandHost&) = delete;
  CommandHost& operator=(const CommandHost&) = delete;

  Bytes call(std::span<const BytesView> arguments, bool is_resp3) override {
    RespWriter reply;
    reply.is_resp3 = is_resp3;
    reply.bytes_max = kScriptBytesMax;
    const Command* command = find_command(arguments.front());
    if (const char* refusal = refusal_of(command, arguments)) {
      const BytesView reason = command == nullptr ? refusal_reason(arguments.front()) : BytesView();
      reply.error(reason.empty() ? Bytes(refusal) : Bytes(refusal).append(": ").append(reason));
      return std::move(reply.bytes);
    }
    if (script_.table_if_any() == nullptr) require_one_key(*command, arguments);
    DataCall inner{*command, arguments, script_.partition, reply, random_.next(), script_.context};
    try {
      run_or_undo(inner);
    } catch (const RequestFailed&) {
      if (!timer_.is_exhausted()) throw;
      // The engine ends the script, and reports its limit.
      return "-ERR the script has exceeded a limit\r\n";
    }
    return std::move(reply.bytes);
  }

  Bytes sha1(BytesView text) const override { return sha1_hex(text); }
  void begin(ScriptClock& clock) override { timer_.follow(clock); }
  void offer_pause() override {
    const CallContext& context = *script_.context;
    // A simulation must not depend on real time.
    if (context.table != nullptr && context.runtime.clock != nullptr) {
      context.table->records().suspend();
    }
  }

 private:
  const char* refusal_of(const Command* command, std::span<const BytesView> arguments) const {
    if (command == nullptr) return "ERR Unknown Redis command called from script";
    if (!command->accepts(arguments.size())) {
      return "ERR Wrong number of args calling Redis command from script";
    }
    if (command->has(kNoScript) || command->code.on_partition == nullptr) {
      return "ERR This Redis command is not allowed from script";
    }
    const std::size_t bytes_max = std::max(script_.partition.value_bytes_max(), kRespLineBytesMax);
    if (std::ranges::any_of(arguments, [=](BytesView each) { return each.size() > bytes_max; })) {
      return "ERR an argument is longer than value_bytes_max";
    }
    if (is_read_only_ && (command->has(kWrite) || command->has(kPublishes))) {
      return "ERR Write commands are not allowed from read-only scripts.";
    }
    return nullptr;
  }

  /// It ends the script, which may have written with the expectation that this command works.
  void require_one_key(const Command& command, std::span<const BytesView> arguments) const {
    if (command.has(kStrongOnly) || (command.uses_data() && !command.has_keys())) {
      throw needs_strong_error("a script that calls '" + std::string(command.name) + "'");
    }
    for (const BytesView key : command.keys_in(arguments)) {
      if (keys_.empty() || key != keys_.front()) {
        throw needs_strong_error("a script that uses other keys than KEYS[1]");
      }
    }
  }

  DataCall& script_;
  const std::span<const BytesView> keys_;
  const bool is_read_only_;
  Random random_;
  ScriptTimer timer_{*script_.context};
};

}  // namespace

void eval(DataCall& call) {
  if (call.context == nullptr || !call.context->allows_scripts ||
      call.arguments[1].size() < kScriptDigestBytes) {
    throw RequestFailed(ErrorCode::invalid_argument, "the request may not run this script");
  }
  CallContext& context = *call.context;
  Runtime& runtime = context.runtime;
  if (runtime.script_timeout == Duration{}) throw CommandError(kScriptsAreOff);
  const Duration timeout = context.table != nullptr && context.table->records().can_suspend()
                               ? runtime.script_timeout
                               : runtime.blocking_script_timeout();
  // The scripts of a transaction share the limit.
  if (context.script_time >= timeout) {
    throw RequestFailed(
        ErrorCode::value_too_large,
        "the scripts of the transaction together exceed script_timeout; nothing was changed");
  }
  const std::size_t key_count = script_key_count(call.arguments[2], call.from(3).size());
  const ScriptHeader header(call.arguments[1].substr(kScriptDigestBytes));
  const bool is_read_only = !call.command.has(kWrite);
  if (is_read_only && header.is_present && !header.forbids_writes) {
    throw CommandError("ERR Can not execute a script with write flag using *_ro command.");
  }
  const ScriptCall script{header.body, call.arguments[1].substr(0, kScriptDigestBytes),
                          call.from(3).first(key_count), call.from(3 + key_count),
                          call.reply.is_resp3};
  CommandHost host(call, script.keys, is_read_only || header.forbids_writes);
  const ScriptResult result =
      runtime.lua.run(script, host, {timeout, kScriptBytesMax, kScriptBytesMax});
  if (result.is_aborted) throw CommandError(result.reply.substr(1, result.reply.size() - 3));
  call.reply.append(result.reply);
}

void ping_in_script(DataCall& call) {
  if (call.arguments.size() > 2) throw arity_error(call.command.name);
  call.arguments.size() == 2 ? call.reply.bulk(call.arguments[1]) : call.reply.status("PONG");
}

void echo_in_script(DataCall& call) { call.reply.bulk(call.arguments[1]); }

void time_in_script(DataCall& call) {
  if (call.context == nullptr) throw CommandError(kSyntaxError);
  call.context->runtime.time.write(call.wall(), call.reply);
}

void publish_in_script(DataCall& call) {
  if (call.context == nullptr || !call.context->is_in_script) throw CommandError(kSyntaxError);
  if (call.arguments[1] == kSwitchChannel)
    throw CommandError("NOPERM scripts cannot name a master");
  CallContext& context = *call.context;
  context.publication_bytes +=
      2 * kBytesOverhead + call.arguments[1].size() + call.arguments[2].size();
  if (context.publication_bytes > kPublicationBytesMax) {
    throw RequestFailed(ErrorCode::value_too_large,
                        "a script can publish 12 MiB; nothing was changed");
  }
  context.publications.push_back({call.command.has(kOfShardChannels),
                                  Bytes(channel_argument(call.arguments[1])),
                                  Bytes(call.arguments[2])});
  // The messages leave after the script, so their receivers are not known yet.
  call.reply.integer(0);
}

}  // namespace dynakv::resp
