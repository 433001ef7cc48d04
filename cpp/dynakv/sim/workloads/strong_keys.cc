#include "dynakv/sim/workloads/strong_keys.h"

#include <string>
#include <utility>

#include "dynakv/domain/object/typed_operation.h"
#include "dynakv/domain/strong/record.h"
#include "dynakv/protocol/messages/client/write_reply.h"

namespace dynakv {
namespace {

using checks::StrongCall;

/// The name of a partition's only item in the history.
constexpr const char* kOnlyItem = "value";

bool has_succeeded(const StrongCall& call) { return call.end == StrongCall::End::succeeded; }
bool is_counter_key(BytesView key) { return key.starts_with('c'); }

}  // namespace

void StrongKeys::read(int client, const Bytes& key, Reader then) {
  keys_.insert(key);
  caller_.start(client, GetOperation{Bytes(kStrongBucket), key},
                [this, key, then = std::move(then)](const StrongCall& call, const Body& outcome) {
                  if (!has_succeeded(call)) return then(false, {}, 0);
                  const auto [value, version] = strong_value_of(get_as<GetReply>(outcome).object);
                  if (is_counter_key(key)) {
                    caller_.history().add_count(key, call, 0, value.empty() ? 0 : std::stol(value));
                  } else {
                    caller_.history().add(key, call, {{{kOnlyItem, value}}});
                  }
                  then(true, value, version);
                });
}

void StrongKeys::write(int client, WriteOperation operation, checks::StrongStep step) {
  Random& random = caller_.random();
  keys_.insert(operation.key);
  operation.bucket = kStrongBucket;
  if (operation.precondition != Precondition::if_absent && random.chance(1, 3)) {
    operation.kind = WriteKind::remove;
  } else {
    operation.value = "v" + std::to_string(caller_.unique_number());
    if (random.chance(1, 6)) operation.ttl = milliseconds(random.between(1, 2000));
  }
  step.written = {{kOnlyItem, operation.value}};
  caller_.start(client, operation, [this, operation, step](const StrongCall& call, const Body&) {
    caller_.history().add(operation.key, call, step);
    if (operation.ttl == Duration{}) return;
    caller_.history().add_expiry(operation.key, call.called + operation.ttl,
                                 {step.written, {{kOnlyItem, {}}}});
  });
}

void StrongKeys::use_register(int client, const Bytes& key) {
  const std::uint64_t choice = caller_.random().below(10);
  if (choice < 2) return write(client, {.key = key}, {});
  if (choice < 3) {
    return write(client, {.key = key, .precondition = Precondition::if_absent},
                 {{{kOnlyItem, {}}}});
  }
  read(client, key, [=, this](bool has_read, const Bytes& value, std::uint64_t version) {
    if (!has_read || choice >= 6) return;
    write(client,
          {.key = key,
           .precondition = Precondition::if_context,
           .has_context = true,
           .context = strong::context_of(version),
           .context_scope = context_scope(kStrongBucket, key)},
          {{{kOnlyItem, value}}});
  });
}

void StrongKeys::use_counter(int client, const Bytes& key) {
  if (caller_.random().chance(1, 3)) return read(client, key, [](auto&&...) {});
  keys_.insert(key);
  TypedOperation increment;
  increment.steps.push_back({StepKind::increment, {}, {}, 1});
  caller_.start(client,
                WriteOperation{.bucket = Bytes(kStrongBucket),
                               .key = key,
                               .kind = WriteKind::operate,
                               .value = encode_operation(increment).value()},
                [this, key](const StrongCall& call, const Body& outcome) {
                  const auto* reply = get_if<WriteReply>(&outcome);
                  const std::uint64_t sum = reply != nullptr ? reply->results.at(0) : 0;
                  caller_.history().add_count(key, call, 1, static_cast<std::int64_t>(sum));
                });
}

void StrongKeys::use_lock(int client, const Bytes& name) {
  Random& random = caller_.random();
  const Duration ttl = milliseconds(random.between(20, 3000));
  const Duration wait = random.chance(1, 2) ? Duration{} : milliseconds(random.between(1, 1000));
  request_lock({client, name}, {strong::LockAction::acquire, caller_.unique_number(), ttl, wait});
}

void StrongKeys::request_lock(Holding holding, const strong::LockRequest& request) {
  const bool releases = request.action == strong::LockAction::release;
  const Bytes lease = releases ? Bytes() : "lease" + std::to_string(caller_.unique_number());
  const int client = holding.client;
  WriteOperation operation{.bucket = item_keyspace_of(kStrongBucket),
                           .key = item_key(holding.name, {}),
                           .kind = WriteKind::lock,
                           .value = strong::encode_lock_request(request)};
  caller_.start(
      client, std::move(operation),
      [this, request, lease, releases, holding = std::move(holding)](const StrongCall& call,
                                                                     const Body& outcome) mutable {
        checks::StrongHistory& history = caller_.history();
        const checks::StrongItems held{{kOnlyItem, lease}};
        history.add(holding.name, call, {{{kOnlyItem, holding.lease}}, held});
        if (releases) return;
        history.add_expiry(holding.name, call.called + request.ttl, {held, {{kOnlyItem, {}}}});
        const bool acquires = holding.token == 0;
        if (has_succeeded(call)) {
          holding.token = get_as<WriteReply>(outcome).results.at(0);
          holding.lease = lease;
          if (acquires) history.add_token(holding.name, call, holding.token);
          return hold(holding);
        }
        // A holder that has lost the lock tries once more, in case it returns.
        if (!acquires && call.end == StrongCall::End::condition_failed &&
            !std::exchange(holding.has_failed, true)) {
          hold(holding);
        }
      });
}

void StrongKeys::hold(const Holding& holding) {
  caller_.later(milliseconds(800), [this, holding] {
    const std::uint64_t choice = caller_.random().below(10);
    if (choice == 0) return;
    request_lock(holding, {choice < 5 ? strong::LockAction::extend : strong::LockAction::release,
                           holding.token, milliseconds(caller_.random().between(20, 3000))});
  });
}

void StrongKeys::read_key(const Bytes& key, const std::function<void(bool)>& ended) {
  read(0, key, [ended](bool has_read, const Bytes&, std::uint64_t) { ended(has_read); });
}

void StrongKeys::delete_key(const Bytes& key, const std::function<void(bool)>& ended) {
  caller_.start(0, WriteOperation{Bytes(kStrongBucket), key, WriteKind::remove},
                [ended](const StrongCall& call, const Body&) { ended(has_succeeded(call)); });
}

}  // namespace dynakv
