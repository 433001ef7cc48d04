#include "dynakv/adapters/lua/lua_interpreter.h"

#include <string>
#include <utility>

#include "dynakv/adapters/lua/lua_libraries.h"
#include "dynakv/adapters/lua/lua_resp.h"
#include "dynakv/adapters/lua/lua_sandbox.h"
#include "dynakv/adapters/lua/lua_support.h"

namespace dynakv::lua {
namespace {

// These stay at the bottom of the stack.
constexpr int kGlobalsSlot = 1;
constexpr int kErrorHandlerSlot = 2;

constexpr std::size_t kRetainedBytesMax = std::size_t{8} << 20;
constexpr std::size_t kGarbageBytesMin = std::size_t{64} << 10;

/// Records where the error was raised, and replaces it with the text of the reply.
int handle_script_error(lua_State* state) {
  lua_Debug frame{};
  for (int level = 1; lua_getstack(state, level, &frame) != 0; ++level) {
    lua_getinfo(state, "Sl", &frame);
    if (BytesView(frame.what) == "C") continue;
    session_of(state).error_position =
        Bytes(frame.source) + ':' + std::to_string(frame.currentline);
    break;
  }
  if (lua_istable(state, 1)) {
    push_raw_field(state, 1, "err");
    if (lua_isstring(state, -1) == 0) push_bytes(state, "ERR unknown error");
    return 1;
  }
  push_bytes(state, "ERR ");
  lua_pushvalue(state, lua_upvalueindex(1));  // tostring()
  lua_pushvalue(state, 1);
  lua_call(state, 1, 1);
  lua_concat(state, 2);
  return 1;
}

void set_global_array(lua_State* state, BytesView name, std::span<const BytesView> values) {
  push_bytes(state, name);
  lua_createtable(state, static_cast<int>(values.size()), 0);
  int index = 0;
  for (const BytesView value : values) {
    if (++index % 16 == 0) Budget::of(state).check();
    push_bytes(state, value);
    lua_rawseti(state, -2, index);
  }
  lua_rawset(state, kGlobalsSlot);
}

void clear_arguments(lua_State* state) {
  for (const char* name : {"KEYS", "ARGV"}) {
    lua_pushboolean(state, 0);
    lua_setfield(state, kGlobalsSlot, name);
  }
}

}  // namespace

Interpreter::Interpreter() : state_(context_.new_state(), lua_close) {
  lua_State* state = state_.get();
  open_sandbox(state);
  lua_replace(state, LUA_GLOBALSINDEX);
  lua_getfield(state, kGlobalsSlot, "tostring");
  lua_pushcclosure(state, guarded<handle_script_error>, 1);
  live_bytes_ = context_.used_bytes();
}

std::optional<Bytes> Interpreter::check(BytesView source, const ScriptLimits& limits) {
  context_.start(state_.get(), limits);
  std::optional<Bytes> error = push_script(source);
  finish();
  return error;
}

ScriptResult Interpreter::run(const ScriptCall& call, ScriptHost& host, const ScriptLimits& limits,
                              std::uint64_t random_seed) {
  lua_State* state = state_.get();
  context_.session = {
      .host = &host, .argument_bytes_max = limits.memory_bytes, .random_state = random_seed};
  context_.start(state, limits, &host);
  host.begin(context_);
  ScriptResult result;
  if (const std::optional<Bytes> error = push_script(call.source)) {
    result.reply = encode_error(*error);
  } else {
    set_global_array(state, "KEYS", call.keys);
    set_global_array(state, "ARGV", call.arguments);
    const int status = lua_pcall(state, 0, 1, kErrorHandlerSlot);
    context_.check();
    if (status == 0) {
      result.reply = encode_reply(state, {.is_resp3 = call.is_resp3,
                                          .has_booleans = context_.session.is_resp3,
                                          .bytes_max = limits.reply_bytes});
    } else {
      if (status != LUA_ERRRUN) push_bytes(state, "ERR error in error handling");
      result = describe_failure(call.sha1, limits);
    }
  }
  finish();
  return result;
}

bool Interpreter::is_full() const { return live_bytes_ + source_bytes_ > kRetainedBytesMax; }

std::optional<Bytes> Interpreter::push_script(BytesView source) {
  lua_State* state = state_.get();
  if (const auto cached = scripts_.find(source); cached != scripts_.end()) {
    lua_rawgeti(state, LUA_REGISTRYINDEX, cached->second);
    return std::nullopt;
  }
  if (!compile(state, source, "@user_script")) {
    return Bytes("ERR Error compiling script (new function): ").append(to_bytes(state, -1));
  }
  lua_pushvalue(state, -1);
  scripts_.emplace(source, luaL_ref(state, LUA_REGISTRYINDEX));
  source_bytes_ += source.size();
  return std::nullopt;
}

ScriptResult Interpreter::describe_failure(BytesView sha1, const ScriptLimits& limits) {
  const Session& session = context_.session;
  Bytes text(up_to_nul(to_bytes(state_.get(), -1)));
  // A violation that the script has caught does not turn a later error into an abort.
  const bool is_violation = !session.violation.empty() && text.ends_with(session.violation);
  if (!session.error_position.empty()) {
    text.append(" script: ")
        .append(sha1)
        .append(", on ")
        .append(session.error_position)
        .append(".");
  }
  Bytes reply = encode_error(text);
  if (reply.size() > limits.reply_bytes) context_.abort(AbortReason::reply_size);
  return {.reply = std::move(reply), .is_aborted = is_violation};
}

void Interpreter::finish() {
  lua_State* state = state_.get();
  context_.stop();
  release(context_.session.error_position);
  lua_settop(state, kErrorHandlerSlot);
  clear_arguments(state);
  // The cost of a collection is proportional to the garbage that it frees.
  if (context_.used_bytes() > 2 * live_bytes_ + kGarbageBytesMin) {
    lua_gc(state, LUA_GCCOLLECT, 0);
    live_bytes_ = context_.used_bytes();
  }
}

}  // namespace dynakv::lua
