// Which puts keep their field stamps.
#include <gtest/gtest.h>

#include "dynakv/domain/object/field_stamps.h"
#include "dynakv/protocol/messages/membership/hello_padding.h"
#include "tests/cpp/support/core_cluster.h"

namespace dynakv::testing {
namespace {

class StampAdmission : public ::testing::Test {
 protected:
  Reply put(const Bytes& key, const Bytes& label, const Bytes& bucket = "default") {
    WriteOperation write = CoreCluster::put_of(key, "{}", {}, bucket);
    write.content_type = label;
    return cluster_.write(0, std::move(write));
  }

  /// Counts the puts that kept them, of enough keys for each node to coordinate some.
  int kept_of_twenty(const Bytes& bucket = "default") {
    int count = 0;
    for (int i = 0; i < 20; ++i) {
      const Bytes key = "k" + std::to_string(++key_count_);
      EXPECT_EQ(CoreCluster::error_of(put(key, encode_label({"a/b", "stamps"}), bucket)),
                std::nullopt);
      const Object stored = CoreCluster::object_of(cluster_.get(0, key, {}, bucket));
      const Label label = decode_label(stored.siblings().at(0).payload.content_type);
      EXPECT_EQ(label.content_type, "a/b");
      count += label.stamps == "stamps" ? 1 : 0;
    }
    return count;
  }

  /// The last node connects to the others as one of the previous release, and then stops.
  void meet_older_member() {
    for (const int i : {0, 1}) {
      Hello hello = cluster_.core(2).hello_for(cluster_.id(i));
      hello.padding = encode_padding({kWireVersionOldest});
      Outbox out;
      cluster_.core(i).handle_peer_down(cluster_.now, cluster_.id(2), out);
      cluster_.core(i).handle_peer_up(cluster_.now, hello, out);
      cluster_.end_step(i, out);
    }
    cluster_.crash(2);
  }

  CoreCluster& cluster() { return cluster_; }

 private:
  CoreCluster cluster_{3, {}, {{"latest", {.kind = ObjectKind::last_write_wins}}}};
  int key_count_ = 0;
};

TEST_F(StampAdmission, OnlyABucketWithSiblingsKeepsThem) {
  EXPECT_EQ(kept_of_twenty(), 20);
  EXPECT_EQ(kept_of_twenty("latest"), 0);
}

TEST_F(StampAdmission, TheyWaitForAnOlderMemberAlsoWhileItIsDown) {
  meet_older_member();
  EXPECT_EQ(kept_of_twenty(), 0);
  cluster().restart_cleanly(0);
  cluster().restart_cleanly(1);
  cluster().advance(seconds(30));
  EXPECT_EQ(kept_of_twenty(), 0);

  cluster().start(2, 5);
  cluster().connect(2);
  cluster().advance(seconds(30));
  EXPECT_EQ(kept_of_twenty(), 20);
}

TEST_F(StampAdmission, TheyAreKeptAfterRestartsBesideAMemberThatIsDown) {
  cluster().crash(2);
  cluster().restart_cleanly(0);
  cluster().restart_cleanly(1);
  cluster().advance(seconds(30));
  EXPECT_EQ(kept_of_twenty(), 20);
}

TEST_F(StampAdmission, BothPartsOfALabelHaveALimit) {
  const auto error_with = [this](const Bytes& label) {
    return CoreCluster::error_of(put("key", label));
  };
  const Bytes longest(kContentTypeBytesMax, 't');
  EXPECT_EQ(error_with(encode_label({longest, Bytes(kStampBytesMax, 's')})), std::nullopt);
  EXPECT_EQ(error_with(encode_label({"", Bytes(kStampBytesMax + 1, 's')})),
            ErrorCode::value_too_large);
  EXPECT_EQ(error_with(longest + "t"), ErrorCode::invalid_argument);
}

}  // namespace
}  // namespace dynakv::testing
