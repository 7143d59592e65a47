// A QoS 2 delivery on node 2, whose acknowledgement may never reach the queue's leader on node 1.
// The session has to know the message for as long as the queue can deliver it again.

#include "node/protocols/mqtt/state/kept_deliveries.h"
#include "tests/node/protocols/mqtt_state/state_fixture.h"

namespace warren::broker::mqtt_state {
namespace {

class Qos2CompletionTest : public StateCluster {
 protected:
  Qos2CompletionTest()
      : device_(connect(2, persistent("a"))),
        kept_(broker(2), "/", "a"),
        queue_(broker(2).endpoint("/", "out")),
        holder_(broker(2).next_holder()) {
    publish(client_on(1), "out", "once");
    settle();
    queue_->get(holder_, false, [this](const GetResult& got) {
      delivery_ = {7, queue_->def().uid, got.delivery.value().position};
    });
    settle();
    device_->handle.note_released(delivery_, [](const Result<void>& noted) { EXPECT_TRUE(noted); });
    settle();
  }

  /// The cut outlasts the grace, so the queue takes the delivery back.
  void cut() {
    BrokerOptions options = broker(1).options();
    options.queue.consumer_grace_ms = 0;
    broker(1).change_options(options);
    part(1, 2);
    give_up(1, 2);
    give_up(2, 1);
    broker(2).queues().tick_leaderships();
  }
  /// Another client has the message at that moment, so node 2 cannot reclaim it.
  void heal() {
    const auto at_leader = broker(1).endpoint("/", "out");
    const HolderId other = broker(1).next_holder();
    at_leader->get(other, false, [](const GetResult&) {});
    settle();
    node(2).env->majority = true;
    join(1, 2);
    run(2'000);
    at_leader->release(other);
  }
  void acknowledge() { queue_->settle(holder_, {&delivery_.position, 1}, Settle::ack); }
  void complete(std::shared_ptr<AckProof> proof = nullptr) {
    Change latest;
    kept_.keep_latest(latest, {&delivery_, 1});
    device_->handle.note_completed(delivery_, std::move(latest), std::move(proof));
    settle();
  }
  SharedMessage claim() {
    const SharedMessage message{delivery_.queue, delivery_.position};
    Change change;
    kept_.claim(change, message, 3'600);
    device_->handle.commit(std::move(change), [](const Result<void>& done) { EXPECT_TRUE(done); });
    settle();
    return message;
  }

  std::unique_ptr<Device> device_;
  KeptDeliveries kept_;
  std::shared_ptr<QueueEndpoint> queue_;
  HolderId holder_;
  Released delivery_;
};

TEST_F(Qos2CompletionTest, TheReleaseAndTheClaimEndWithADurableAcknowledgement) {
  const SharedMessage message = claim();
  acknowledge();
  kept_.end_claim(message);
  complete();
  EXPECT_EQ(published(), Bodies{});
  EXPECT_TRUE(device_->handle.released().empty());
  EXPECT_EQ(kept_.latest_releases().size(), 1U);
  EXPECT_FALSE(kept_.is_claimed(message));
}

TEST_F(Qos2CompletionTest, TheReleaseStaysIfTheNodeIsCutOffBehindPubrel) {
  node(2).env->majority = false;
  part(1, 2);
  acknowledge();
  complete();
  cut();
  heal();
  EXPECT_EQ(published(), Bodies{"once"}) << "the leader has not got the acknowledgement";
  EXPECT_EQ(connect(3, persistent("a"))->handle.released().size(), 1U);
}

TEST_F(Qos2CompletionTest, TheReleaseStaysIfOnlyTheLeaderIsOutOfReach) {
  cut();
  acknowledge();
  complete();
  heal();
  EXPECT_EQ(published(), Bodies{"once"});
  EXPECT_EQ(device_->handle.released().size(), 1U);
}

TEST_F(Qos2CompletionTest, TheReleaseEndsIfTheAcknowledgementWasDurableBeforePubcomp) {
  acknowledge();
  const auto proof = device_->handle.note_acknowledged(delivery_);
  settle();
  complete(proof);
  EXPECT_TRUE(device_->handle.released().empty());
}

TEST_F(Qos2CompletionTest, TheReleaseStaysIfAnotherQuestionComesBeforePubcomp) {
  cut();
  heal();
  acknowledge();
  const auto proof = device_->handle.note_acknowledged(delivery_);
  queue_->ask_settled([](const Asked<bool>&) {});
  complete(proof);
  EXPECT_EQ(published(), Bodies{"once"});
  EXPECT_EQ(device_->handle.released().size(), 1U);
}

TEST_F(Qos2CompletionTest, TheReleaseStaysIfTheLeaderIsBackBeforePubcomp) {
  part(1, 2);
  acknowledge();
  const auto proof = device_->handle.note_acknowledged(delivery_);
  cut();
  heal();
  complete(proof);
  EXPECT_EQ(published(), Bodies{"once"});
  EXPECT_EQ(device_->handle.released().size(), 1U);
}

TEST_F(Qos2CompletionTest, TheReleaseStaysIfTheLatestReleasesAreNotStored) {
  device_ = connect(3, persistent("a"));  // This node has never held the delivery.
  node(3).env->majority = false;
  env_of(3).is_busy = true;
  complete();
  EXPECT_EQ(env_of(3).backlog.size(), 1U) << "no erasure is proposed beside the latest releases";
  env_of(3).work_off_backlog();
  settle();
  node(3).env->majority = true;
  run(1'000);
  EXPECT_EQ(device_->handle.released().size(), 1U);
}

TEST_F(Qos2CompletionTest, TheClaimStaysIfTheQueueHasTakenTheDeliveryBack) {
  const SharedMessage message = claim();
  cut();
  heal();
  acknowledge();
  kept_.end_claim(message);
  EXPECT_EQ(published(), Bodies{"once"});
  EXPECT_TRUE(kept_.is_claimed(message));
}

}  // namespace
}  // namespace warren::broker::mqtt_state
