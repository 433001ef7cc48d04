#include "dynakv/node/support/log.h"

#include <spdlog/logger.h>
#include <spdlog/sinks/base_sink.h>

#include <mutex>

#include "dynakv/adapters/system/os.h"
#include "dynakv/node/support/json_text.h"
#include "dynakv/node/support/log_writer.h"

namespace dynakv {
namespace {

constexpr char kTextLine[] = "%Y-%m-%dT%H:%M:%S.%e %L [%n] %v";
/// The name and the message bring their quotes.
constexpr char kJsonLine[] =
    R"({"time":"%Y-%m-%dT%H:%M:%S.%e%z","level":"%l","node":%n,"message":%v})";

class QueuedSink final : public spdlog::sinks::base_sink<std::mutex> {
 public:
  explicit QueuedSink(LogFormat format) : format_(format) {}

 private:
  void sink_it_(const spdlog::details::log_msg& message) override {
    if (dropped_count_ != 0) {
      std::string text = std::to_string(dropped_count_) +
                         " log lines were dropped, because the log was not being read";
      if (format_ == LogFormat::json) text = json_text(text);
      if (add({message.logger_name, spdlog::level::warn, text})) dropped_count_ = 0;
    }
    if (dropped_count_ != 0 || !add(message)) ++dropped_count_;
  }
  void flush_() override { writer_.flush(); }

  bool add(const spdlog::details::log_msg& message) {
    spdlog::memory_buf_t line;
    formatter_->format(message, line);
    return writer_.add({line.data(), line.size()});
  }

  LogFormat format_;
  LogWriter writer_{os::kStandardError};
  std::size_t dropped_count_ = 0;
};

}  // namespace

struct Log::Sink {
  Sink(LogFormat format, const std::string& name)
      : logger(format == LogFormat::json ? json_text(name) : name,
               std::make_shared<QueuedSink>(format)) {
    logger.set_pattern(format == LogFormat::json ? kJsonLine : kTextLine);
  }
  spdlog::logger logger;
};

Log::Log(LogLevel level, LogFormat format, const std::string& name)
    : level_(level), format_(format) {
  if (level == LogLevel::off) return;
  sink_ = std::make_unique<Sink>(format, name);
  sink_->logger.set_level(static_cast<spdlog::level::level_enum>(level));
}

Log::~Log() = default;

void Log::flush() const {
  if (sink_ != nullptr) sink_->logger.flush();
}

void Log::write(LogLevel level, const std::string& text) const {
  if (!is_on(level)) return;
  sink_->logger.log(static_cast<spdlog::level::level_enum>(level), "{}",
                    format_ == LogFormat::json ? json_text(text) : text);
}

}  // namespace dynakv
