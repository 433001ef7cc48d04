// Replies, commands and errors. The expected texts are those of Redis 7.0.15.
#include "tests/cpp/adapters/lua/lua_fixture.h"

namespace dynakv {
namespace {

using LuaScripts = LuaFixture;

#ifdef DYNAKV_WITHOUT_LUA
TEST(LuaDisabled, SaysSo) {
  EXPECT_EQ(LuaEngine().check("return 1", {}),
            "ERR scripts are not available: this server was built without Lua; run it on Linux, or "
            "in a container");
}
#endif

TEST_F(LuaScripts, ValuesBecomeResp2) {
  keys = {"k"};
  values = {"a", "b"};
  expect_replies({
      {"return {KEYS[1], #ARGV, -2.9, true, false, nil, 1}",
       "*5\r\n$1\r\nk\r\n:2\r\n:-2\r\n:1\r\n$-1"},
      {"return {ok = 'a\\nb'}", "+a b"},
      {"return {err = 'MY a\\r\\n'}", "-MY a"},
      {"return {double = 0.5}", "$3\r\n0.5"},
      {"return {map = {a = 1}}", "*2\r\n$1\r\na\r\n:1"},
      {"return redis.error_reply('word')", "-ERR word"},
      {"return redis.status_reply(redis.sha1hex('a'))", "+sha1 of a"},
      {"return setmetatable({}, {__index = error})", "*0"},
      {"redis.setresp(3) return false", ":0"},
      {"return _G", "*0"},
  });
}

TEST_F(LuaScripts, Resp3RepliesSurviveTheRoundTrip) {
  for (const char* reply : {"%1\r\n:1\r\n~1\r\n$1\r\na", ",-inf", "(123", "=6\r\ntxt:hi", "#f", "_",
                            "*2\r\n+OK\r\n-MY error"}) {
    command_reply = Bytes(reply) + "\r\n";
    expect_replies({{"redis.setresp(3) return redis.call('x')", reply}}, true);
  }
  command_reply = "|1\r\n+a\r\n+b\r\n:7\r\n";
  expect_replies({{"return redis.call('x')", ":7"}});
}

TEST_F(LuaScripts, NumbersKeepTheirPrecisionAsArguments) {
  run("redis.call('set', 2^53 - 1, 0.1, 1e17, 0) redis.setresp(3) redis.pcall('get')");
  run("redis.call('get')");
  EXPECT_EQ(commands, "set 9007199254740991 0.10000000000000001 1e+17 0 (2);get (3);get (2);");
}

TEST_F(LuaScripts, ErrorsNameTheScriptAndLine) {
  command_reply = "-WRONGTYPE no\r\n";
  expect_replies({
      {"\nredis.call('x')", "-WRONGTYPE no script: SHA, on @user_script:2."},
      {"return redis.pcall('x')", "-WRONGTYPE no"},
      {"return {ok = select(2, pcall(redis.call, 'x'))}", "+WRONGTYPE no"},
      {"error('a')", "-ERR user_script:1: a script: SHA, on @user_script:1."},
      {"error()", "-ERR nil script: SHA, on @user_script:1."},
      {"error({})", "-ERR unknown error script: SHA, on @user_script:1."},
      {"return redis.pcall('x', {})",
       "-ERR Lua redis lib command arguments must be strings or integers"},
  });
}

TEST_F(LuaScripts, CheckCompilesWithoutRunning) {
  EXPECT_EQ(engine.check("error('a')", limits), std::nullopt);
  EXPECT_EQ(
      engine.check("return 1 +", limits),
      "ERR Error compiling script (new function): user_script:1: unexpected symbol near '<eof>'");
  expect_errors(false, "Error compiling script", {"x x", "\x1bLuaQ"});
}

TEST_F(LuaScripts, AnExceptionOfTheHostPassesEveryProtectedCall) {
  on_call = [] { throw 7; };
  for (const char* source :
       {"pcall(redis.pcall, 'x') redis.call('y')",
        "xpcall(function() redis.call('x') end, function() redis.call('y') end)",
        "coroutine.resume(coroutine.create(function() redis.call('x') end))",
        "load(function() redis.call('x') end) redis.call('y')"}) {
    commands.clear();
    EXPECT_THROW(run(source), int) << source;
    EXPECT_EQ(commands, "x (2);");
  }
  on_call = nullptr;
  command_reply = "$5\r\na\r\n";
  EXPECT_THROW(run("pcall(redis.call, 'x')"), std::logic_error);
  expect_replies({{"return 1", ":1"}});
}

TEST_F(LuaScripts, ScriptsRunAfterTheCacheOverflows) {
  for (int i = 0; i < 30; ++i) {
    const Bytes number = std::to_string(i % 20);
    EXPECT_EQ(run("return " + number + Bytes(500'000, ' ')).reply, ":" + number + "\r\n");
  }
}

}  // namespace
}  // namespace dynakv
