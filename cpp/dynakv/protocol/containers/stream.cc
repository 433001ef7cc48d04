#include "dynakv/protocol/containers/stream.h"

#include <algorithm>

#include "dynakv/base/check.h"
#include "dynakv/protocol/containers/trim.h"

namespace dynakv::strong {
namespace {

Bytes entry_record(StreamId id) { return sortable(id.ms) + sortable(id.sequence); }

StreamId id_of_record(BytesView name) {
  return {from_sortable(name),
          from_sortable(name.substr(std::min(name.size(), sizeof(std::uint64_t))))};
}

}  // namespace

std::optional<StreamId> StreamId::next() const {
  if (*this == kStreamIdMax) return std::nullopt;
  return StreamId{sequence == UINT64_MAX ? ms + 1 : ms, sequence + 1};
}

std::optional<StreamId> StreamId::previous() const {
  if (*this == StreamId{}) return std::nullopt;
  return StreamId{sequence == 0 ? ms - 1 : ms, sequence - 1};
}

StreamId Stream::last_id() const { return id_of_record(container_.header().high); }

void Stream::set_last_id(StreamId id) const { container_.change_header().high = entry_record(id); }

void Stream::add(StreamId id, BytesView words) const {
  DYNAKV_CHECK(id > last_id());
  container_.put(entry_record(id), words);
  ++container_.change_header().count;
  set_last_id(id);
}

bool Stream::add_element(BytesView name, BytesView value) const {
  const StreamId id = id_of_record(name.empty() ? value : name);
  if (name.empty() ? id < last_id() : id <= last_id()) return false;
  name.empty() ? set_last_id(id) : add(id, value);
  return true;
}

bool Stream::erase(StreamId id) const {
  if (!container_.erase(entry_record(id))) return false;
  container_.uncount(1);
  return true;
}

void Stream::walk(StreamId first, StreamId last, bool is_reversed, const Visitor& visit) const {
  if (size() == 0) return;
  container_.scan(
      {std::max(entry_record(first), container_.header().low), entry_record(last) + '\0',
       is_reversed},
      [&visit](BytesView name, BytesView words) { return visit(id_of_record(name), words); });
}

std::size_t Stream::trim(std::optional<StreamId> end, std::size_t count_max) const {
  if (count_max == 0 || size() == 0) return 0;
  const StreamId last = last_id();
  const NameRange all{container_.header().low, entry_record(last) + '\0'};
  NameRange oldest{all.first, end ? std::min(entry_record(*end), all.last) : all.last};
  if (!end) {
    oldest.last = bound_at(container_, all, count_max);
  } else if (count_max < size()) {
    NameRange rest = oldest;
    container_.skip(rest, count_max);
    oldest.last = rest.first;
  }
  const Trim plan = plan_trim(container_, all, oldest);
  if (plan.copies) {
    container_.clear();
    for (const auto& [name, words] : plan.records) add(id_of_record(name), words);
    set_last_id(last);
  } else if (!plan.records.empty()) {
    for (const auto& [name, words] : plan.records) erase(id_of_record(name));
    container_.change_header().low = plan.records.back().first + '\0';
  }
  return plan.removed_count;
}

}  // namespace dynakv::strong
