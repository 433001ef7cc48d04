// What messages will look up, for a driver that prepares for it before it hands them in.
#include <optional>
#include <type_traits>
#include <vector>

#include "dynakv/domain/object_format.h"
#include "dynakv/protocol/node_core.h"
#include "dynakv/protocol/node_core_parts.h"
#include "dynakv/protocol/store_keys.h"
#include "dynakv/protocol/write_event.h"

namespace dynakv {
namespace {

/// The key of the object that the receiver of this reads, or joins something into.
std::optional<KeyRef> object_read_by(const Body& body) {
  return std::visit(
      [](const auto& message) -> std::optional<KeyRef> {
        using M = std::decay_t<decltype(message)>;
        if constexpr (std::is_same_v<M, GetRequest> || std::is_same_v<M, WriteRequest>) {
          return KeyRef(message.head.bucket, message.head.key);
        } else if constexpr (std::is_same_v<M, ReplicaGet> || std::is_base_of_v<ReplicaPut, M>) {
          return KeyRef(message.envelope.bucket, message.envelope.key);
        } else {
          return std::nullopt;
        }
      },
      body);
}

/// Whether this is a put that replaces an object without reading it.
bool needs_only_version(const Body& body, const KeyRef& key, const ObjectTable& objects) {
  if (!objects.has_version_of(key)) return false;
  if (const auto* write = std::get_if<WriteRequest>(&body)) {
    if (write->precondition != Precondition::none) return false;
    const auto version = objects.version_of(key);
    return version && replaces_all(*write, write->context, *version);
  }
  const ReplicaPut* put = std::get_if<ReplicaPut>(&body);
  if (put == nullptr) put = std::get_if<RelayedPut>(&body);
  if (put == nullptr) return false;
  const auto incoming = decode_outline(put->object);
  return incoming && objects.replaces_version(key, *incoming);
}

}  // namespace

void NodeCore::expect_slot(const Body& body, Slot slot) const {
  parts_->view.expect(slot);
  if (std::holds_alternative<WriteRequest>(body) || std::holds_alternative<ReplicaPut>(body)) {
    parts_->actors.expect(slot);
    parts_->trees.expect(slot);
  }
}

bool NodeCore::needs_object(const Message& message, Bytes& store_key) const {
  const auto key = object_read_by(message.body);
  if (!key) return false;
  expect_slot(message.body, key->slot());  // it waits for memory together with the lookup below
  if (has_in_memory(*key)) return false;
  const ObjectTable& objects = parts_->objects;
  if (needs_only_version(message.body, *key, objects)) return false;
  write_object_key(*key, store_key);
  return true;
}

void NodeCore::expect(std::span<const Message> messages) {
  ObjectTable& objects = parts_->objects;
  std::vector<KeyRef> keys;
  for (const Message& message : messages) {
    const auto key = object_read_by(message.body);
    if (!key) continue;
    expect_slot(message.body, key->slot());
    if (needs_only_version(message.body, *key, objects)) continue;
    if (keys.empty()) keys.reserve(messages.size());
    keys.push_back(*key);
  }
  if (!keys.empty()) objects.expect(keys);
}

void NodeCore::expect(const MultiGet& request) {
  std::vector<KeyRef> keys;
  keys.reserve(request.gets.size());
  for (const SingleGet& get : request.gets) keys.emplace_back(request.terms.head.bucket, get.key);
  parts_->objects.expect(keys);
}

bool NodeCore::has_in_memory(const KeyRef& key) const {
  return parts_->objects.recent(key) != nullptr;
}

Whereabouts NodeCore::look_for(const KeyRef& key) {
  parts_->view.expect(key.slot());
  return parts_->objects.look_for(key);
}

}  // namespace dynakv
