// The log of a node: lines for its operator, on standard error. The only user of spdlog.
#pragma once

#include <memory>
#include <string>

#include "dynakv/node/support/node_options.h"

namespace dynakv {

class Log {
 public:
  /// `name` stands in every line.
  Log(LogLevel level, LogFormat format, const std::string& name);
  ~Log();
  Log(const Log&) = delete;
  Log& operator=(const Log&) = delete;

  /// Ask before building an expensive text.
  bool is_on(LogLevel level) const { return level >= level_ && level_ != LogLevel::off; }
  /// Never blocks. If too many lines wait for their reader, it drops them, and says so later.
  void write(LogLevel level, const std::string& text) const;
  /// See LogWriter::flush().
  void flush() const;

 private:
  struct Sink;
  LogLevel level_;
  LogFormat format_;
  std::unique_ptr<Sink> sink_;
};

}  // namespace dynakv
