#include "dynakv/protocol/strong/execution/key_waiters.h"

#include "dynakv/protocol/strong/execution/operation_queue.h"

namespace dynakv::strong {

KeyWaiters::Entry KeyWaiters::add(std::vector<Bytes> keys, const KeyWait& wait, Waiter waiter) {
  Entry entry{std::move(keys), {wait.rank, wait.waiter}};
  // Of two attempts of one request, the later is the one whose client listens.
  for (const Bytes& key : entry.keys) lines_[key].waiters.insert_or_assign(entry.order, waiter);
  return entry;
}

void KeyWaiters::remove(Entry& entry) {
  for (const Bytes& key : entry.keys) {
    const auto line = lines_.find(key);
    if (line == lines_.end()) continue;
    auto& waiters = line->second.waiters;
    const auto own = waiters.find(entry.order);
    if (own != waiters.end() && &own->second->awaited == &entry) waiters.erase(own);
    if (waiters.empty() && !line->second.is_written) lines_.erase(line);
  }
  entry.keys.clear();
}

bool KeyWaiters::note_written(BytesView key) {
  const auto line = lines_.find(key);
  if (line == lines_.end()) return false;
  if (!std::exchange(line->second.is_written, true)) written_.emplace_back(key);
  return !line->second.waiters.empty();
}

std::optional<KeyWaiters::Waiter> KeyWaiters::next(const std::function<bool(BytesView)>& exists) {
  for (; !written_.empty(); written_.pop_front()) {
    const auto at = lines_.find(written_.front());
    auto& [waiters, is_written, last_woken] = at->second;
    const auto waiter = last_woken ? waiters.upper_bound(*last_woken) : waiters.begin();
    if (waiter != waiters.end() && exists(at->first)) {
      last_woken = waiter->first;
      return waiter->second;
    }
    is_written = false;
    last_woken.reset();
    if (waiters.empty()) lines_.erase(at);
  }
  return std::nullopt;
}

}  // namespace dynakv::strong
