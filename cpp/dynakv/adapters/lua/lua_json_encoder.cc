// Lua values to JSON.
#include <algorithm>
#include <climits>
#include <cmath>
#include <string>

#include "dynakv/adapters/lua/lua_json.h"
#include "dynakv/adapters/lua/lua_support.h"
#include "dynakv/base/text.h"

namespace dynakv::lua {
namespace {

/// Its functions encode the value on top of the stack, and leave it there.
class JsonEncoder {
 public:
  JsonEncoder(lua_State* state, const JsonOptions& options)
      : state_(state), options_(options), out_(state) {}

  void encode() {
    add_value(1);
    out_.push();
  }

 private:
  [[noreturn]] void refuse(int index, BytesView reason) {
    fail(state_, Bytes("Cannot serialise ")
                     .append(luaL_typename(state_, index))
                     .append(": ")
                     .append(reason));
  }

  void add_value(int depth) {
    Budget::of(state_).check();
    switch (lua_type(state_, -1)) {
      case LUA_TSTRING:
        return add_string(to_bytes(state_, -1));
      case LUA_TNUMBER:
        return add_number(-1);
      case LUA_TBOOLEAN:
        return out_.add(lua_toboolean(state_, -1) != 0 ? "true" : "false");
      case LUA_TTABLE:
        return add_table(depth);
      case LUA_TNIL:
      case LUA_TLIGHTUSERDATA:
        return out_.add("null");
      default:
        refuse(-1, "type not supported");
    }
  }

  void add_number(int index) {
    const double number = lua_tonumber(state_, index);
    if (!std::isfinite(number)) {
      if (options_.encode_invalid_numbers == 0) refuse(index, "must not be NaN or Inf");
      if (options_.encode_invalid_numbers == 2) return out_.add("null");
      if (std::isnan(number)) return out_.add("nan");
    }
    out_.add(NumberText(number, options_.number_precision).view());
  }

  void add_string(BytesView text) {
    constexpr BytesView kEscaped = "\"\\/\b\f\n\r\t";
    constexpr BytesView kLetters = "\"\\/bfnrt";
    out_.add('"');
    std::size_t copied = 0;
    for (std::size_t i = 0; i < text.size(); ++i) {
      const auto byte = static_cast<unsigned char>(text[i]);
      if (byte >= ' ' && byte != 0x7f && byte != '"' && byte != '\\' && byte != '/') continue;
      out_.add(text.substr(copied, i - copied));
      copied = i + 1;
      if (const std::size_t known = kEscaped.find(text[i]); known != BytesView::npos) {
        out_.add('\\');
        out_.add(kLetters[known]);
      } else {
        out_.add("\\u00");
        out_.add(to_hex(text.substr(i, 1)));
      }
    }
    out_.add(text.substr(copied));
    out_.add('"');
  }

  /// 0 if the table is to be an object.
  int array_length() {
    double length = 0;
    double count = 0;
    for (lua_pushnil(state_); lua_next(state_, -2) != 0; ++count) {
      lua_pop(state_, 1);
      const double key = lua_type(state_, -1) == LUA_TNUMBER ? lua_tonumber(state_, -1) : 0;
      if (key < 1 || key != std::floor(key)) {
        lua_pop(state_, 1);
        return 0;
      }
      length = std::max(length, key);
    }
    if (length >= INT_MAX) return 0;
    if (options_.sparse_ratio > 0 && length > count * options_.sparse_ratio &&
        length > options_.sparse_safe) {
      if (options_.sparse_convert == 0) refuse(-1, "excessively sparse array");
      return 0;
    }
    return static_cast<int>(length);
  }

  void add_table(int depth) {
    if (depth > std::min(options_.encode_max_depth, kNestingMax) ||
        lua_checkstack(state_, 5) == 0) {
      fail(state_, "Cannot serialise, excessive nesting (" + std::to_string(depth) + ")");
    }
    const int length = array_length();
    if (length == 0) return add_object(depth);
    for (int i = 1; i <= length; ++i) {
      out_.add(i == 1 ? '[' : ',');
      lua_rawgeti(state_, -1, i);
      add_value(depth + 1);
      lua_pop(state_, 1);
    }
    out_.add(']');
  }

  void add_object(int depth) {
    out_.add('{');
    lua_pushnil(state_);
    for (bool is_first = true; lua_next(state_, -2) != 0; is_first = false) {
      if (!is_first) out_.add(',');
      if (lua_type(state_, -2) == LUA_TSTRING) {
        add_string(to_bytes(state_, -2));
      } else if (lua_type(state_, -2) == LUA_TNUMBER) {
        out_.add('"');
        add_number(-2);
        out_.add('"');
      } else {
        refuse(-2, "table key must be a number or string");
      }
      out_.add(':');
      add_value(depth + 1);
      lua_pop(state_, 1);
    }
    out_.add('}');
  }

  lua_State* state_;
  const JsonOptions& options_;
  Buffer out_;
};

}  // namespace

void encode_json(lua_State* state, const JsonOptions& options) {
  JsonEncoder(state, options).encode();
}

}  // namespace dynakv::lua
