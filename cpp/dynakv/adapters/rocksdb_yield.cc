#include "dynakv/adapters/rocksdb_yield.h"

#include <rocksdb/system_clock.h>

#include <algorithm>
#include <cstdint>
#include <utility>

namespace dynakv {
namespace {

/// So much may be saved up while nobody else wants the core.
constexpr Duration kCreditMax = milliseconds(10);
constexpr const char* kName = "dynakv.yield";

Instant steady_now() {
  return {static_cast<std::int64_t>(rocksdb::SystemClock::Default()->NowNanos())};
}

class Collector final : public rocksdb::TablePropertiesCollector {
 public:
  Collector(std::function<bool()> may_yield, std::function<void()> yield)
      : may_yield_(std::move(may_yield)), yielder_(steady_now, std::move(yield)) {}

  const char* Name() const override { return kName; }
  void BlockAdd(std::uint64_t, std::uint64_t, std::uint64_t) override {
    if (may_yield_()) yielder_.yield_if_due();
  }
  rocksdb::Status Add(const rocksdb::Slice&, const rocksdb::Slice&) override { return {}; }
  rocksdb::Status Finish(rocksdb::UserCollectedProperties*) override { return {}; }
  rocksdb::UserCollectedProperties GetReadableProperties() const override { return {}; }

 private:
  const std::function<bool()> may_yield_;
  Yielder yielder_;
};

class Collectors final : public rocksdb::TablePropertiesCollectorFactory {
 public:
  Collectors(std::function<bool()> is_gentle, std::function<void()> yield)
      : is_gentle_(std::move(is_gentle)), yield_(std::move(yield)) {}

  const char* Name() const override { return kName; }
  rocksdb::TablePropertiesCollector* CreateTablePropertiesCollector(Context context) override {
    const bool is_flush = context.level_at_creation == 0;
    return new Collector([this, is_flush] { return !is_flush && is_gentle_(); }, yield_);
  }

 private:
  const std::function<bool()> is_gentle_;
  const std::function<void()> yield_;
};

}  // namespace

Yielder::Yielder(std::function<Instant()> clock, std::function<void()> yield)
    : clock_(std::move(clock)), yield_(std::move(yield)), last_(clock_()) {}

void Yielder::yield_if_due() {
  const Instant now = clock_();
  credit_ = std::min(credit_ + (now - std::exchange(last_, now)), kCreditMax);
  if (credit_ <= Duration{}) return;
  yield_();
  last_ = clock_();
  credit_ = credit_ - (last_ - now);
}

std::shared_ptr<rocksdb::TablePropertiesCollectorFactory> new_yielding_collectors(
    std::function<bool()> is_gentle, std::function<void()> yield) {
  return std::make_shared<Collectors>(std::move(is_gentle), std::move(yield));
}

}  // namespace dynakv
