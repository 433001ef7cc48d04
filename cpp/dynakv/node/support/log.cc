#include "dynakv/node/support/log.h"

#include <spdlog/logger.h>
#include <spdlog/sinks/stdout_sinks.h>

#include "dynakv/node/support/json_text.h"

namespace dynakv {
namespace {

constexpr char kTextLine[] = "%Y-%m-%dT%H:%M:%S.%e %L [%n] %v";
/// The name and the message bring their quotes.
constexpr char kJsonLine[] =
    R"({"time":"%Y-%m-%dT%H:%M:%S.%e%z","level":"%l","node":%n,"message":%v})";

}  // namespace

struct Log::Sink {
  Sink(LogFormat format, const std::string& name)
      : logger(format == LogFormat::json ? json_text(name) : name,
               std::make_shared<spdlog::sinks::stderr_sink_mt>()) {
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

void Log::write(LogLevel level, const std::string& text) const {
  if (!is_on(level)) return;
  sink_->logger.log(static_cast<spdlog::level::level_enum>(level), "{}",
                    format_ == LogFormat::json ? json_text(text) : text);
}

}  // namespace dynakv
