#include "dynakv/node/resp/scripts/script_cache.h"

#include "dynakv/adapters/openssl/openssl_digest.h"
#include "dynakv/node/resp/scripts/script_header.h"

namespace dynakv::resp {

const Bytes* ScriptCache::find(BytesView digest) {
  const auto at = by_digest_.find(digest);
  if (at == by_digest_.end()) return nullptr;
  scripts_.splice(scripts_.begin(), scripts_, at->second);
  return &scripts_.front();
}

Bytes ScriptCache::add(BytesView source) {
  constexpr std::size_t kEntryBytes = 128;
  Bytes digest = sha1_hex(source);
  if (find(digest) != nullptr) return digest;
  const BytesView added = scripts_.emplace_front(Bytes(digest).append(source));
  by_digest_.emplace(added.substr(0, kScriptDigestBytes), scripts_.begin());
  bytes_ += kEntryBytes + added.size();
  for (; bytes_ > kScriptCacheBytesMax && scripts_.size() > 1; scripts_.pop_back()) {
    by_digest_.erase(BytesView(scripts_.back()).substr(0, kScriptDigestBytes));
    bytes_ -= kEntryBytes + scripts_.back().size();
  }
  return digest;
}

}  // namespace dynakv::resp
