#include "dynakv/protocol/operations/operation_runner.h"

#include <utility>

#include "dynakv/protocol/messages/client/write_request.h"
#include "dynakv/protocol/operations/encoded_partition.h"
#include "dynakv/protocol/operations/object_partition.h"

namespace dynakv {
namespace {

/// By how much a read's result may exceed its object, which may be absent.
constexpr std::size_t kResultSlackBytes = 1024;
/// Room for the largest value, and for a set that joins have grown far beyond its limits.
constexpr std::size_t kWriteResultBytes = std::size_t{32} << 20;
constexpr Duration kStepScriptTime = milliseconds(100);

}  // namespace

void OperationRunner::run_read(BytesView operation, BytesView key, WallTime wall, GetReply& reply) {
  if (interpreter_ == nullptr || read_bytes_ >= kStepReadBytes) return;
  read_bytes_ += reply.object.size() + operation.size();
  EncodedPartition partition(key, reply.object, wall, value_bytes_max_);
  auto result = interpreter_->run(operation, partition, {reply.object.size() + kResultSlackBytes});
  if (!result || !partition.is_valid()) return;
  reply.object = std::move(result->reply);
  reply.is_result = true;
}

Result<OperationRunner::Written> OperationRunner::write(const WriteRequest& request,
                                                        const TypedWriter& writer,
                                                        Object& object) const {
  if (interpreter_ == nullptr) {
    return fail(ErrorCode::version_mismatch, "this node has no interpreter for operations");
  }
  if (request.runs_scripts && script_time_ > kStepScriptTime) {
    return fail(ErrorCode::overloaded, "other scripts are keeping this node busy");
  }
  ObjectPartition partition(request.head.key, object, writer, value_bytes_max_);
  auto result =
      interpreter_->run(request.value, partition, {kWriteResultBytes, request.runs_scripts});
  if (!result) return fail(result.error());
  script_time_ = script_time_ + result->script_time;
  if (result->is_aborted || !partition.has_steps()) return Written{std::move(result->reply)};
  Written written{std::move(result->reply), true, partition.adds_data()};
  if (const Status fits = partition.commit(object); !fits) return fail(fits.error());
  return written;
}

}  // namespace dynakv
