// The engine of a build with -DDYNAKV_LUA=OFF, which compiles no other source of this folder.
#include "dynakv/adapters/lua/lua_engine.h"

#ifdef DYNAKV_WITHOUT_LUA

namespace dynakv {

struct LuaEngine::Impl {};

LuaEngine::LuaEngine() = default;
LuaEngine::~LuaEngine() = default;

std::optional<Bytes> LuaEngine::check(BytesView /*source*/, const ScriptLimits& /*limits*/) {
  return "ERR scripts are not available: this server was built without Lua; run it on Linux, or in "
         "a container";
}

ScriptResult LuaEngine::run(const ScriptCall& call, ScriptHost& /*host*/,
                            const ScriptLimits& limits) {
  return {.reply = '-' + *check(call.source, limits) + "\r\n", .is_aborted = true};
}

}  // namespace dynakv

#endif
