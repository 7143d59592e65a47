// Queues that one member manages alone. The other members know them, but the result of a logged
// command never depends on them.
#include "cluster/metadata/own.h"

#include "tests/cluster/metadata/support.h"

namespace warren::metadata {
namespace {

class OwnTest : public ::testing::Test {
 protected:
  OwnTest() {
    both(DeclareExchange{exchange("x")});
    own(DeclareQueue{reply()});
    own(Bind{binding("x", "reply", "k")});
  }
  static QueueDef reply() {
    QueueDef def = queue("reply", false);
    def.exclusive = true;
    def.owner_connection = 3;
    def.home = 7;
    def.uid = kOwnUids + 5;
    return def;
  }
  void own(const Command& command) {
    const auto made = NodeLocalQueues(knows.catalogue).apply(command);
    ASSERT_TRUE(made) << made.error().text;
    EXPECT_TRUE(made->rows.empty());
  }
  Errc refuses(const Command& command) {
    const auto made = NodeLocalQueues(knows.catalogue).apply(command);
    return made ? Errc::internal : made.error().code;
  }
  /// Applies the command on a member that knows the queue and on one that does not.
  void both(const Command& command) {
    const auto here = knows.apply(command), there = ignorant.apply(command);
    EXPECT_EQ(here.has_value(), there.has_value()) << "members must not differ";
    EXPECT_EQ(knows.rows, ignorant.rows);
    EXPECT_EQ(knows.catalogue.check_invariants(), std::nullopt);
  }

  Node knows = node_with_vhost(), ignorant = node_with_vhost();
};

TEST_F(OwnTest, HasNoRow) {
  EXPECT_NE(knows.catalogue.find_queue("/", "reply"), nullptr);
  EXPECT_EQ(knows.catalogue.bindings_to("/", "reply", true).size(), 1U);
  EXPECT_EQ(knows.catalogue.rows(), ignorant.catalogue.rows());
  EXPECT_EQ(knows.restarted().catalogue.find_queue("/", "reply"), nullptr);
}

TEST_F(OwnTest, IsInNobodysWay) {
  PutVhost limited;
  limited.def.name = "/";
  limited.def.limits["max-queues"] = 1;
  both(limited);
  both(DeclareQueue{queue("q")});
  EXPECT_NE(knows.catalogue.find_queue("/", "q"), nullptr);
  both(DropTransient{7});
  EXPECT_NE(knows.catalogue.find_queue("/", "reply"), nullptr) << "its home tells when it ends";
  both(DeleteExchange{"/", "x", true});
  EXPECT_EQ(knows.catalogue.find_exchange("/", "x"), nullptr);
  both(DeclareQueue{queue("later")});
  both(DeleteVhost{"/"});
  EXPECT_EQ(knows.catalogue.find_queue("/", "reply"), nullptr);
}

/// A command that another member has put into the log finds no such queue anywhere.
TEST_F(OwnTest, IsInvisibleToLoggedCommands) {
  both(DeclareExchange{exchange("passing", true, true)});
  both(DeclareQueue{queue("q")});
  both(Bind{binding("passing", "q")});
  for (const Command& command : std::initializer_list<Command>{
           Bind{binding("x", "reply", "other")}, Bind{binding("passing", "reply")},
           DeleteQueue{"/", "reply"}, DeleteQueues{{reply().uid}},
           Unbind{binding("x", "reply", "k")}})
    both(command);
  EXPECT_EQ(NodeLocalQueues::of(knows.catalogue, 7).size(), 2U);
  own(DeleteQueue{"/", "reply"});
  EXPECT_NE(knows.catalogue.find_exchange("/", "passing"), nullptr);
}

TEST_F(OwnTest, NeedsAgreementForAllElse) {
  both(DeclareExchange{exchange("passing", true, true)});
  both(DeclareQueue{queue("q")});
  QueueDef durable = reply();
  durable.name = "other";
  durable.durable = true;
  for (const Command& command : std::initializer_list<Command>{
           Bind{binding("passing", "reply")}, Bind{binding("x", "q")}, DeclareQueue{durable},
           DeclareQueue{queue("named")}, DeleteQueue{"/", "q"}, DeclareExchange{exchange("y")}})
    EXPECT_EQ(refuses(command), Errc::unsupported);
}

TEST_F(OwnTest, BecomesAQueueAsAllOthers) {
  both(DeclareExchange{exchange("passing", true, true)});
  both(DeclareQueue{reply()});
  both(Bind{binding("x", "reply", "k")});
  both(Bind{binding("passing", "reply")});
  EXPECT_TRUE(knows.catalogue == ignorant.catalogue);
  EXPECT_TRUE(knows.restarted().catalogue == knows.catalogue);
  both(DeclareQueue{queue("next")});
  EXPECT_LT(knows.catalogue.find_queue("/", "next")->uid, kOwnUids);
  both(DropTransient{7});
  EXPECT_EQ(knows.catalogue.find_queue("/", "reply"), nullptr);
  EXPECT_EQ(knows.catalogue.find_exchange("/", "passing"), nullptr) << "that was its last binding";
}

TEST_F(OwnTest, StaysWhenASnapshotTakesThePlaceOfEntries) {
  ignorant.must(DeclareQueue{queue("new")});
  Catalogue next = ignorant.catalogue;
  NodeLocalQueues(next).keep(knows.catalogue, 7);
  EXPECT_EQ(NodeLocalQueues::of(next, 7).size(), 2U);
  EXPECT_TRUE(NodeLocalQueues::of(next, 8).empty());
  for (const Effect& effect : next.difference(knows.catalogue))
    EXPECT_FALSE(std::holds_alternative<QueueDeleted>(effect));
  ignorant.must(DeleteExchange{"/", "x"});
  next = ignorant.catalogue;
  NodeLocalQueues(next).keep(knows.catalogue, 7);
  EXPECT_EQ(NodeLocalQueues::of(next, 7).size(), 1U) << "without the binding";
  EXPECT_EQ(next.check_invariants(), std::nullopt);
}

}  // namespace
}  // namespace warren::metadata
