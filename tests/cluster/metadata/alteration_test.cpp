// The commands that alter a queue, and declarations with its former arguments.

#include <gtest/gtest.h>

#include "cluster/metadata/catalogue.h"
#include "cluster/metadata/equivalence.h"
#include "cluster/metadata/inert.h"

namespace warren::metadata {
namespace {

class QueueAlterationTest : public testing::Test {
 protected:
  QueueAlterationTest() {
    EXPECT_TRUE(apply(PutVhost{{.name = "/"}}));
    EXPECT_TRUE(apply(DeclareQueue{declaration(QueueType::classic, 10)}));
  }
  static QueueDef declaration(QueueType type, std::int64_t ttl) {
    QueueDef def{.vhost = "/", .name = "q", .type = type, .replicas = {1, 2, 3}, .copies = 3};
    def.arguments.set("x-message-ttl", FieldValue(ttl));
    return def;
  }
  Result<Applied> apply(const Command& command) {
    return catalogue_.apply(*decode_command(encode_command(command)));
  }
  const QueueDef& current() const { return *catalogue_.find_queue("/", "q"); }
  AlterQueue to_quorum() const {
    return {current().uid,
            current().revision,
            QueueType::quorum,
            declaration(QueueType::quorum, 20).arguments,
            {{QueueType::classic, declaration(QueueType::classic, 10).arguments, 100}}};
  }

  Catalogue catalogue_;
};

TEST_F(QueueAlterationTest, ARepeatedOrOutdatedCommandChangesNothing) {
  const AlterQueue command = to_quorum();
  ASSERT_TRUE(apply(command));
  const QueueDef altered = current();
  EXPECT_EQ(altered.type, QueueType::quorum);
  EXPECT_EQ(apply(command).error().code, Errc::conflict);
  EXPECT_EQ(apply(AlterQueue{command.uid, command.revision}).error().code, Errc::conflict);
  EXPECT_FALSE(apply(AlterQueue{command.uid, altered.revision, QueueType::stream}));
  EXPECT_EQ(current(), altered);
}

TEST_F(QueueAlterationTest, FormerArgumentsAreAcceptedOnlyAsAWhole) {
  ASSERT_TRUE(apply(to_quorum()));
  for (const QueueDef& def :
       {declaration(QueueType::classic, 10), declaration(QueueType::quorum, 20)}) {
    const auto declared = apply(DeclareQueue{def});
    ASSERT_TRUE(declared);
    EXPECT_FALSE(declared->changed);
    EXPECT_EQ(find_used_former(current(), def) != nullptr, def.type == QueueType::classic);
  }
  EXPECT_EQ(apply(DeclareQueue{declaration(QueueType::quorum, 10)}).error().text,
            "inequivalent arg 'x-message-ttl' for queue 'q' in vhost '/': received '10' but "
            "current is '20'");
}

TEST_F(QueueAlterationTest, TheLastUseNeverGoesBack) {
  ASSERT_TRUE(apply(to_quorum()));
  const AlterQueue planned_before_use = to_quorum();
  ASSERT_TRUE(apply(NoteFormerUse{current().uid, 100, 500}));
  ASSERT_TRUE(apply(NoteFormerUse{current().uid, 100, 400}));
  ASSERT_TRUE(apply(NoteFormerUse{current().uid, 101, 900}));
  ASSERT_TRUE(apply(planned_before_use));
  EXPECT_EQ(current().former.front().last_used_ms, 500);
}

TEST_F(QueueAlterationTest, ASnapshotAltersTheQueueWithoutDeletingIt) {
  const Catalogue before = catalogue_;
  ASSERT_TRUE(apply(to_quorum()));
  ASSERT_TRUE(apply(NoteFormerUse{current().uid, 100, 500}));
  Catalogue restored;
  for (const RowChange& row : catalogue_.rows())
    ASSERT_TRUE(restored.restore_row(row.key, row.value.value_or("")));
  restored.restored();
  EXPECT_TRUE(restored == catalogue_);
  const auto effects = restored.difference(before);
  ASSERT_EQ(effects.size(), 1U);
  EXPECT_TRUE(std::holds_alternative<QueuePut>(effects.front()));
}

TEST_F(QueueAlterationTest, TheWantedCopiesOutlastTheFirstRemoval) {
  AlterQueue command = to_quorum();
  command.copies = 1;
  ASSERT_TRUE(apply(command));
  ASSERT_TRUE(apply(ChangeReplica{command.uid, 3, ChangeReplica::What::remove}));
  EXPECT_EQ(current().copies, 1U);
}

TEST_F(QueueAlterationTest, AnActivatedQueueDoesNotBecomeInertAgain) {
  AlterQueue command = to_quorum();
  command.arguments.set(std::string(kInertArgument), FieldValue(true));
  ASSERT_TRUE(apply(command));
  EXPECT_FALSE(is_inert(current().arguments));
}

}  // namespace
}  // namespace warren::metadata
