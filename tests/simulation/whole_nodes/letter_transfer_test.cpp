// A queue changes its leader while its dead letters are under way.
#include <gtest/gtest.h>

#include "tests/simulation/whole_nodes/amqp_client.h"
#include "tests/simulation/whole_nodes/operator.h"
#include "tests/simulation/whole_nodes/process.h"

namespace warren::simulation::whole_nodes {
namespace {

/// Fills the queue "source" with messages that expire into the queue "dead".
class ExpiringPublisher final : public AmqpClient {
 public:
  static constexpr unsigned kMessages = 50;
  using AmqpClient::AmqpClient;

 private:
  void on_open() override {
    amqp::BasicPublish to;
    to.routing_key = "source";
    for (unsigned n = 0; n < kMessages; ++n) connection_.publish(to, {"\0\0", 2}, "body", {});
  }
};

/// Placement and repair call the replica node in the same way.
TEST(LetterTransferTest, ATransferWaitsForTheDeadLettersUnderWay) {
  World world{1};
  Site site{world, 3};
  Operator admin(site);
  admin.install();
  add_guest_user(site);
  site.is_idle = true;
  admin.apply("liveness", site.machine(0),
              metadata::PutPolicy{{"/", "expiry", "^source$", "queues",
                                   R"({"message-ttl":1000,"dead-letter-exchange":"",)"
                                   R"("dead-letter-routing-key":"dead"})"}});
  const auto declare = [&](const char* name, Machine& machine) {
    metadata::QueueDef def;
    def.vhost = "/";
    def.name = name;
    def.durable = true;
    admin.apply("liveness", machine, metadata::DeclareQueue{std::move(def)});
    site.run_for(1'000);
    return machine.app()->broker().endpoint("/", name)->def().uid;
  };
  const auto source = declare("source", site.machine(0)), dead = declare("dead", site.machine(2));
  ExpiringPublisher publisher(site.machine(0));
  broker::Queues& queues = site.machine(0).app()->broker().queues();
  for (int ms = 0; ms < 5'000 && queues.dead_letters().under_way() == 0; ++ms) site.run_for(1);
  ASSERT_NE(queues.dead_letters().under_way(), 0U);

  replica::ReplicaNode& replica = site.machine(0).app()->group().replica();
  ASSERT_TRUE(replica.transfer(source, site.machine(1).id()));
  EXPECT_TRUE(replica.core(source)->transferee() == raft::kNoNode);
  site.run_for(1'000);
  EXPECT_EQ(queues.leader_of(source), site.machine(1).id().value);
  const auto target = site.machine(2).app()->broker().queues().served(dead);
  ASSERT_TRUE(target);
  EXPECT_EQ(target->stats().ready, ExpiringPublisher::kMessages);
}

}  // namespace
}  // namespace warren::simulation::whole_nodes
