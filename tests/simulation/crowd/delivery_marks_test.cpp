// What the next leaders of many queues know about the deliveries and consumers of the former ones.
#include <gtest/gtest.h>

#include <list>

#include "tests/simulation/crowd/crowd.h"
#include "tests/simulation/crowd/crowd_node.h"

namespace warren::simulation {
namespace {

/// Node 1 leads all queues at first.
class DeliveryMarksCrowdTest : public ::testing::Test {
 protected:
  static constexpr std::uint64_t kQueues = 20, kBacklog = 40;
  static constexpr Micros kOneSecond = 1'000'000, kWork = 20'000;

  /// A consumer with a prefetch of 1.
  class Worker final : public broker::ConsumerSink {
   public:
    Worker(DeliveryMarksCrowdTest& test, CrowdNode& node, std::uint64_t uid)
        : test_(test), node_(node), uid_(uid) {
      node.host.post([this] {
        broker::ConsumerSpec spec;
        spec.holder = node_.broker->next_holder();
        spec.prefetch = 1;
        queue().subscribe(spec, *this, [](broker::QueueError) {});
      });
    }
    bool can_take() const override { return true; }
    void cancelled() override {}
    void deliver(const broker::Delivery& delivery) override {
      const bool is_new = test_.seen_.emplace(uid_, delivery.position).second;
      EXPECT_TRUE(is_new || delivery.redelivered);
      if (is_new && delivery.redelivered) ++test_.wrongly_marked_;
      const auto acknowledge = [this, holder = delivery.holder, position = delivery.position] {
        queue().settle(holder, {&position, 1}, broker::Settle::ack);
      };
      test_.crowd_.world.after(kWork, [this, acknowledge, life = node_.life] {
        if (life == node_.life) node_.host.post(acknowledge);
      });
    }

   private:
    broker::QueueEndpoint& queue() { return *node_.broker->queues().endpoint(uid_); }

    DeliveryMarksCrowdTest& test_;
    CrowdNode& node_;
    std::uint64_t uid_;
  };

  DeliveryMarksCrowdTest() {
    crowd_.agree({{metadata::PutCluster{{std::string(16, 'c'), "crowd", {"delivery_marks"}}}}});
    crowd_.import_queues();
    crowd_.await_recovery();
  }

  void begin_work() {
    for (std::uint64_t n = 0; n < kBacklog; ++n) crowd_.publish_to_all(2);
    for (std::uint64_t uid = 1; uid <= kQueues; ++uid) subscribe(2, uid);
    crowd_.run(10 * kWork);
    ASSERT_GT(seen_.size(), kQueues);
  }
  void finish_work() {
    crowd_.await("the work", [this] { return seen_.size() == kQueues * kBacklog; });
  }
  void subscribe(std::uint64_t node, std::uint64_t uid) {
    workers_.emplace_back(*this, crowd_.node(node), uid);
  }
  std::uint64_t declare_auto_delete(const char* name) {
    metadata::QueueDef def;
    def.vhost = "/";
    def.name = name;
    def.durable = def.auto_delete = true;
    def.replicas = {1, 2, 3};
    def.home = 1;
    def.copies = 3;
    crowd_.agree({{metadata::DeclareQueue{def}}});
    crowd_.run(kOneSecond);
    return find(name)->uid;
  }
  const metadata::QueueDef* find(const char* name) {
    return crowd_.node(2).broker->catalogue().find_queue("/", name);
  }
  /// The nodes of a crowd do not run the timers of their queues by themselves.
  void run_with_timers(int seconds) {
    for (; seconds > 0; --seconds) {
      for (std::uint64_t id = 1; id <= 3; ++id)
        if (CrowdNode& node = crowd_.node(id); node.runs())
          node.host.post([&node] { node.broker->on_time(node.steady_ms()); });
      crowd_.run(kOneSecond);
    }
  }

  std::list<Worker> workers_;
  Crowd crowd_{{.queues = kQueues}};
  std::set<std::pair<std::uint64_t, broker::Position>> seen_;
  std::uint64_t wrongly_marked_{0};
};

TEST_F(DeliveryMarksCrowdTest, ADrainUnderLoadMarksNoUnseenMessage) {
  begin_work();
  crowd_.drain(1);
  finish_work();
  EXPECT_EQ(wrongly_marked_, 0U);
}

TEST_F(DeliveryMarksCrowdTest, ARebalanceUnderLoadMarksNoUnseenMessage) {
  begin_work();
  crowd_.move_all_leaders_to(3);
  finish_work();
  EXPECT_EQ(wrongly_marked_, 0U);
}

TEST_F(DeliveryMarksCrowdTest, ACrashMarksOnlyAFewUnseenMessages) {
  begin_work();
  crowd_.kill(1);
  finish_work();
  EXPECT_GT(wrongly_marked_, 0U);
  EXPECT_LE(wrongly_marked_, 4 * kQueues);
}

TEST_F(DeliveryMarksCrowdTest, AnAutoDeleteQueueEndsIfItsConsumersDieWithTheLeader) {
  declare_auto_delete("never used");
  subscribe(1, declare_auto_delete("abandoned"));
  subscribe(3, declare_auto_delete("in use"));
  run_with_timers(60);
  crowd_.kill(1);
  run_with_timers(20);
  EXPECT_NE(find("abandoned"), nullptr) << "the consumer's node may only be silent";
  run_with_timers(60);  // net_ticktime
  EXPECT_EQ(find("abandoned"), nullptr);
  EXPECT_NE(find("in use"), nullptr);
  EXPECT_NE(find("never used"), nullptr);
}

TEST_F(DeliveryMarksCrowdTest, AnAutoDeleteQueueRemembersItsConsumerAcrossARestartOfAllNodes) {
  declare_auto_delete("never used");
  subscribe(2, declare_auto_delete("abandoned"));
  run_with_timers(60);
  for (std::uint64_t id = 1; id <= 3; ++id)
    crowd_.node(id).host.post([this, id] { crowd_.node(id).replica->write_checkpoints([] {}); });
  run_with_timers(5);
  for (std::uint64_t id = 1; id <= 3; ++id) crowd_.kill(id);
  for (std::uint64_t id = 1; id <= 3; ++id) crowd_.start(id);
  run_with_timers(20);
  EXPECT_EQ(find("abandoned"), nullptr);
  EXPECT_NE(find("never used"), nullptr);
}

}  // namespace
}  // namespace warren::simulation
