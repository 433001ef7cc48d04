// A proposer begins rounds for as long as its queue says that it has work.
#include "dynakv/protocol/strong/execution/operation_queue.h"

#include <gtest/gtest.h>

#include "dynakv/protocol/messages/client/write_request.h"
#include "tests/cpp/support/strong_table.h"

namespace dynakv::strong {
namespace {

class AlwaysWaiting final : public Interpreter {
  Result<OperationResult> run(BytesView, Partition&, const OperationTerms&) const override {
    return fail(ErrorCode::version_mismatch, "only programs are run");
  }
  Result<OperationResult> run_program(BytesView, KeyTable&, const OperationTerms&) const override {
    return OperationResult{.reply = "nil", .awaited_keys = {"q"}};
  }
};

TEST(OperationQueue, HasNoWorkForAWrittenKeyWhoseWaitersWereRefused) {
  testing::StrongTable().run([](KeyTable& keys) {
    auto& draft = dynamic_cast<Draft&>(keys.records());
    const AlwaysWaiting interpreter;
    OperationRunner runner(&interpreter, 100);
    Executor executor(draft, runner, {});
    Chores chores;
    Replies replies{chores};
    OperationQueue queue(replies);
    Operation& pop = queue.add({NodeId{7, 7}}, WriteRequest{.kind = WriteKind::program}, {});
    pop.deadline = pop.wait_until = Instant::far_future();
    queue.execute(executor, draft, {});
    EXPECT_TRUE(keys.apply("q", {StepKind::put, {}, "v"}));
    draft.observe_keys(nullptr);
    EXPECT_TRUE(queue.has_queued());
    Outbox out;
    queue.refuse_all({}, out);
    EXPECT_FALSE(queue.has_queued());
  });
}

}  // namespace
}  // namespace dynakv::strong
