#include "dynakv/protocol/config/options.h"

namespace dynakv {
namespace {

Status invalid(const char* text) { return fail(ErrorCode::invalid_argument, text); }

}  // namespace

Status validate(const AdmissionOptions& options) {
  if (options.value_bytes_max == 0 || options.value_bytes_max > kValueBytesHardMax) {
    return invalid("value_bytes_max is out of range; use 1 to 16777216");
  }
  if (options.in_flight_min == 0 || options.in_flight_max == 0) {
    return invalid("in_flight_min and in_flight_max must be at least 1");
  }
  if (options.request_time_max <= Duration{}) {
    return invalid("request_time_max must be above 0");
  }
  if (options.in_flight_bytes_max < 2 * kClientMessageBytesMax) {
    return invalid(
        "in_flight_bytes_max must be at least 35651584, the size of two maximum-size requests");
  }
  if (options.timeout_max <= Duration{}) return invalid("admission.timeout_max must be positive");
  return {};
}

Status validate(const CoordinatorOptions& options) {
  if (options.sibling_count_max == 0 || options.object_bytes_max == 0) {
    return invalid("sibling_count_max and object_bytes_max must be at least 1");
  }
  if (options.hint_timeout <= Duration{}) return invalid("hint_timeout must be positive");
  if (options.hedge_after <= Duration{}) return invalid("hedge_after must be positive");
  return {};
}

Status validate(const PastCheckOptions& options) {
  if (options.timeout < Duration{}) return invalid("past_check.timeout must not be negative");
  return {};
}

Status validate(const HintOptions& options) {
  if (options.retry_pause <= Duration{} || options.patience_max <= Duration{} ||
      options.window == 0 || options.window_bytes == 0) {
    return invalid("the intervals and window sizes of hints must be positive");
  }
  return {};
}

Status validate(const RecoveryOptions& options) {
  if (options.page_bytes == 0 || options.busy_page_bytes == 0 || options.scan_count == 0 ||
      options.merge_count == 0 || options.source_count == 0 || options.retry_pause <= Duration{} ||
      options.page_timeout <= Duration{}) {
    return invalid("the limits and timeouts of recovery must be positive");
  }
  return {};
}

Status validate(const AntiEntropyOptions& options) {
  if (options.interval < milliseconds(1) || options.confirm_after < Duration{} ||
      options.patience <= Duration{} || options.patience_max < options.patience ||
      options.scan_pause <= Duration{} || options.fetch_pause <= Duration{} ||
      options.leaf_count_max == 0 || options.object_count == 0 || options.page_bytes == 0 ||
      options.scan_count == 0) {
    return invalid(
        "the intervals and limits of anti_entropy must be positive, and anti_entropy.interval at "
        "least 1 ms");
  }
  return {};
}

Status validate(const ReapOptions& options) {
  const Duration shortest =
      std::min({options.pause, options.scan_pause, options.turn, options.retry_pause});
  if (shortest < milliseconds(1) || options.pause_max < options.pause ||
      options.patience < options.retry_pause || options.key_count == 0 ||
      options.key_count > kReapKeyCountMax || options.scan_count == 0) {
    return invalid(
        "the intervals of reaping must be at least 1 ms and within their maximums, and its counts "
        "at least 1; a round covers at most 4096 keys");
  }
  return {};
}

Status validate(const HandoverOptions& options) {
  if (options.window == 0 || options.scan_count == 0 || options.pause < milliseconds(1) ||
      options.busy_pause < options.pause || options.patience < options.busy_pause ||
      options.retry_pause < milliseconds(1) || options.retry_pause_max < options.retry_pause) {
    return invalid("the intervals of handover must be at least 1 ms, and its counts at least 1");
  }
  return {};
}

Status validate(const GossipOptions& options) {
  const FailureDetectorOptions& detector = options.detector;
  if (options.interval < milliseconds(1) || options.fanout == 0) {
    return invalid("gossip.interval must be at least 1 ms, gossip.fanout at least 1");
  }
  if (detector.silence_min <= Duration{} || detector.silence_max < detector.silence_min ||
      detector.silence_max > seconds(3600) || detector.probe_timeout <= Duration{} ||
      detector.window == 0 || detector.window > kDetectorWindowMax) {
    return invalid(
        "the failure detector's timeouts must be positive, at most an hour, and in ascending "
        "order, and its window 1 to 16 intervals");
  }
  return {};
}

Status validate(const ElectionOptions& options) {
  const Duration shortest =
      std::min({options.retry_pause, options.turn, options.renewal_pause, options.step_pause});
  if (shortest < milliseconds(1) || options.patience < options.retry_pause ||
      options.renewal_pause_max < options.renewal_pause) {
    return invalid("the intervals of elections must be at least 1 ms and within their maximums");
  }
  return {};
}

Status validate(const ScanOptions& options) {
  const std::size_t least =
      std::min({options.in_flight_max, options.record_count, options.page_bytes, options.step_count,
                options.range_record_count});
  if (least == 0 || options.timeout_max <= Duration{} || options.patience <= Duration{}) {
    return invalid("the limits and timeouts of scans must be positive");
  }
  return {};
}

Status validate(const ProtocolOptions& options) {
  Status valid = validate(options.admission);
  if (valid) valid = validate(options.coordinators);
  if (valid) valid = validate(options.past_check);
  if (valid) valid = validate(options.hints);
  if (valid) valid = validate(options.recovery);
  if (valid) valid = validate(options.anti_entropy);
  if (valid) valid = validate(options.reaping);
  if (valid) valid = validate(options.handover);
  if (valid) valid = validate(options.scans);
  if (valid) valid = validate(options.gossip);
  if (valid) valid = validate(options.elections);
  return valid;
}

Status validate(const ClientOptions& options) {
  if (options.timeout <= Duration{}) {
    return fail(ErrorCode::invalid_argument, "timeout must be positive");
  }
  if (options.silent_after <= Duration{} || options.retry_percent < 0 || options.retry_burst < 0) {
    return fail(ErrorCode::invalid_argument,
                "silent_after must be positive, and the retry budget must not be negative");
  }
  if (options.attempts_max < 1 || options.in_flight_max == 0 || options.window_bytes == 0) {
    return fail(ErrorCode::invalid_argument, "attempts and in-flight limits must be at least 1");
  }
  return {};
}

}  // namespace dynakv
