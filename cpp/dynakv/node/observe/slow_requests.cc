#include "dynakv/node/observe/slow_requests.h"

#include <array>
#include <charconv>

namespace dynakv {
namespace {

std::string in_ms(double milliseconds) {
  std::array<char, 32> text{};
  const auto written = std::to_chars(text.data(), text.data() + text.size(), milliseconds,
                                     std::chars_format::fixed, 1);
  return std::string(text.data(), written.ptr) + " ms";
}

}  // namespace

std::string describe_slow(const EndedRequest& request, const ExplainRecord& record,
                          const Layout* layout, const std::string& client) {
  const bool is_part = !request.coordinator.is_nil();
  std::string line = std::string(is_part ? "slow replica request for a " : "slow ") + request.verb +
                     " in bucket " + printable(request.bucket) + ", slot " +
                     std::to_string(to_number(request.slot)) + ": " +
                     in_ms(static_cast<double>(request.took.nanoseconds) / 1e6) + ", " +
                     request.outcome + "; " + std::to_string(request.bytes) + " bytes" +
                     (is_part ? "" : " for " + client);
  const auto number_of = [](RequestId id) { return std::to_string(to_number(id)); };
  if (is_part) {
    return line + "; request " + number_of(request.number) + " of " +
           name_in(layout, request.coordinator);
  }
  if (record == nullptr) return line + "; no trace from the coordinator";
  line += "; " + name_in(layout, record->coordinator) + " coordinated it as request " +
          number_of(record->request) + ":";
  const char* between = " ";
  for (const ExplainEvent& event : record->events) {
    line += between + name_in(layout, event.node) + " " + std::string(name_of(event.kind));
    if (!event.owner.is_nil()) line += " for " + name_in(layout, event.owner);
    line += " after " + in_ms(event.at_us / 1000.0);
    between = ", ";
  }
  return line;
}

}  // namespace dynakv
