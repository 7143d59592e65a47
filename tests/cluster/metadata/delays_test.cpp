// The queue of a delayed exchange is deleted with the exchange, however the exchange is deleted.
#include <algorithm>
#include <variant>

#include "tests/cluster/metadata/support.h"

namespace warren::metadata {
namespace {

ExchangeDef delayed(std::string name, bool auto_delete = false) {
  ExchangeDef def = exchange(std::move(name), true, auto_delete);
  def.type = "x-delayed-message";
  return def;
}
QueueDef delay_of(const ExchangeDef& exchange) {
  QueueDef def = queue(exchange.name);
  def.type = QueueType::quorum;
  def.delays = true;
  return def;
}

class DelaysTest : public ::testing::Test {
 protected:
  DelaysTest() {
    node.must(DeclareExchange{delayed("x")});
    node.must(DeclareQueue{delay_of(delayed("x"))});
  }
  void check() {
    EXPECT_EQ(node.catalogue.check_invariants(), std::nullopt);
    EXPECT_TRUE(node.restarted().catalogue == node.catalogue);
  }
  static bool ends(const Applied& applied, QueueUid uid) {
    return std::any_of(applied.effects.begin(), applied.effects.end(), [&](const Effect& effect) {
      const auto* gone = std::get_if<QueueDeleted>(&effect);
      return gone != nullptr && gone->def->uid == uid;
    });
  }
  QueueUid uid() const { return node.catalogue.find_delay("/", "x")->uid; }

  Node node = node_with_vhost();
};

TEST_F(DelaysTest, IsNoQueueThatSomebodyCouldName) {
  EXPECT_EQ(node.catalogue.find_queue("/", "x"), nullptr);
  EXPECT_TRUE(node.catalogue.find_vhost("/")->queues.empty());
  EXPECT_EQ(node.fails(DeleteQueue{"/", "x"}), Errc::not_found);
  EXPECT_EQ(node.fails(Bind{binding("x", "x")}), Errc::not_found);
  node.must(DeclareQueue{queue("x")});
  node.must(DeleteQueue{"/", "x"});
  EXPECT_NE(node.catalogue.find_queue(uid()), nullptr);
  EXPECT_EQ(node.catalogue.find_queue(uid()), node.catalogue.find_delay("/", "x"));
  check();
}

TEST_F(DelaysTest, DoesNotCountForTheLimitOfQueues) {
  PutVhost vhost;
  vhost.def.name = "/";
  vhost.def.limits["max-queues"] = 1;
  node.must(vhost);
  node.must(DeclareQueue{queue("q")});
  node.must(DeclareExchange{delayed("y")});
  node.must(DeclareQueue{delay_of(delayed("y"))});
  check();
}

TEST_F(DelaysTest, NeedsItsExchange) {
  EXPECT_EQ(node.fails(DeclareQueue{delay_of(delayed("y"))}), Errc::not_found);
  EXPECT_FALSE(node.must(DeclareQueue{delay_of(delayed("x"))}).changed) << "once more";
}

TEST_F(DelaysTest, GoesWithItsExchangeInEveryWay) {
  const QueueUid first = uid();
  EXPECT_TRUE(ends(node.must(DeleteExchange{"/", "x"}), first));
  check();
  node.must(DeclareExchange{delayed("x", true)});
  node.must(DeclareQueue{delay_of(delayed("x"))});
  node.must(DeclareQueue{queue("q")});
  node.must(Bind{binding("x", "q")});
  const QueueUid second = uid();
  EXPECT_NE(first, second);
  EXPECT_TRUE(ends(node.must(DeleteQueue{"/", "q"}), second))
      << "the last binding of an auto-delete exchange";
  check();
  node.must(DeclareExchange{delayed("x")});
  node.must(DeclareQueue{delay_of(delayed("x"))});
  const QueueUid third = uid();
  EXPECT_TRUE(ends(node.must(DeleteVhost{"/"}), third));
  EXPECT_EQ(node.catalogue.find_queue(third), nullptr);
  check();
}

TEST_F(DelaysTest, LosesACopyWithItsNodeAndGoesWithTheLast) {
  const auto member = [](std::uint64_t id) {
    return PutMember{{id, std::string(16, static_cast<char>(id)), std::to_string(id), false}};
  };
  for (const std::uint64_t id : {1, 2}) node.must(member(id));
  node.must(DeclareExchange{delayed("y")});
  QueueDef def = delay_of(delayed("y"));
  def.home = 1;
  def.replicas = {1, 2};
  node.must(DeclareQueue{def});
  node.must(DeclareQueue{queue("y")});
  node.must(RemoveMember{1});
  ASSERT_NE(node.catalogue.find_delay("/", "y"), nullptr);
  EXPECT_EQ(node.catalogue.find_delay("/", "y")->replicas, std::vector<std::uint64_t>{2});
  check();
  node.must(member(3));
  node.must(RemoveMember{2});
  EXPECT_EQ(node.catalogue.find_delay("/", "y"), nullptr);
  EXPECT_NE(node.catalogue.find_queue("/", "y"), nullptr) << "a client's queue of that name stays";
  check();
}

TEST_F(DelaysTest, ASnapshotBringsIt) {
  Node behind = node_with_vhost();
  const auto effects = node.catalogue.difference(behind.catalogue);
  EXPECT_TRUE(std::any_of(effects.begin(), effects.end(), [&](const Effect& effect) {
    const auto* put = std::get_if<QueuePut>(&effect);
    return put != nullptr && put->def->delays;
  }));
  EXPECT_TRUE(node.catalogue.difference(node.catalogue).empty());
}

}  // namespace
}  // namespace warren::metadata
