#include "dynakv/protocol/client/read_then_write.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "dynakv/base/check.h"
#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/config/sometimes.h"
#include "dynakv/protocol/messages/client/error_reply.h"
#include "dynakv/protocol/routing/request_parameters.h"

namespace dynakv {

void ReadThenWrite::begin_read(AnyOperation& step, const BucketProperties& bucket) {
  auto& write = std::get<WriteOperation>(step);
  DYNAKV_CHECK(!is_reading() && write.precondition == Precondition::overwrite);
  // Only owners can prove that a value is absent (B34). The write repairs them.
  const QuorumSize r = prior_r_of(write.options.prior_quorum, write.options.quorum, bucket);
  GetOperation get{write.bucket,
                   write.key,
                   {.quorum = r,
                    .mode = QuorumMode::strict,
                    .read_repair = ReadRepair::off,
                    .explain = write.options.explain,
                    .accepts_one_owner = write.options.accepts_one_owner &&
                                         !needs_owners(r.is_default() ? bucket.r : r)}};
  write_ = std::make_unique<WriteOperation>(std::move(write));
  step = std::move(get);
}

std::optional<Instant> ReadThenWrite::end_read(AnyOperation& step, const Found& found,
                                               std::uint64_t scope) {
  DYNAKV_CHECK(is_reading() && std::holds_alternative<GetOperation>(step));
  auto& write = step.emplace<WriteOperation>(std::move(*std::exchange(write_, nullptr)));
  write.precondition = Precondition::none;
  write.context.join(found.context);
  write.context_scope = scope;
  if (write.kind == WriteKind::remove) {
    write.order = std::max(write.order, WriteOrder::first_healthy);
    ++delete_round_;
    DYNAKV_CHECK(delete_round_ <= kDeleteRoundsMax);
  }
  is_strict_ = found.is_strict;
  return std::exchange(write_deadline_, std::nullopt);
}

bool ReadThenWrite::try_next_round(WriteOperation& write, const WriteReply& reply) {
  if (delete_round_ == 0 || delete_round_ == kDeleteRoundsMax || !reply.has_siblings ||
      !reply.is_strict || canary(Canary::delete_has_one_round)) {
    return false;
  }
  sometimes(Sometimes::delete_read_again);
  last_round_ = std::make_unique<WriteReply>(reply);
  write.precondition = Precondition::overwrite;
  write.context = reply.context;
  return true;
}

void ReadThenWrite::conclude(const AnyOperation& step, Reply::Outcome& outcome) {
  if (has_finished_round() && holds_alternative<ErrorReply>(outcome)) {
    outcome = std::move(*last_round_);
  }
  const auto* written = get_if<WriteReply>(&outcome);
  if (written == nullptr || !written->has_siblings) return;
  const auto* write = is_reading() ? write_.get() : std::get_if<WriteOperation>(&step);
  if (write == nullptr || !write->empties_key) return;
  outcome = ErrorReply{.error = {ErrorCode::condition_failed,
                                 "the key still has a value, which was written after the read that "
                                 "this delete was based on; the values that were read are deleted; "
                                 "delete again to remove the rest"},
                       .in_doubt = true};
}

}  // namespace dynakv
