#include "dynakv/protocol/containers/list.h"

#include <algorithm>
#include <utility>

#include "dynakv/base/check.h"

namespace dynakv::strong {

Bytes List::at(std::size_t index) const {
  DYNAKV_CHECK(index < size());
  const std::optional<BytesView> element = container_.get(name_of(index));
  if (!element) container_.note_gap();
  return Bytes(element.value_or(""));
}

void List::set(std::size_t index, BytesView element) const {
  DYNAKV_CHECK(index < size());
  if (container_.put(name_of(index), element)) container_.note_gap();
}

void List::push(ListEnd end, BytesView element) const {
  ContainerHeader& header = container_.change_header();
  if (end == ListEnd::head) --header.first;
  ++header.count;
  container_.put(name_of(end == ListEnd::head ? 0 : size() - 1), element);
}

Bytes List::pop(ListEnd end) const {
  Bytes element = at(end == ListEnd::head ? 0 : size() - 1);
  drop(end, 1);
  return element;
}

void List::drop(ListEnd end, std::size_t count) const {
  DYNAKV_CHECK(count <= size());
  const std::size_t first = end == ListEnd::head ? 0 : size() - count;
  std::size_t erased = 0;
  while (erased < count && container_.erase(name_of(first + erased))) ++erased;
  if (erased < count) container_.note_gap();
  ContainerHeader& header = container_.change_header();
  if (end == ListEnd::head) header.first += count;
  header.count -= count;
}

void List::walk(std::size_t first, std::size_t end, ListEnd from, const Visitor& visit) const {
  DYNAKV_CHECK(first <= end && end <= size());
  const std::uint64_t origin = container_.header().first;
  std::size_t left = end - first;
  container_.scan({name_of(first), name_of(end), from == ListEnd::tail},
                  [&](BytesView name, BytesView element) {
                    const std::size_t index = from == ListEnd::head ? end - left : first + left - 1;
                    if (from_sortable(name) - origin != index) return false;
                    left = visit(index, element) ? left - 1 : 0;
                    return left > 0;
                  });
  if (left > 0) container_.note_gap();
}

std::vector<Bytes> List::copy(std::size_t first, std::size_t end) const {
  std::vector<Bytes> elements;
  walk(first, end, ListEnd::head, [&elements](std::size_t, BytesView element) {
    elements.emplace_back(element);
    return true;
  });
  return elements;
}

void List::replace(std::size_t first, std::size_t end, std::span<const Bytes> elements) const {
  DYNAKV_CHECK(first <= end && end <= size());
  const bool moves_head = first < size() - end;
  if (!container_.may_change(moves_head ? end : size() - first)) return;
  const std::vector<Bytes> moved = moves_head ? copy(0, first) : copy(end, size());
  const ListEnd side = moves_head ? ListEnd::head : ListEnd::tail;
  const std::size_t removed = end - first;
  if (removed > elements.size()) drop(side, removed - elements.size());
  for (std::size_t i = removed; i < elements.size(); ++i) push(side, {});
  std::size_t index = moves_head ? 0 : first;
  const std::span<const Bytes> kept(moved);
  for (const auto part : {moves_head ? kept : elements, moves_head ? elements : kept}) {
    for (const Bytes& element : part) set(index++, element);
  }
}

void List::trim(std::size_t first, std::size_t end) const {
  DYNAKV_CHECK(first <= end && end <= size());
  if (!container_.may_change(std::min(end - first, size() - (end - first)))) return;
  if (end - first < size() - (end - first)) {
    const std::vector<Bytes> kept = copy(first, end);
    container_.clear();
    for (const Bytes& element : kept) push(ListEnd::tail, element);
    return;
  }
  drop(ListEnd::tail, size() - end);
  drop(ListEnd::head, first);
}

std::optional<std::uint64_t> List::close_gaps(std::uint64_t position, PageBudget budget) const {
  const std::uint64_t origin = container_.header().first;
  position = std::clamp(position, origin, origin + size());
  std::vector<std::pair<Bytes, Bytes>> found;
  container_.scan({sortable(position), name_of(size())}, [&](BytesView name, BytesView element) {
    found.emplace_back(name, element);
    return budget.take(element.size());
  });
  for (const auto& [name, element] : found) {
    const Bytes target = sortable(position++);
    if (name == target) continue;
    container_.erase(name);
    container_.put(target, element);
  }
  if (!budget.has_room()) return position;
  container_.uncount(origin + size() - position);
  return std::nullopt;
}

}  // namespace dynakv::strong
