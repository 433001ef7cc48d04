#include "dynakv/protocol/containers/records.h"

#include <utility>

namespace dynakv::strong {

void scan_all(Records& records, NameRange range, const Records::Visitor& visit) {
  bool goes_on = true;
  const Records::Visitor until_exhausted = [&](BytesView name, const Value& value) {
    goes_on = visit(name, value) && !records.is_exhausted();
    return goes_on;
  };
  while (goes_on && !records.is_exhausted()) {
    Bytes next = records.scan(range, records.options().scan_record_count, until_exhausted);
    if (next.empty()) return;
    range.start() = std::move(next);
  }
}

}  // namespace dynakv::strong
