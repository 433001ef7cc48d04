// Runs the operations that requests carry (partition.h) on a node's objects, within its limits.
//
// A write must run here, where the key's operations are ordered. A read need not: whenever it would
// cost this step too much, the reply keeps the whole object, and the sender runs the operation.
#pragma once

#include <cstddef>

#include "dynakv/domain/object/typed_editor.h"
#include "dynakv/protocol/messages/client/get_reply.h"
#include "dynakv/protocol/messages/message_table.h"
#include "dynakv/protocol/operations/partition.h"

namespace dynakv {

/// Reads run in a step until they have decoded so many bytes of objects.
inline constexpr std::size_t kStepReadBytes = std::size_t{1} << 20;

class OperationRunner {
 public:
  struct Written {
    Bytes reply;
    /// False if it made no step or was aborted; the object is unchanged then.
    bool has_effects = false;
    bool adds_data = false;
    /// Of a TypedOperation, which has no other reply.
    StepResults step_results;
  };

  /// Without an interpreter, the node knows no operation. It must outlive the runner.
  OperationRunner(const Interpreter* interpreter, std::size_t value_bytes_max)
      : interpreter_(interpreter), value_bytes_max_(value_bytes_max) {}

  /// Replaces the reply's object by the result of the operation, unless that is empty, fails,
  /// writes, or has a larger result than the object.
  void read(BytesView operation, BytesView key, WallTime wall, GetReply& reply) {
    if (!operation.empty()) run_read(operation, key, wall, reply);
  }
  /// REQUIRES: the object is of the kind crdt. Errors: those of Interpreter::run(); overloaded,
  /// for a script after others have used up the step. The object is unchanged then.
  Result<Written> write(const WriteRequest& request, const TypedWriter& writer,
                        Object& object) const;

  /// Null if there is none.
  const Interpreter* interpreter() const { return interpreter_; }
  std::size_t value_bytes_max() const { return value_bytes_max_; }

  void end_step() {
    read_bytes_ = 0;
    script_time_ = {};
  }

 private:
  void run_read(BytesView operation, BytesView key, WallTime wall, GetReply& reply);

  const Interpreter* interpreter_;
  std::size_t value_bytes_max_;
  std::size_t read_bytes_ = 0;
  mutable Duration script_time_;
};

}  // namespace dynakv
