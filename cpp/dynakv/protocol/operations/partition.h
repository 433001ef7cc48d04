// How an operation meets its data.
//
// An *operation* is a byte string that a request carries to an owner of its key. There an
// Interpreter runs it against a Partition, which yields a reply and effects. The protocol knows
// neither the language of operations nor the form of their replies, and an interpreter does not
// know how a kind of bucket stores and replicates its data.
//
// The owner leaves a read to its sender if the result would be larger than the object, or if the
// step's reads have already decoded 1 MiB. Reads thus cost a step bounded time, and no more memory
// than gets.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "dynakv/base/bytes.h"
#include "dynakv/base/result.h"
#include "dynakv/base/time.h"
#include "dynakv/domain/object/typed_operation.h"
#include "dynakv/protocol/operations/fiber.h"

namespace dynakv {

namespace strong {
class KeyTable;
}

/// A member of a set, a field of a map, or the value of a scalar, whose name is empty.
struct Element {
  /// Of a counter, in decimal.
  Bytes value;
  Bytes content_type;
  bool is_counter = false;
};

/// The keys that one operation may use together, as of one moment. Reads see the operation's own
/// writes. An expired key is absent.
///
/// Every method with a key REQUIRES contains(key).
class Partition {
 public:
  using Visitor = std::function<void(BytesView name, Element&& element)>;

  Partition() = default;
  Partition(const Partition&) = delete;
  Partition& operator=(const Partition&) = delete;
  virtual ~Partition() = default;

  virtual bool contains(BytesView key) const = 0;
  /// The time of the operation.
  virtual WallTime wall() const = 0;
  /// Of a scalar.
  virtual std::size_t value_bytes_max() const = 0;

  /// None for an absent key.
  virtual DataType type(BytesView key) = 0;
  /// Unix time; 0 for a permanent or absent key.
  virtual std::int64_t expires_at_ms(BytesView key) = 0;
  /// The number of elements.
  virtual std::size_t size(BytesView key) = 0;
  virtual std::optional<Element> find(BytesView key, BytesView name) = 0;
  /// In the order of their names. The visitor must not write.
  virtual void for_each(BytesView key, const Visitor& visit) = 0;

  /// Returns the step's result. After an error the operation must end with that error.
  virtual Result<std::int64_t> apply(BytesView key, const TypedStep& step) = 0;
};

struct OperationResult {
  /// Not empty.
  Bytes reply;
  /// The reply reports a failure, so the operation's writes are discarded.
  bool is_aborted = false;
  /// The operation has written nothing, and could do more once one of these keys is written.
  std::vector<Bytes> awaited_keys;
  /// What its scripts took. The step's remaining work is put off after much of it.
  Duration script_time;
};

struct OperationTerms {
  std::size_t reply_bytes_max = 0;
  /// See WriteRequest::runs_scripts.
  bool allows_scripts = false;
  /// The operation has run before, and has waited for its keys since.
  bool is_resumed = false;
  bool is_read_only = false;
};

class Interpreter {
 public:
  virtual ~Interpreter() = default;

  /// Takes any bytes and does not throw. Its time is about linear in the operation, the reply and
  /// the keys that it uses, or that of a script's limit.
  /// Errors: version_mismatch, for an operation that it does not know; value_too_large, for a reply
  /// well beyond `reply_bytes_max`; invalid_argument; those of Partition::apply().
  virtual Result<OperationResult> run(BytesView operation, Partition& partition,
                                      const OperationTerms& terms) const = 0;
  /// The same for a *program*: an operation on all keys of a single-partition bucket.
  virtual Result<OperationResult> run_program(BytesView, strong::KeyTable&,
                                              const OperationTerms&) const {
    return fail(ErrorCode::version_mismatch, "this node runs no programs");
  }
  /// Null if its programs cannot be suspended.
  virtual std::unique_ptr<Fiber> make_fiber() const { return nullptr; }
};

}  // namespace dynakv
