#include "dynakv/protocol/messages/client/explain.h"

namespace dynakv {

std::string_view name_of(ExplainKind kind) {
  switch (kind) {
    case ExplainKind::received:
      return "received";
    case ExplainKind::sent:
      return "sent";
    case ExplainKind::acked:
      return "acked";
    case ExplainKind::answered:
      return "answered";
    case ExplainKind::digest_equal:
      return "digest_equal";
    case ExplainKind::digest_differs:
      return "digest_differs";
    case ExplainKind::failed:
      return "failed";
    case ExplainKind::silent:
      return "silent";
    case ExplainKind::skipped:
      return "skipped";
    case ExplainKind::hint_sent:
      return "hint_sent";
    case ExplainKind::hint_stored:
      return "hint_stored";
    case ExplainKind::repair_sent:
      return "repair_sent";
    case ExplainKind::repaired:
      return "repaired";
    case ExplainKind::quorum_met:
      return "quorum_met";
    case ExplainKind::replied:
      return "replied";
    case ExplainKind::repair_planned:
      return "repair_planned";
    case ExplainKind::refused:
      return "refused";
  }
  return "";
}

void Explainer::add(Instant now, ExplainEvent event) {
  if (record_->events.size() >= kEventCountMax) return;
  event.at_us = static_cast<std::uint32_t>((now - record_->begun_at).nanoseconds / 1000);
  record_->events.push_back(event);
}

}  // namespace dynakv
